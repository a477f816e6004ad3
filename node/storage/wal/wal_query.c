#include <stdlib.h>
#include <string.h>

#include "node/storage/repair_hints.h"
#include "node/storage/wal/wal_internal.h"
#include "raft_fsm/base/assert.h"

/* ---- Reading ---- */

static struct wal_segment *segment_find(struct wal *wal, uint64_t seq)
{
    uint64_t first = wal->segments[0].header.seq;
    KTH_ASSERT(seq >= first);
    KTH_ASSERT(seq - first < wal->segment_count);
    return &wal->segments[seq - first];
}

/* Opens @segment for reading. Only the most recently opened segments stay open. Otherwise a restart
 * or a lagging follower, which reads the whole log, would leave every segment open. */
static enum kth_status reader_open(struct wal *wal, struct wal_segment *segment, struct error *err)
{
    if (segment->reader != NULL) return KTH_OK;
    uint64_t *oldest = &wal->readers[wal->reader_next];
    uint64_t first = wal->segments[0].header.seq;
    if (*oldest >= first) {
        struct wal_segment *other = segment_find(wal, *oldest);
        wal->disk->ops->close(other->reader);
        other->reader = NULL;
    }
    uint64_t seq = segment->header.seq;
    enum kth_status status =
        wal_segment_open(wal->disk, seq, DISK_OPEN_READ, &segment->reader, err);
    *oldest = status == KTH_OK ? seq : 0;
    if (status == KTH_OK) wal->reader_next = (wal->reader_next + 1) % WAL_READERS_MAX;
    return status;
}

/* Reads the payload of @item from its segment file and verifies the record. */
static enum kth_status read_file(struct wal *wal, const struct wal_item *item, uint8_t *payload,
                                 struct error *err)
{
    uint8_t head[WAL_RECORD_BYTES];
    struct wal_record record;
    uint32_t offset = wal_pos_offset(item->pos);
    struct wal_segment *segment = segment_find(wal, wal_pos_seq(item->pos));
    const struct disk_ops *ops = wal->disk->ops;
    enum kth_status status = reader_open(wal, segment, err);
    if (status == KTH_OK) status = ops->read(segment->reader, offset, head, sizeof(head), err);
    if (status == KTH_OK) {
        status = ops->read(segment->reader, offset + WAL_RECORD_BYTES, payload, item->payload_bytes,
                           err);
    }
    if (status != KTH_OK) return status;
    uint64_t nonce = segment->header.nonce;
    bool valid =
        wal_record_decode(head, nonce, offset, &record) &&
        record.payload_bytes == item->payload_bytes && record.term == item->term &&
        wal_payload_hash(nonce, slice_of(payload, item->payload_bytes)) == record.payload_hash;
    if (valid) return KTH_OK;
    return error_set(err, KTH_ERR_CORRUPT, "wal-%016llx is damaged at offset %u; %s",
                     (unsigned long long)segment->header.seq, offset, STORAGE_ADVICE);
}

enum kth_status wal_read(struct wal *wal, uint64_t index, struct wal_entry *entry_out,
                         uint8_t **payload_out, struct error *err)
{
    const struct wal_item *item = wal_index_find(&wal->index, index);
    if (item == NULL) {
        return error_set(err, KTH_ERR_NOT_FOUND,
                         "cannot read Raft log entry %llu: it is not in this node's log",
                         (unsigned long long)index);
    }
    size_t size = item->payload_bytes;
    uint8_t *payload = malloc(size == 0 ? 1 : size);
    if (payload == NULL) {
        return error_set(err, KTH_ERR_NOMEM, "out of memory while reading a log entry");
    }

    const uint8_t *queued = wal_group_find(wal->fill, item->pos);
    if (queued == NULL) queued = wal_group_find(wal->flight, item->pos);
    enum kth_status status = KTH_OK;
    if (queued != NULL) {
        memcpy(payload, queued + WAL_RECORD_BYTES, size);
    } else {
        status = read_file(wal, item, payload, err);
    }
    if (status != KTH_OK || size == 0) {
        free(payload);
        payload = NULL;
    }
    if (status != KTH_OK) return status;
    *payload_out = payload;
    *entry_out = (struct wal_entry){
        .index = index,
        .term = item->term,
        .type = item->type,
        .payload = slice_of(payload, size),
    };
    return KTH_OK;
}

/* ---- Accessors ---- */

bool wal_idle(const struct wal *wal)
{
    bool nothing_to_write = wal->stalled || wal->fill->run_count == 0;
    return !wal->writing && nothing_to_write && !wal->segment_work.busy;
}

bool wal_awaits_segment(const struct wal *wal)
{
    return wal->segment_work.busy && wal_spare_count(wal) == 0;
}

bool wal_is_stalled(const struct wal *wal)
{
    return wal->stalled;
}

bool wal_lacks_space(const struct wal *wal)
{
    return wal->stalled || wal->space_short;
}

uint64_t wal_first_index(const struct wal *wal)
{
    return wal->index.first;
}

uint64_t wal_last_index(const struct wal *wal)
{
    return wal_index_last(&wal->index);
}

bool wal_had_torn_tail(const struct wal *wal)
{
    return wal->torn_tail;
}

uint64_t wal_free_bytes(const struct wal *wal)
{
    /* Return the free space of either the active segment or the spare, whichever is larger. The two
     * cannot be added, because a record cannot span segments. */
    uint64_t space = 0;
    uint64_t size = wal->segments[wal->active].header.segment_bytes;
    uint64_t used = wal_pos_offset(wal->end) + (uint64_t)WAL_RESERVE_BYTES;
    if (size > used) space = size - used;
    if (wal_spare_count(wal) > 0 && wal_group_can_add_segment(wal->fill)) {
        uint64_t spare = wal->segments[wal->active + 1].header.segment_bytes;
        spare -= WAL_HEADER_BYTES + WAL_RESERVE_BYTES;
        if (spare > space) space = spare;
    }
    return space;
}

uint64_t wal_bytes_since(const struct wal *wal, uint64_t index)
{
    const struct wal_item *item = wal_index_find(&wal->index, index);
    if (item == NULL) return 0;
    uint64_t bytes = 0;
    uint64_t pos = item->pos;
    size_t i = (size_t)(wal_pos_seq(pos) - wal->segments[0].header.seq);
    while (i < wal->active) {
        bytes += wal->segments[i].header.segment_bytes - wal_pos_offset(pos);
        i++;
        pos = wal_pos(wal->segments[i].header.seq, WAL_HEADER_BYTES);
    }
    return bytes + (wal->end - pos);
}
