/* snapshot_file.h - snapshots on disk: written to a temporary name, chunked and checksummed, synced,
 * renamed; complete or not there.
 *
 * A file is a header (versions, index, term, configuration and its index, digest), the state
 * machine's pieces as chunks with size and XXH3-64 each, and an end chunk with counts.
 * Writers and readers run on the loop or on one pool thread; one file by one thread at a time. */
#ifndef KTH_NODE_STORAGE_SNAPSHOT_FILE_H
#define KTH_NODE_STORAGE_SNAPSHOT_FILE_H

#include "node/interfaces/disk.h"

#define SNAPSHOT_CONFIGURATION_MAX 4096u
#define SNAPSHOT_PIECE_MAX         (8u * 1024 * 1024)

struct snapshot_meta {
    uint64_t index; /* of the last entry it covers */
    uint64_t term;  /* of that entry */
    uint64_t configuration_index;
    uint32_t configuration_size;
    uint8_t configuration[SNAPSHOT_CONFIGURATION_MAX]; /* as raft encodes it */
    uint64_t digest;
    uint64_t file_bytes; /* whole file; filled in by readers and by snapshot_writer_commit() */
};

struct snapshot_writer;
/* Requires: meta->index is not 0, and there is no other writer. */
enum kth_status snapshot_writer_open(struct disk *disk, const struct snapshot_meta *meta,
                                     struct snapshot_writer **writer_out, struct error *err);
/* Requires: piece.size <= SNAPSHOT_PIECE_MAX. After an error only commit or abort may follow. */
enum kth_status snapshot_writer_put(struct snapshot_writer *writer, struct slice piece,
                                    struct error *err);
/* End chunk, sync, rename, sync of the folder. Frees @writer in either case; after an error the
 * temporary file is removed. */
enum kth_status snapshot_writer_commit(struct snapshot_writer *writer, uint64_t *file_bytes_out,
                                       struct error *err);
void snapshot_writer_abort(struct snapshot_writer *writer); /* NULL is fine */

/* The newest sound-looking snapshot (by name and header). KTH_ERR_NOT_FOUND: none. Removes temporary
 * files that a crash left. KTH_ERR_CORRUPT: the newest one's header is damaged. */
enum kth_status snapshot_newest(struct disk *disk, struct snapshot_meta *meta_out,
                                struct error *err);

/* Reads the snapshot of @index piece by piece, each checked. */
struct snapshot_reader;
enum kth_status snapshot_reader_open(struct disk *disk, uint64_t index,
                                     struct snapshot_reader **reader_out,
                                     struct snapshot_meta *meta_out, struct error *err);
/* The next piece (valid until the next call); *@end_out true and no piece after the last, when the end
 * chunk's counts agreed. KTH_ERR_CORRUPT names the file and what to do. */
enum kth_status snapshot_reader_next(struct snapshot_reader *reader, struct slice *piece_out,
                                     bool *end_out, struct error *err);
/* Where the next chunk begins: all before it was read and is sound. */
uint64_t snapshot_reader_offset(const struct snapshot_reader *reader);
void snapshot_reader_close(struct snapshot_reader *reader);

/* The same for a snapshot outside of a data folder, called @name by @disk. */
enum kth_status snapshot_backup_open(struct disk *disk, const char *name,
                                     struct snapshot_reader **reader_out,
                                     struct snapshot_meta *meta_out, struct error *err);

/* Raw bytes of the file, for sending it to a follower: *@size_out may be short at the end. */
enum kth_status snapshot_raw_read(struct snapshot_reader *reader, uint64_t offset, void *to,
                                  size_t size, size_t *size_out, struct error *err);

/* A snapshot that comes from the leader: raw bytes in order, checked as a whole before the rename.
 * One receiver at a time; it may live beside a writer. */
struct snapshot_receiver;
enum kth_status snapshot_receiver_open(struct disk *disk, struct snapshot_receiver **receiver_out,
                                       struct error *err);
enum kth_status snapshot_receiver_put(struct snapshot_receiver *receiver, struct slice bytes,
                                      struct error *err);
/* Syncs and reads all back: every chunk, header and end. KTH_ERR_CORRUPT: it is not sound, and the
 * file is removed. The temporary file stays until _commit() renames it (loop) or _abort(). */
enum kth_status snapshot_receiver_verify(struct snapshot_receiver *receiver,
                                         struct snapshot_meta *meta_out, struct error *err);
/* Requires: verified. Renames, syncs the folder, and frees @receiver in either case; after an error
 * the temporary file is removed. */
enum kth_status snapshot_receiver_commit(struct snapshot_receiver *receiver, struct error *err);
void snapshot_receiver_abort(struct snapshot_receiver *receiver); /* NULL is fine */
/* Reads pieces of a verified but not yet committed file, to restore from it before the rename. */
enum kth_status snapshot_receiver_read(struct snapshot_receiver *receiver,
                                       struct snapshot_reader **reader_out, struct error *err);

/* Removes all snapshots older than @keep_index; missing ones are no error. */
enum kth_status snapshot_remove_older(struct disk *disk, uint64_t keep_index, struct error *err);

#endif
