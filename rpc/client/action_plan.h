/* action_plan.h - Sorts the jobs of a bulk action topologically.
 *
 * A request that retries both a job and its dependency must finish the dependency's retry first, and
 * must not override that dependency. The plan divides such jobs into waves, which call_sequence.h
 * sends one after another. All other jobs keep their order. */
#ifndef KTH_RPC_CLIENT_ACTION_PLAN_H
#define KTH_RPC_CLIENT_ACTION_PLAN_H

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/command/job.h"

#define ACTION_PLAN_JOBS_MAX KTH_PAGE_MAX

struct planned_job {
    struct kth_id id;
    uint64_t group; /* See call_sequence_group(). */
    uint32_t row;   /* The job's index before sorting. */
    /* Higher than the waves of the job's dependencies. 0 if the plan has neither a dependency nor a
     * dependent of the job. */
    uint32_t wave;
    bool is_strict;   /* The retry overrides no failed dependency. */
    bool is_deferred; /* If the caller sets this, sorting removes the job and its dependents. */
};

struct planned_dependency {
    struct kth_id id;
    uint32_t dependent; /* A row. */
    uint32_t row;       /* Set by sorting. */
};

struct action_plan {
    size_t count;
    struct planned_job jobs[ACTION_PLAN_JOBS_MAX];
    size_t dependency_count;
    struct planned_dependency *dependencies; /* NULL unless the action is a retry. */
};

/* Initializes the zeroed @plan. Returns false if memory runs out. */
bool action_plan_init(struct action_plan *plan, bool is_retry);
void action_plan_release(struct action_plan *plan);

/* Describes the job in @row. Call this at most once for each row before sorting. */
void action_plan_set(struct action_plan *plan, size_t row, const struct kth_job *job);

/* Returns the index of the job @id, or plan->count if the plan lacks that job. */
size_t action_plan_find(const struct action_plan *plan, const struct kth_id *id);

/* Puts the jobs in the order for sending, and empties the list of dependencies. */
void action_plan_sort(struct action_plan *plan);

#endif
