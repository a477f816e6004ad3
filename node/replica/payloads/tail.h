/* tail.h - The write-behind buffer for payloads. It holds the payloads that are not durable yet, and
 * the newest durable ones, so that workers that keep up never wait for the disk.
 *
 * No acknowledgment waits for a write, because the log has the same bytes. A snapshot does wait,
 * because it lets the log be compacted. */
#ifndef KTH_NODE_REPLICA_PAYLOADS_TAIL_H
#define KTH_NODE_REPLICA_PAYLOADS_TAIL_H

#include "node/interfaces/disk.h"
#include "node/replica/failover/disk_health.h"
#include "node/storage/payloads/address_range.h"

#define TAIL_FULL_FACTOR 4u  /* The default of the option tail_full_factor. */
#define TAIL_BLOCKS      32u /* The tail's size is divided into this many blocks. */

struct replica;

struct tail_block { /* Consecutive whole payloads. */
    uint64_t address;
    size_t size;
    size_t capacity;
    uint8_t *bytes;
};

struct tail {
    struct tail_block *blocks; /* In order of address, without gaps. */
    size_t count;
    size_t capacity;
    uint64_t end; /* The address that the next payload gets. */
    /* Every payload below this address that this state or a later one refers to is synced. */
    uint64_t durable;
    bool is_full;      /* The last write failed for lack of disk space or file descriptors. */
    uint64_t retry_ms; /* Earliest time to repeat that write. */
    bool busy;         /* A pool thread is writing `pieces`, which start at `durable`. */
    struct disk_work work;
    struct awaited_work awaited;
    struct slice pieces[TAIL_BLOCKS];
    size_t piece_count;
    struct address_range erased; /* The unreadable blocks that the write has zeroed. */
    enum kth_status status;
    struct error err;
};

/* Drops all blocks. The payloads below @end must be durable, and no write may be in flight. */
void tail_reset(struct tail *tail, uint64_t end);

void tail_append(struct replica *r, uint64_t address, struct slice bytes);

/* Returns the bytes of @ref, or NULL if they are not in the tail. */
const uint8_t *tail_find(const struct tail *tail, const struct payload_ref *ref);

/* Starts a write if enough payloads have accumulated, or if a snapshot waits for them. */
void tail_write(struct replica *r);

/* Returns true if applying entries must pause until the disk has caught up. A full disk raises the
 * limit, so that the jobs that were accepted just before do not keep other jobs from finishing. */
bool tail_is_behind(const struct replica *r);

#endif
