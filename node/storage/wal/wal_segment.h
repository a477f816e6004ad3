/* wal_segment.h - one file of the log: making it ahead of need, loading it, removing it.
 *
 * Everything here blocks. It runs on the loop while the log is opened, later on a pool thread; one
 * segment is touched by one thread at a time, except that its records are read by the loop through
 * the reading handle while the writer lane writes behind them through the other. */
#ifndef KTH_NODE_STORAGE_WAL_WAL_SEGMENT_H
#define KTH_NODE_STORAGE_WAL_WAL_SEGMENT_H

#include "node/interfaces/disk.h"
#include "node/storage/wal/wal_format.h"
#include "raft_fsm/base/buffer.h"

struct wal_segment {
    struct wal_header header;
    struct disk_file *writer; /* NULL: full, and all of it is durable */
    struct disk_file *reader; /* NULL until something is read */
};

void wal_segment_close(struct disk *disk, struct wal_segment *segment);

/* Opens a handle of segment @seq, if *@file is not open yet. @flags: DISK_OPEN_READ, or WAL_WRITER. */
#define WAL_WRITER (DISK_OPEN_WRITE | DISK_OPEN_LOG)
enum kth_status wal_segment_open(struct disk *disk, uint64_t seq, int flags,
                                 struct disk_file **file, struct error *err);

/* Makes an empty segment, durable and under its name when it returns, and opens it for writing.
 * @recycle_seq: an old one to use again, 0: write a new file full of zeros. On an error the
 * temporary file is removed; the recycled one may be gone. KTH_ERR_NOSPACE: the disk is full. */
enum kth_status wal_segment_make(struct disk *disk, const struct wal_header *header,
                                 uint64_t recycle_seq, struct disk_file **writer_out,
                                 struct error *err);

/* Removes segment @seq, if it is there, durably when it returns. Only the first one may go, so that after a
 * crash none is missing between others. */
enum kth_status wal_segment_remove(struct disk *disk, uint64_t seq, struct error *err);

/* Writes zeros from @offset up to @end. */
enum kth_status wal_segment_zero(struct disk *disk, struct disk_file *file, uint32_t offset,
                                 uint32_t end, struct error *err);

/* Reads the whole file of segment @seq into @bytes, which is emptied first and keeps its memory for
 * the next one, and checks its header: afterwards there are header_out->segment_bytes of it.
 * KTH_ERR_CORRUPT: header or size is wrong; says what to do. */
enum kth_status wal_segment_load(struct disk *disk, uint64_t seq, struct buffer *bytes,
                                 struct wal_header *header_out, struct error *err);

#endif
