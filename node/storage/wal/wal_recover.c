#include "node/storage/wal/wal_recover.h"
#include "node/storage/repair_hints.h"

#include <stdio.h>
#include <stdlib.h>

#include "raft_fsm/base/assert.h"

#define SEGMENTS_MAX 65536u /* Sanity limit: 4 TiB at the default segment size. */

/* Bytes after the end of the log that must be zeroed, so that a later recovery cannot mistake them
 * for records. */
struct leftover {
    uint64_t seq;
    uint32_t end; /* Zero up to this offset. */
};

struct recovery {
    const struct wal_options *options;
    struct disk *disk;
    struct wal_recovered *out;
    struct error *err;
    enum kth_status status; /* Result of listing the directory. */
    size_t capacity;        /* Capacity of out->segments. */
    bool end_found;
    struct leftover leftovers[8];
    size_t leftover_count;
    struct wal_loaded loaded;
    const uint8_t *bytes; /* The data of loaded.bytes. */
};

/* ---- Finding the segments ---- */

static void collect_segment(void *context, const char *name)
{
    struct recovery *r = context;
    struct wal_recovered *out = r->out;
    uint64_t seq;
    if (r->status != KTH_OK || !wal_name_parse(name, &seq)) return;
    if (seq == 0 || seq > WAL_SEQ_MAX || out->segment_count == SEGMENTS_MAX) {
        r->status = error_set(r->err, KTH_ERR_CORRUPT,
                              "the log segment '%s' has an invalid number, or the data directory "
                              "has more than 65536 segments",
                              name);
        return;
    }
    if (out->segment_count > 0) {
        uint64_t next = out->segments[out->segment_count - 1].header.seq + 1;
        if (seq != next) {
            r->status = error_set(r->err, KTH_ERR_CORRUPT,
                                  "log segment wal-%016llx is missing (the next file is %s); %s",
                                  (unsigned long long)next, name, STORAGE_ADVICE);
            return;
        }
    }
    if (out->segment_count == r->capacity) {
        size_t capacity = r->capacity == 0 ? 16 : r->capacity * 2;
        struct wal_segment *segments = realloc(out->segments, capacity * sizeof(segments[0]));
        if (segments == NULL) {
            r->status = error_set(r->err, KTH_ERR_NOMEM,
                                  "out of memory while tracking the Raft log files (wal-*)");
            return;
        }
        out->segments = segments;
        r->capacity = capacity;
    }
    out->segments[out->segment_count++] = (struct wal_segment){.header.seq = seq};
}

/* Lists the segments. The disk returns names in byte order, which is also their numeric order. */
static enum kth_status segments_list(struct recovery *r)
{
    const struct disk_ops *ops = r->disk->ops;
    enum kth_status status = ops->remove(r->disk, WAL_NAME_TMP, r->err);
    if (status != KTH_OK && status != KTH_ERR_NOT_FOUND) return status;
    /* A killed process may have left directory entries that are not durable yet. */
    status = ops->sync_dir(r->disk, r->err);
    if (status != KTH_OK) return status;
    status = ops->list(r->disk, collect_segment, r, r->err);
    return status != KTH_OK ? status : r->status;
}

/* Makes segment @number the loaded segment, with at least its first @end bytes. */
static enum kth_status segment_load(struct recovery *r, size_t number, uint32_t end)
{
    uint64_t seq = r->out->segments[number].header.seq;
    if (r->loaded.header.seq == seq) {
        if (end <= r->loaded.bytes.size) return KTH_OK;
        end = r->loaded.header.segment_bytes;
    }
    enum kth_status status = wal_segment_load(r->disk, seq, end, &r->loaded, r->err);
    r->bytes = r->loaded.bytes.data;
    return status;
}

/* ---- Scanning the records ---- */

static enum kth_status damaged(struct recovery *r, uint64_t pos, const char *why)
{
    return error_set(r->err, KTH_ERR_CORRUPT, "wal-%016llx is damaged at offset %u: %s; %s",
                     (unsigned long long)wal_pos_seq(pos), wal_pos_offset(pos), why,
                     STORAGE_ADVICE);
}

/* Reads the record at @offset of segment @number, and sets *@is_valid to whether the record is complete and valid.
 * Reads even bytes that the file system reports as never written, so a wrong report loses no record. */
static enum kth_status record_read(struct recovery *r, size_t number, uint32_t offset,
                                   struct wal_record *record, bool *is_valid)
{
    const struct wal_header *header = &r->loaded.header;
    uint32_t payload_at = offset + WAL_RECORD_BYTES;
    *is_valid = false;
    if (payload_at > header->segment_bytes) return KTH_OK;
    enum kth_status status = segment_load(r, number, payload_at);
    if (status != KTH_OK) return status;
    if (!wal_record_decode(r->bytes + offset, header->nonce, offset, record)) return KTH_OK;
    if (record->payload_bytes > header->segment_bytes - payload_at) return KTH_OK;
    status = segment_load(r, number, payload_at + record->payload_bytes);
    if (status != KTH_OK) return status;
    struct slice payload = slice_of(r->bytes + payload_at, record->payload_bytes);
    *is_valid = wal_payload_hash(header->nonce, payload) == record->payload_hash;
    return KTH_OK;
}

/* Applies a valid record to the recovered index. */
static enum kth_status apply_record(struct recovery *r, uint64_t pos,
                                    const struct wal_record *record)
{
    struct wal_recovered *out = r->out;
    struct wal_index *index = &out->index;
    if (record->mark > out->mark) out->mark = record->mark;
    if (record->kind == WAL_KIND_MARK || record->kind == WAL_KIND_END) return KTH_OK;
    if (record->index == 0 || record->index > WAL_INDEX_MAX) {
        return damaged(r, pos, "a log entry's index is out of range");
    }

    /* The first entry or reset can have any index, because earlier entries were compacted. A later
     * record can also have an index below the first one found. That record truncated the log at an
     * entry whose segment has since been removed. */
    bool starts = out->anchor == 0 || record->index < index->first;
    out->anchor = pos + wal_record_span(record->payload_bytes);
    if (record->kind == WAL_KIND_RESET || starts) {
        wal_index_reset(index, record->index);
    } else if (record->index > wal_index_last(index) + 1) {
        return damaged(r, pos, "earlier entries are missing");
    } else {
        wal_index_truncate(index, record->index);
    }
    if (record->kind == WAL_KIND_RESET) return KTH_OK;
    struct wal_item item = {
        .pos = pos,
        .term = record->term,
        .payload_bytes = record->payload_bytes,
        .type = record->type,
    };
    if (!wal_index_push(index, &item)) {
        return error_set(r->err, KTH_ERR_NOMEM, "out of memory while indexing the Raft log");
    }
    return KTH_OK;
}

/* Scans the bytes after the apparent end of the log, starting at @offset. Every record has a
 * mark, the position up to which the log was durable when the record was written. If a valid
 * record has a mark beyond the end, durable data was damaged. The log is then corrupt and must
 * not be shortened. */
static enum kth_status check_after_end(struct recovery *r, uint32_t offset)
{
    struct wal_recovered *out = r->out;
    const struct wal_header *header = &r->loaded.header;
    uint32_t dirty_end = 0;
    while (offset < r->loaded.bytes.size) {
        struct wal_record record;
        bool header_valid = r->loaded.bytes.size - offset >= WAL_RECORD_BYTES &&
                            wal_record_decode(r->bytes + offset, header->nonce, offset, &record);
        if (header_valid && record.mark > out->end) {
            return damaged(r, out->end, "data that was safely written is no longer readable");
        }
        if (header_valid || (!header->recycled && get_u64(r->bytes + offset) != 0)) {
            dirty_end = offset + (header_valid ? WAL_RECORD_BYTES : 8u);
        }
        offset += 8;
    }
    if (dirty_end == 0) return KTH_OK;
    if (r->leftover_count == sizeof(r->leftovers) / sizeof(r->leftovers[0])) {
        return damaged(r, out->end, "too many later segments contain unfinished writes");
    }
    r->leftovers[r->leftover_count++] = (struct leftover){.seq = header->seq, .end = dirty_end};
    return KTH_OK;
}

/* Scans the loaded segment up to its end record or the end of the log. */
static enum kth_status segment_scan(struct recovery *r, size_t number)
{
    struct wal_recovered *out = r->out;
    uint32_t offset = WAL_HEADER_BYTES;
    if (r->end_found) return check_after_end(r, offset);
    for (;;) {
        uint64_t pos = wal_pos(r->loaded.header.seq, offset);
        struct wal_record record;
        bool is_valid;
        enum kth_status status = record_read(r, number, offset, &record, &is_valid);
        if (status != KTH_OK) return status;
        if (!is_valid) {
            r->end_found = true;
            out->end = pos;
            out->active = number;
            return check_after_end(r, offset);
        }
        status = apply_record(r, pos, &record);
        if (status != KTH_OK) return status;
        if (record.kind == WAL_KIND_END) return KTH_OK;
        offset += wal_record_span(record.payload_bytes);
    }
}

static enum kth_status segments_scan(struct recovery *r)
{
    struct wal_recovered *out = r->out;
    for (size_t i = 0; i < out->segment_count; i++) {
        enum kth_status status = segment_load(r, i, WAL_HEADER_BYTES);
        if (status != KTH_OK) return status;
        out->segments[i].header = r->loaded.header;
        status = segment_scan(r, i);
        if (status != KTH_OK) return status;
    }
    if (out->segment_count > 0 && !r->end_found) {
        /* An end record is written only after the next segment is durable. */
        uint64_t next = out->segments[out->segment_count - 1].header.seq + 1;
        return error_set(r->err, KTH_ERR_CORRUPT, "log segment wal-%016llx is missing; %s",
                         (unsigned long long)next, STORAGE_ADVICE);
    }
    return KTH_OK;
}

/* ---- Making the result durable ---- */

/* Rewrites and syncs the records of segment @number that lie after the highest mark and so may not
 * be durable. Also zeroes the remains of a torn write. A sync alone is not enough, because after a
 * failed sync the page cache can hold data that never reached the disk. */
static enum kth_status segment_make_durable(struct recovery *r, size_t number)
{
    struct wal_recovered *out = r->out;
    struct wal_segment *segment = &out->segments[number];
    uint64_t seq = segment->header.seq;
    uint32_t from = WAL_HEADER_BYTES;
    uint32_t to = segment->header.segment_bytes;
    uint32_t wipe_end = 0;
    if (seq == wal_pos_seq(out->mark)) from = wal_pos_offset(out->mark);
    if (seq == wal_pos_seq(out->end)) to = wal_pos_offset(out->end);
    if (number > out->active) to = from = WAL_HEADER_BYTES;
    for (size_t i = 0; i < r->leftover_count; i++) {
        if (r->leftovers[i].seq == seq) wipe_end = r->leftovers[i].end;
    }
    if (from >= to && wipe_end <= to) return KTH_OK;

    enum kth_status status = segment_load(r, number, to);
    if (status == KTH_OK) {
        status = wal_segment_open(r->disk, seq, WAL_WRITER, &segment->writer, r->err);
    }
    if (status == KTH_OK && from < to) {
        struct slice piece = slice_of(r->bytes + from, to - from);
        status = r->disk->ops->write(segment->writer, from, &piece, 1, r->err);
    }
    if (status == KTH_OK) {
        status = wal_segment_zero(r->disk, segment->writer, to, wipe_end, r->err);
    }
    if (status == KTH_OK) status = r->disk->ops->sync(segment->writer, r->err);
    if (number < out->active) {
        r->disk->ops->close(segment->writer);
        segment->writer = NULL;
    }
    return status;
}

static enum kth_status make_durable(struct recovery *r)
{
    struct wal_recovered *out = r->out;
    for (size_t i = 0; i < out->segment_count; i++) {
        if (out->segments[i].header.seq < wal_pos_seq(out->mark)) continue;
        enum kth_status status = segment_make_durable(r, i);
        if (status != KTH_OK) return status;
    }
    out->torn_tail = r->leftover_count > 0;
    if (out->torn_tail && r->options->on_note != NULL) {
        char text[160];
        (void)snprintf(text, sizeof(text),
                       "log: discarded an unfinished write after wal-%016llx offset %u; earlier "
                       "entries are not affected",
                       (unsigned long long)wal_pos_seq(out->end), wal_pos_offset(out->end));
        r->options->on_note(r->options->context, text);
    }
    return KTH_OK;
}

/* ---- Replaying the entries ---- */

static enum kth_status replay_entries(struct recovery *r,
                                      void (*each)(void *context, const struct wal_entry *entry))
{
    const struct wal_recovered *out = r->out;
    for (uint64_t at = out->index.first; at <= wal_index_last(&out->index); at++) {
        const struct wal_item *item = wal_index_find(&out->index, at);
        KTH_ASSERT(item != NULL);
        size_t number = (size_t)(wal_pos_seq(item->pos) - out->segments[0].header.seq);
        uint32_t payload_at = wal_pos_offset(item->pos) + WAL_RECORD_BYTES;
        enum kth_status status = segment_load(r, number, payload_at + item->payload_bytes);
        if (status != KTH_OK) return status;
        struct wal_entry entry = {
            .index = at,
            .term = item->term,
            .type = item->type,
            .payload = slice_of(r->bytes + payload_at, item->payload_bytes),
        };
        each(r->options->context, &entry);
    }
    return KTH_OK;
}

enum kth_status wal_recover(const struct wal_options *options,
                            void (*each)(void *context, const struct wal_entry *entry),
                            struct wal_recovered *out, struct error *err)
{
    struct recovery r = {.options = options, .disk = options->disk, .out = out, .err = err};
    *out = (struct wal_recovered){.segments = NULL};
    wal_index_init(&out->index, 1);
    buffer_init(&r.loaded.bytes, WAL_SEGMENT_BYTES_MAX);

    enum kth_status status = segments_list(&r);
    if (status == KTH_OK) status = segments_scan(&r);
    if (status == KTH_OK) status = make_durable(&r);
    if (status == KTH_OK) status = replay_entries(&r, each);
    buffer_release(&r.loaded.bytes);
    if (status != KTH_OK) {
        for (size_t i = 0; i < out->segment_count; i++) {
            wal_segment_close(options->disk, &out->segments[i]);
        }
        free(out->segments);
        wal_index_release(&out->index);
    }
    return status;
}
