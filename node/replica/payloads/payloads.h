/* payloads.h - Stores large args on disk for the state machine. README.md explains the rules.
 *
 * This file connects the parts of this directory to the replica. Event loop only. */
#ifndef KTH_NODE_REPLICA_PAYLOADS_PAYLOADS_H
#define KTH_NODE_REPLICA_PAYLOADS_PAYLOADS_H

#include "node/replica/payloads/disk_reserve.h"
#include "node/replica/payloads/early_sweep.h"
#include "node/replica/payloads/fetch.h"
#include "node/replica/payloads/lost_jobs.h"
#include "node/replica/payloads/maintenance.h"
#include "node/replica/payloads/payload_limit.h"
#include "node/replica/payloads/read_ahead.h"
#include "node/replica/payloads/recheck.h"
#include "node/replica/payloads/repair.h"
#include "node/replica/payloads/tail.h"

struct payloads {
    struct fsm_store store;
    struct tail tail;
    struct fetches fetches;
    struct lost_jobs lost_jobs;
    struct read_ahead read_ahead;
    struct repair repair;
    struct repair_server server;
    struct maintenance maintenance;
    struct early_sweep early_sweep;
    struct recheck recheck;
    struct payload_limit limit;
    struct disk_reserve reserve;
    struct replica_payload_counts counts;
};

/* Starts storing payloads for r->fsm, which is new or was restored from r->snapshot. No write of the
 * tail may be in flight. */
void payloads_attach(struct replica *r);

/* Starts the disk work that is due, and responds to requests whose payloads are in memory. */
void payloads_run(struct replica *r);
bool payloads_has_work(const struct replica *r); /* Returns true if payloads_run() is due. */
void payloads_upkeep(struct replica *r);         /* Call periodically. */

/* Fails the waiting requests of a stopping replica. Returns true once no disk work is in flight. */
bool payloads_stop(struct replica *r);
void payloads_release(struct replica *r);

/* Returns true if the log has grown enough for a new snapshot, or enough payloads were removed.
 * @log_bytes were appended since the newest snapshot. */
bool payloads_snapshot_is_due(const struct replica *r, uint64_t log_bytes);

/* Returns the size of the payloads that were removed since the newest snapshot. */
uint64_t payloads_removed_bytes(const struct replica *r);

#endif
