/* proposed_ids.h - The ids of the jobs and batches that the leader has proposed but not yet applied.
 *
 * Authorization reads the applied state, which lacks the commands that are still being replicated.
 * Without this table, two teams could both be admitted under one id, and a job could not depend on
 * a job that was sent just before it.
 *
 * authorize() adds each new id at once, so that later jobs of the same command can refer to it. The
 * service then calls proposed_ids_commit() or proposed_ids_rollback(). The table is not replicated.
 * A new leader does not need its predecessor's table, because it applies the whole log before it
 * admits a command. A zeroed struct is an empty table. Loop thread only. */
#ifndef KTH_NODE_ACCESS_PROPOSED_IDS_H
#define KTH_NODE_ACCESS_PROPOSED_IDS_H

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/job_id.h"
#include "rpc/net/error.h"

#define PROPOSED_IDS_MAX (1u << 19) /* A repeated id counts each time. */

/* A proposed job or batch. Jobs and batches have separate id spaces. */
struct proposed_id {
    struct kth_id id;
    bool is_batch;
    struct slice queue;    /* The job's queue, or what fsm_batch_queue() will return. */
    uint64_t content_hash; /* Set only for a scoped id. */
};

struct proposed_record;
struct proposed_use;

struct proposed_ids {
    struct proposed_record **buckets; /* NULL until the first id is added. */
    struct proposed_use *oldest;      /* The committed uses, in log order. */
    struct proposed_use *newest;
    struct proposed_use *uncommitted; /* The uses of the command that is being authorized. */
    uint32_t count;
};

void proposed_ids_release(struct proposed_ids *table);

/* Adds a copy of @proposed. Returns KTH_ERR_OVERLOADED if the table is full, or KTH_ERR_NOMEM. */
enum kth_status proposed_ids_add(struct proposed_ids *table, const struct proposed_id *proposed,
                                 struct error *err);

/* Returns the first proposal for @id, or NULL. Sets *@is_contested_out to true if a later proposal
 * for @id names another queue. The later proposal is stored if the first one is rejected, so the
 * queue of a contested id is not known yet. */
const struct proposed_id *proposed_ids_find(const struct proposed_ids *table, bool is_batch,
                                            const struct kth_id *id, bool *is_contested_out);

/* Returns true if any proposal equals @proposed in all fields. */
bool proposed_ids_has(const struct proposed_ids *table, const struct proposed_id *proposed);

/* Keeps the ids that were just added until the log entry with the sequence number @entry has
 * finished (see struct replica_pipeline). */
void proposed_ids_commit(struct proposed_ids *table, uint64_t entry);

/* Removes the ids that were just added, because their command was not proposed. */
void proposed_ids_rollback(struct proposed_ids *table);

/* Removes the ids of the entries up to @finished, which were applied or were abandoned when this
 * node lost leadership. */
void proposed_ids_expire(struct proposed_ids *table, uint64_t finished);

#endif
