/* backups.h - Online backups: streams snapshots to clients while the node keeps serving.
 *
 * A client sends QUERY_BACKUP to request a snapshot that covers a given log entry. The replica
 * takes a new snapshot unless the latest one already covers the entry. The client then downloads
 * the file in pieces. The thread pool reads and verifies each piece, so the event loop never waits
 * for the disk and only one piece per backup is in memory. The file stays open until the download
 * finishes or times out, even if a newer snapshot replaces it. The snapshot's payloads follow the
 * file, and the replica keeps them on disk for as long. Loop thread only. */
#ifndef KTH_NODE_SERVICE_BACKUPS_H
#define KTH_NODE_SERVICE_BACKUPS_H

#include "node/interfaces/disk.h"
#include "node/replica/replica.h"
#include "raft_fsm/base/buffer.h"
#include "rpc/service.h"

#define BACKUPS_MAX 4u /* Concurrent downloads. */
/* Size of one piece of a download. A piece is extended to the end of the snapshot chunk in which it
 * ends. */
#define BACKUP_PIECE_BYTES (1024u * 1024)
/* After a client has been idle this long, a new download can take its slot. */
#define BACKUP_IDLE_MS 30000u
/* An unfinished download is abandoned after its client has been idle this long. The limit is high
 * because sending one piece can take minutes on a slow connection. */
#define BACKUP_KEEP_MS 300000u
/* The same limit while the node needs the download's disk space. A client that returns sooner gets an
 * error that explains the reason. */
#define BACKUP_EVICTED_MS 2000u

struct bundle;
struct query_backup;
struct snapshot_reader;
struct backups;

struct backup {
    struct backups *owner;
    struct disk *disk;
    struct service_request *request; /* NULL if no client is waiting. */
    bool busy;                       /* A pool thread is using this backup. */
    bool again;                      /* The client requested the previous piece again. */
    bool accepts_damage;             /* The client has set BACKUP_ACCEPT_DAMAGE. */
    bool is_pending;                 /* The download does not count as a backup. */
    struct disk_work work;
    struct snapshot_reader *reader; /* NULL if the file is not open. */
    struct payload_dir payload_dir;
    struct bundle *bundle; /* The payloads of the open file, or NULL if it has none. */
    /* The file of the previous download in this slot, for a pool thread to close. */
    struct snapshot_reader *old;
    uint64_t file_index; /* Log index of the snapshot. */
    /* Log index reported to the client. It is higher than file_index if the client asked for a
     * later entry and the entries after the snapshot did not change the state. */
    uint64_t index;
    uint64_t file_bytes; /* Size of the download, or 0 while the snapshot is being taken. */
    /* A counter that shows the client that the snapshot is making progress. See
     * replica_snapshot_progress(). */
    uint64_t progress;
    uint64_t from; /* Offset of the last piece sent. That piece ends just before `end`. */
    uint64_t end;
    uint64_t used_ms;
    uint64_t counted_ms; /* When this slot last counted a backup, or 0 if it never has. */
    struct buffer result;
    enum kth_status status;
    struct error err;
};

struct backups {
    struct disk *disk; /* NULL before startup and after shutdown. */
    uint64_t now_ms;
    uint64_t damaged_index; /* A snapshot that failed verification and is not yet reported, or 0. */
    uint64_t damaged_payloads; /* Damaged payloads in finished downloads, not yet reported. */
    struct backup at[BACKUPS_MAX];
};

void backups_init(struct backups *backups);

/* Starts a QUERY_BACKUP and responds to @request asynchronously. Returns KTH_ERR_OVERLOADED if all
 * slots are in use, or KTH_ERR_SHUTDOWN. After an error, no response is sent. */
enum kth_status backups_query(struct backups *backups, struct replica *replica,
                              const struct query_backup *query, struct service_request *request);

/* Cancels @request. Returns false if it is not a pending backup request. */
bool backups_cancel(struct backups *backups, const struct service_request *request);

/* Closes the files of abandoned downloads, and has @replica replace a snapshot that a download
 * found to be corrupt. This is cheap enough to call on every iteration. */
void backups_run(struct backups *backups, struct replica *replica, uint64_t mono_ms);

/* Returns the monotonic time of the last complete download that was not pending, or of the last
 * confirmation if that is later. Returns 0 if there was neither since startup. */
uint64_t backups_last_download_ms(const struct backups *backups);

/* Releases all backups. No requests may be pending. Call this before closing the disk, because
 * closing the disk waits for the reads that are still in progress. */
void backups_stop(struct backups *backups);

#endif
