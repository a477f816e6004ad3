/* job_ranking.h - Merges search results from many queues and states, and keeps the newest or the
 * oldest jobs. Its memory depends only on the limit. */
#ifndef KTH_RPC_CLIENT_BULK_JOB_RANKING_H
#define KTH_RPC_CLIENT_BULK_JOB_RANKING_H

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/command/job.h"

/* A job's sort key. The enqueue order breaks ties. */
struct job_rank {
    uint64_t at_ms;
    uint64_t seq;
};

struct ranked_job {
    struct job_rank rank;
    struct kth_id id;
    struct buffer record;
};

struct job_ranking {
    bool newest; /* The newest job comes first. */
    uint32_t limit;
    uint32_t count;
    struct ranked_job *top; /* Sorted. */
};

/* Prepares to keep @limit jobs, which must be at least 1. Returns false if memory runs out. */
bool job_ranking_init(struct job_ranking *ranking, uint32_t limit, bool newest);
void job_ranking_release(struct job_ranking *ranking); /* Also accepts a zeroed struct. */

/* Returns true if @a sorts before @b. */
bool job_ranking_is_before(const struct job_ranking *ranking, struct job_rank a, struct job_rank b);

/* Copies the @record of @job if the time @at_ms ranks within the limit. The copy replaces an earlier
 * record of the job, because a search can find a job again in its next state. */
void job_ranking_add(struct job_ranking *ranking, const struct kth_job *job, uint64_t at_ms,
                     struct slice record);

/* Returns the rank of the last job, or NULL if the ranking is not full. */
const struct job_rank *job_ranking_last(const struct job_ranking *ranking);

/* Decodes the job at @index. Returns false if memory ran out when the job was added. */
bool job_ranking_get(const struct job_ranking *ranking, uint32_t index, struct kth_job *job_out);

#endif
