/* wal.h - the write-ahead log: raft entries in preallocated segments, one write and one fdatasync
 * for whatever has gathered (group commit), recovery that never shortens an acknowledged log.
 *
 * Appending at an index at or below the last one truncates: the new record says so by its index, so
 * that no file is ever cut while it is in use. storage/README.md has the format and what a crash
 * leaves. Loop thread only; writes run on the disk's writer lane. */
#ifndef KTH_NODE_STORAGE_WAL_WAL_H
#define KTH_NODE_STORAGE_WAL_WAL_H

#include <stdbool.h>
#include <stdint.h>

#include "node/interfaces/disk.h"
#include "raft_fsm/base/bytes.h"

#define WAL_SEGMENT_BYTES (64u * 1024 * 1024)

struct wal;

#define WAL_ENTRY_CHANGE 3u /* its payload is a configuration */

struct wal_entry {
    uint64_t index;
    uint64_t term;
    uint8_t type; /* enum raft_entry_type: 1 command, 2 barrier, 3 change */
    struct slice payload;
};

struct wal_options {
    struct disk *disk;
    uint32_t segment_bytes; /* WAL_SEGMENT_BYTES; tests make it small (>= 64 KiB, in 4 KiB steps) */
    uint64_t seed; /* any random number; keeps bytes from users from looking like records */
    void *context;
    /* All appends and resets up to operation @op are durable. Called from the loop, never from
     * inside a wal_ function. */
    void (*on_durable)(void *context, uint64_t op);
    /* Writing or syncing failed: the node must stop. Called once, from the loop (from inside
     * wal_upkeep() too); wal_close() may be called from it. */
    void (*on_fatal)(void *context, const struct error *err);
    /* A line for the operator (a torn tail was cut, space is short, space is back). */
    void (*on_note)(void *context, const char *text);
};

/* Opens the log and recovers it. @each is called for every entry that holds in the end, in index
 * order (payload valid during the call); after a suffix was truncated and written again only the
 * last writing counts. A torn tail is cut and noted. KTH_ERR_CORRUPT: damage before the tail, a
 * missing segment, a gap, or no segment at all in a folder that has a term file or a snapshot (so
 * the log is opened before the first term is written); @err says which file and what to do. */
enum kth_status wal_open(const struct wal_options *options,
                         void (*each)(void *context, const struct wal_entry *entry),
                         struct wal **wal_out, struct error *err);

/* Waits for no write: drops what is not written yet, and calls back no more. While the disk still
 * works for it (see wal_idle()), the memory goes when that work is done. NULL is fine. */
void wal_close(struct wal *wal);

/* True if nothing is queued or in flight, upkeep included; or what is queued waits for a disk that is full. */
bool wal_idle(const struct wal *wal);

/* True if the disk refused the last write for want of space. It is tried again. */
bool wal_is_stalled(const struct wal *wal);

/* The same, or it refused the last segment; whatever it says of what is free. */
bool wal_lacks_space(const struct wal *wal);

uint64_t wal_first_index(const struct wal *wal); /* first entry kept; last + 1 if empty */
uint64_t wal_last_index(const struct wal *wal);  /* 0 if there never was one */

/* True if what looked like an unfinished write was cut off when the log was opened. It may have been damage. */
bool wal_was_cut(const struct wal *wal);

/* Queues entries with rising indexes; the first may be at or below the last index, which truncates
 * the log there. The payloads are copied. Returns the operation's number (rising from 1).
 * Requires: no gap, and wal_room_bytes() was asked. */
uint64_t wal_append(struct wal *wal, const struct wal_entry *entries, size_t count);

/* Drops all entries; the next one appended will be @start_index. For a snapshot that was installed,
 * after its file is durable. Returns the operation's number. */
uint64_t wal_reset(struct wal *wal, uint64_t start_index);

/* Entries below @index are no longer needed: whole segments of them are recycled or removed. */
void wal_compact(struct wal *wal, uint64_t index);

/* Reads one entry that is in the log (queued ones too). @payload_out is malloc()ed, the caller's;
 * NULL if empty. KTH_ERR_NOT_FOUND: it is not in the log. */
enum kth_status wal_read(struct wal *wal, uint64_t index, struct wal_entry *entry_out,
                         uint8_t **payload_out, struct error *err);

/* Bytes that the log can take for certain (current segment and the prepared spare), less what is
 * queued. Entries need their payload and WAL_RECORD_OVERHEAD bytes. */
uint64_t wal_room_bytes(const struct wal *wal);
#define WAL_RECORD_OVERHEAD 64u

/* Bytes of the log from entry @index to the end; 0 if it is not in the log. */
uint64_t wal_bytes_since(const struct wal *wal, uint64_t index);

/* Lets the log do its upkeep (prepare a spare segment, mark an idle tail as durable, try again after
 * a full disk). Call it about every 100 ms. */
void wal_upkeep(struct wal *wal, uint64_t mono_ms);

#endif
