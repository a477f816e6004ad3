#include "node/storage/wal/wal_group.h"

#include <string.h>

#include "raft_fsm/base/assert.h"

#define BYTES_KEPT (8u * 1024 * 1024) /* A larger buffer is freed after use. */

void wal_group_init(struct wal_group *group)
{
    *group = (struct wal_group){.run_count = 0};
    buffer_init(&group->bytes, WAL_GROUP_RUNS_MAX * (size_t)WAL_SEGMENT_BYTES_MAX);
}

void wal_group_release(struct wal_group *group)
{
    buffer_release(&group->bytes);
}

void wal_group_clear(struct wal_group *group)
{
    if (group->bytes.capacity > BYTES_KEPT) {
        wal_group_release(group);
        wal_group_init(group);
    }
    buffer_clear(&group->bytes);
    group->run_count = 0;
    group->anchor = 0;
}

bool wal_group_can_add_segment(const struct wal_group *group)
{
    /* One run is for the new segment, and one may be needed for the old segment's end record. */
    return group->run_count + 2 <= WAL_GROUP_RUNS_MAX;
}

/* Returns the run of contiguous records that ends at the given position, or starts a new run. */
static struct wal_run *run_for(struct wal_group *group, const struct wal_segment *segment,
                               uint64_t pos)
{
    if (group->run_count > 0) {
        struct wal_run *last = &group->runs[group->run_count - 1];
        if (last->pos + last->size == pos) return last;
    }
    KTH_ASSERT(group->run_count < WAL_GROUP_RUNS_MAX);
    KTH_ASSERT(segment->writer != NULL);
    struct wal_run *run = &group->runs[group->run_count++];
    *run = (struct wal_run){
        .pos = pos,
        .at = group->bytes.size,
        .writer = segment->writer,
    };
    return run;
}

bool wal_group_put(struct wal_group *group, const struct wal_segment *segment, uint64_t pos,
                   const struct wal_record *record, struct slice payload)
{
    KTH_ASSERT(payload.size == record->payload_bytes);
    KTH_ASSERT(wal_pos_seq(pos) == segment->header.seq);
    size_t span = wal_record_span(record->payload_bytes);
    if (!buffer_reserve(&group->bytes, span)) return false;
    struct wal_run *run = run_for(group, segment, pos);
    uint8_t *to = buffer_grow(&group->bytes, span);
    wal_record_encode(record, segment->header.nonce, wal_pos_offset(pos), to);
    if (payload.size > 0) memcpy(to + WAL_RECORD_BYTES, payload.data, payload.size);
    size_t used = WAL_RECORD_BYTES + payload.size;
    memset(to + used, 0, span - used);
    run->size += span;
    group->end = pos + span;
    uint32_t fill_end = wal_segment_filled_end(&segment->header, wal_pos_offset(group->end));
    if (fill_end > wal_segment_filled_end(&segment->header, wal_pos_offset(pos))) {
        run->fill_end = fill_end;
    }
    bool anchors = record->kind == WAL_KIND_ENTRY || record->kind == WAL_KIND_RESET;
    if (anchors) group->anchor = group->end;
    return true;
}

const uint8_t *wal_group_find(const struct wal_group *group, uint64_t pos)
{
    for (size_t i = 0; i < group->run_count; i++) {
        const struct wal_run *run = &group->runs[i];
        if (pos < run->pos || pos - run->pos >= run->size) continue;
        return group->bytes.data + run->at + (size_t)(pos - run->pos);
    }
    return NULL;
}

/* Returns the bytes of @run, padded with zeros to a page boundary. Writing whole pages saves the
 * kernel from reading the last page first. The padding overwrites nothing, because it lies after
 * the end of the log. */
static void run_pieces(const struct wal_group *group, const struct wal_run *run,
                       struct slice pieces_out[2])
{
    static const uint8_t zeros[WAL_PAGE_BYTES];
    size_t rest = (wal_pos_offset(run->pos) + run->size) % WAL_PAGE_BYTES;
    pieces_out[0] = slice_of(group->bytes.data + run->at, run->size);
    pieces_out[1] = slice_of(zeros, rest == 0 ? 0 : WAL_PAGE_BYTES - rest);
}

bool wal_group_to_append(const struct wal_group *group, struct disk_append *append)
{
    if (group->run_count != 1 || group->runs[0].fill_end != 0) return false;
    const struct wal_run *run = &group->runs[0];
    append->file = run->writer;
    append->offset = wal_pos_offset(run->pos);
    run_pieces(group, run, append->pieces);
    return true;
}

enum kth_status wal_group_write(const struct wal_group *group, struct disk *disk, struct error *err)
{
    for (size_t i = 0; i < group->run_count; i++) {
        const struct wal_run *run = &group->runs[i];
        struct slice pieces[2];
        run_pieces(group, run, pieces);
        uint32_t offset = wal_pos_offset(run->pos);
        uint32_t end = offset + (uint32_t)(pieces[0].size + pieces[1].size);
        enum kth_status status = wal_segment_zero(disk, run->writer, end, run->fill_end, err);
        if (status == KTH_OK) status = disk->ops->write(run->writer, offset, pieces, 2, err);
        if (status != KTH_OK) return status;
    }
    for (size_t i = 0; i < group->run_count; i++) {
        enum kth_status status = disk->ops->sync(group->runs[i].writer, err);
        if (status != KTH_OK) return status;
    }
    return KTH_OK;
}
