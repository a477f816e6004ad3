#include "node/storage/payloads/stream_sweep.h"

#include <stdlib.h>
#include <string.h>

#include "node/storage/snapshot_format.h"

#define PART_BYTES_MAX (SNAPSHOT_CHUNK_BYTES + SNAPSHOT_CHUNK_REFS * PAYLOAD_REF_BYTES)

static_assert(SNAPSHOT_HEADER_BYTES <= PART_BYTES_MAX, "the header must fit in a part");

/* The file is read in parts. The first part is the header, and the others are manifest chunks. */
struct stream_sweep {
    struct payload_files files;
    uint64_t index;
    uint64_t gap_bytes_min;
    struct snapshot_meta meta;
    struct payload_ref last; /* The previous reference. Its size is 0 if there is none. */
    uint64_t parts;          /* Number of complete parts. */
    size_t size;             /* Size of the current part, or 0 after the manifest. */
    size_t filled;           /* How many bytes of the current part have arrived. */
    uint8_t part[PART_BYTES_MAX];
};

struct stream_sweep *stream_sweep_new(struct payload_dir dir, uint64_t index,
                                      uint64_t gap_bytes_min)
{
    struct stream_sweep *sweep = calloc(1, sizeof(*sweep));
    if (sweep == NULL) return NULL;
    sweep->files.dir = dir;
    sweep->index = index;
    sweep->gap_bytes_min = gap_bytes_min;
    sweep->size = SNAPSHOT_HEADER_BYTES;
    return sweep;
}

void stream_sweep_free(struct stream_sweep *sweep)
{
    free(sweep);
}

bool stream_sweep_is_done(const struct stream_sweep *sweep)
{
    return sweep->size == 0;
}

static enum kth_status damaged(const char *part, struct error *err)
{
    return error_set(err, KTH_ERR_CORRUPT, "the %s of the received snapshot is damaged", part);
}

/* Frees the addresses from the previous reference up to @end. If a hole cannot be punched, the sweep
 * continues, because later gaps may hold whole files. */
static enum kth_status discard_gap(struct stream_sweep *sweep, uint64_t end, struct error *err)
{
    uint64_t begin = payload_ref_end(&sweep->last);
    if (atomic_load(&sweep->files.dir.disk->stops)) {
        return error_set(err, KTH_ERR_CLOSED, "the node is shutting down");
    }
    if (end <= begin || end - begin < sweep->gap_bytes_min) return KTH_OK;
    enum kth_status status = payload_files_discard(&sweep->files, begin, end, err);
    return status == KTH_ERR_REFUSED || status == KTH_ERR_NOSPACE ? KTH_OK : status;
}

static enum kth_status read_header(struct stream_sweep *sweep, struct error *err)
{
    bool is_valid = snapshot_header_decode(sweep->part, &sweep->meta) == KTH_OK &&
                    sweep->meta.index == sweep->index;
    return is_valid ? KTH_OK : damaged("header", err);
}

static enum kth_status read_chunk(struct stream_sweep *sweep, struct error *err)
{
    struct snapshot_chunk chunk;
    struct slice refs =
        slice_of(sweep->part + SNAPSHOT_CHUNK_BYTES, sweep->size - SNAPSHOT_CHUNK_BYTES);
    if (!snapshot_chunk_decode(sweep->part, &chunk) || chunk.kind != SNAPSHOT_CHUNK_MANIFEST ||
        chunk.number != sweep->parts - 1 || chunk.size != refs.size ||
        !snapshot_chunk_is_valid(&chunk, refs, snapshot_seed(&sweep->meta))) {
        return damaged("manifest", err);
    }
    enum kth_status status = KTH_OK;
    for (size_t at = 0; at < refs.size && status == KTH_OK; at += PAYLOAD_REF_BYTES) {
        struct payload_ref ref = payload_ref_decode(refs.data + at);
        bool follows =
            ref.address >= payload_ref_end(&sweep->last) || payload_ref_equal(&ref, &sweep->last);
        if (!payload_ref_is_valid(&ref, sweep->meta.payloads.end) || !follows) {
            return damaged("manifest", err);
        }
        status = discard_gap(sweep, ref.address, err);
        sweep->last = ref;
    }
    return status;
}

/* Processes the current part, which is complete, and advances to the next one. */
static enum kth_status finish_part(struct stream_sweep *sweep, struct error *err)
{
    enum kth_status status = sweep->parts == 0 ? read_header(sweep, err) : read_chunk(sweep, err);
    if (status != KTH_OK) return status;
    size_t refs_size = snapshot_manifest_size(&sweep->meta, sweep->parts++);
    sweep->size = refs_size == 0 ? 0 : SNAPSHOT_CHUNK_BYTES + refs_size;
    sweep->filled = 0;
    return refs_size == 0 ? discard_gap(sweep, sweep->meta.payloads.end, err) : KTH_OK;
}

enum kth_status stream_sweep_put(struct stream_sweep *sweep, struct slice bytes, struct error *err)
{
    enum kth_status status = KTH_OK;
    for (size_t done = 0; done < bytes.size && sweep->size > 0 && status == KTH_OK;) {
        size_t size = sweep->size - sweep->filled;
        if (size > bytes.size - done) size = bytes.size - done;
        memcpy(sweep->part + sweep->filled, bytes.data + done, size);
        sweep->filled += size;
        done += size;
        if (sweep->filled == sweep->size) status = finish_part(sweep, err);
    }
    payload_files_close(&sweep->files);
    return status;
}
