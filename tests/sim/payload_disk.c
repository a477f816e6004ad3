#include "tests/sim/payload_disk.h"

#include "node/replica/replica_internal.h"
#include "node/storage/snapshot_format.h"
#include "tests/sim/sim.h"

/* Returns the bytes that exist from @address up to @end or to the end of that file. */
static struct slice bytes_at(struct sim *sim, uint64_t id, uint64_t address, uint64_t end)
{
    const struct disk_mem *disk = cluster_disk(sim->cluster, id);
    uint64_t file_bytes = sim->plan.replica.payloads.file_bytes;
    char name[DISK_NAME_MAX];
    payload_file_name(address / file_bytes, name);
    struct slice file =
        disk_mem_exists(disk, name) ? disk_mem_bytes(disk, name) : slice_of(NULL, 0);
    size_t offset = (size_t)(address % file_bytes);
    if (offset >= file.size) return slice_of(NULL, 0);
    size_t size = file.size - offset;
    return slice_of(file.data + offset, size < end - address ? size : (size_t)(end - address));
}

bool payload_disk_has(struct sim *sim, uint64_t id, const struct payload_ref *ref)
{
    const struct buffer *stream = &sim->witness.payloads.stream;
    if (payload_ref_end(ref) > stream->size) return false;
    for (uint64_t at = ref->address; at < payload_ref_end(ref);) {
        struct slice bytes = bytes_at(sim, id, at, payload_ref_end(ref));
        if (bytes.size == 0 || memcmp(bytes.data, stream->data + at, bytes.size) != 0) return false;
        at += bytes.size;
    }
    return true;
}

bool payload_disk_has_synced(struct sim *sim, uint64_t id, const struct payload_ref *ref)
{
    const struct disk_mem *disk = cluster_disk(sim->cluster, id);
    const struct buffer *stream = &sim->witness.payloads.stream;
    uint64_t file_bytes = sim->plan.replica.payloads.file_bytes;
    uint64_t end = payload_ref_end(ref);
    if (end > stream->size) return false;
    for (uint64_t at = ref->address; at < end;) {
        char name[DISK_NAME_MAX];
        uint64_t part = file_bytes - at % file_bytes;
        if (part > end - at) part = end - at;
        payload_file_name(at / file_bytes, name);
        struct slice bytes = slice_of(stream->data + at, (size_t)part);
        if (!disk_mem_has_synced(disk, name, at % file_bytes, bytes)) return false;
        at += part;
    }
    return true;
}

bool payload_disk_is_free(struct sim *sim, uint64_t id, uint64_t begin, uint64_t end)
{
    uint64_t file_bytes = sim->plan.replica.payloads.file_bytes;
    for (uint64_t at = begin; at < end; at = (at / file_bytes + 1) * file_bytes) {
        struct slice bytes = bytes_at(sim, id, at, end);
        for (size_t i = 0; i < bytes.size; i++) {
            if (bytes.data[i] != 0) return false;
        }
    }
    return true;
}

static void add_ref(void *context, const struct fsm_stored_job *job)
{
    ref_list_add(context, &job->ref);
}

void payload_disk_state_refs(struct sim *sim, uint64_t id, struct ref_list *list)
{
    const struct fsm *fsm = cluster_replica(sim->cluster, id)->fsm;
    list->count = 0;
    if (fsm != NULL) fsm_each_stored_job(fsm, add_ref, list);
    ref_list_sort(list);
}

bool payload_disk_manifest(struct sim *sim, uint64_t id, struct ref_list *list)
{
    const struct snapshot_meta *meta = &cluster_replica(sim->cluster, id)->snapshot;
    const struct disk_mem *disk = cluster_disk(sim->cluster, id);
    char name[SNAPSHOT_NAME_SIZE];
    size_t size;
    list->count = 0;
    snapshot_name(meta->index, name);
    if (!disk_mem_exists(disk, name)) return false;
    struct slice file = disk_mem_bytes(disk, name);
    for (uint64_t number = 0; (size = snapshot_manifest_size(meta, number)) > 0; number++) {
        struct snapshot_chunk chunk;
        uint64_t offset = snapshot_manifest_offset(number) + SNAPSHOT_CHUNK_BYTES;
        if (offset + size > file.size ||
            !snapshot_chunk_decode(file.data + offset - SNAPSHOT_CHUNK_BYTES, &chunk) ||
            chunk.size != size ||
            !snapshot_chunk_is_valid(&chunk, slice_of(file.data + offset, size),
                                     snapshot_seed(meta))) {
            list->count = 0;
            return false;
        }
        for (size_t at = 0; at < size; at += PAYLOAD_REF_BYTES) {
            struct payload_ref ref = payload_ref_decode(file.data + offset + at);
            ref_list_add(list, &ref);
        }
    }
    ref_list_sort(list);
    return true;
}

bool payload_disk_is_excused(const struct sim *sim, const struct payload_ref *ref)
{
    const struct payload_faults *faults = &sim->payload_faults;
    for (size_t i = 0; i < faults->bad_blocks.count; i++) {
        const struct payload_ref *block = &faults->bad_blocks.at[i];
        if (block->address >= payload_ref_end(ref)) continue;
        if (ref->address < payload_ref_end(block)) return true;
    }
    return faults->read_failed || ref_list_find(&faults->damaged, ref) != SIZE_MAX;
}

const struct payload_ref *payload_disk_first_missing(struct sim *sim, uint64_t id,
                                                     const struct ref_list *list, bool excuses)
{
    const struct tail *tail = &cluster_replica(sim->cluster, id)->payloads.tail;
    for (size_t i = 0; i < list->count; i++) {
        const struct payload_ref *ref = &list->at[i];
        const uint8_t *bytes = ref->address >= tail->durable ? tail_find(tail, ref) : NULL;
        if (bytes != NULL && payload_ref_matches(ref, slice_of(bytes, ref->size))) continue;
        if (payload_disk_has(sim, id, ref)) continue;
        if (!excuses || !payload_disk_is_excused(sim, ref)) return ref;
    }
    return NULL;
}
