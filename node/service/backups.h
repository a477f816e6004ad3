/* backups.h - snapshots handed out to clients as backups, piece by piece, while the node serves.
 *
 * A client asks for one that covers an entry (QUERY_BACKUP); the replica takes it, unless the newest one
 * does; then the client fetches the file. Each piece is read and checked by a pool thread, so that the
 * loop waits for no disk, and no more than a piece is in memory. A file stays open, though newer
 * snapshots take its name away, until it was fetched or its client stops asking. Loop thread. */
#ifndef KTH_NODE_SERVICE_BACKUPS_H
#define KTH_NODE_SERVICE_BACKUPS_H

#include "node/interfaces/disk.h"
#include "node/replica/replica.h"
#include "raft_fsm/base/buffer.h"
#include "rpc/service.h"

#define BACKUPS_MAX        4u             /* fetched at once */
#define BACKUP_PIECE_BYTES (1024u * 1024) /* a little more, by the chunk that reaches beyond */
#define BACKUP_IDLE_MS     30000u         /* without a request: a new backup may take the slot */
#define BACKUP_KEEP_MS     300000u        /* the file is closed; a slow piece can take minutes */

struct query_backup;
struct snapshot_reader;
struct backups;

struct backup {
    const struct backups *owner;
    struct disk *disk;
    struct service_request *request; /* NULL: nobody waits for an answer */
    bool busy;                       /* a pool thread has it */
    bool again;                      /* the piece that was read last is wanted once more */
    struct disk_work work;
    struct snapshot_reader *reader; /* NULL: not opened yet, or free */
    struct snapshot_reader *old;    /* of the backup before; the pool thread closes it */
    uint64_t file_index;            /* of the snapshot */
    uint64_t index; /* the entry that it is given out for: later ones may have changed nothing */
    uint64_t file_bytes; /* 0: it is still being taken */
    uint64_t progress;   /* see replica_snapshot_progress() */
    uint64_t from;       /* the piece that was read last */
    uint64_t end;
    uint64_t used_ms;
    uint64_t given_ms; /* when the last one was fetched to its end; 0: none was */
    struct buffer result;
    enum kth_status status;
    struct error err;
};

struct backups {
    struct disk *disk; /* NULL: there is none yet, or no more */
    uint64_t now_ms;
    struct backup at[BACKUPS_MAX];
};

void backups_init(struct backups *backups);

/* Answers a QUERY_BACKUP later. KTH_ERR_OVERLOADED: too many are fetched; it is not answered. */
enum kth_status backups_query(struct backups *backups, struct replica *replica,
                              const struct query_backup *query, struct service_request *request);

/* False: the request is none of these. */
bool backups_cancel(struct backups *backups, const struct service_request *request);

/* Closes what nobody fetches any more. Cheap. */
void backups_run(struct backups *backups, uint64_t mono_ms);

/* When a whole backup was fetched last, on the clock of backups_run(); 0: not since the node began. */
uint64_t backups_given_ms(const struct backups *backups);

/* Before the disk is closed, which then waits for the reading that goes on. Requires: no request waits. */
void backups_stop(struct backups *backups);

#endif
