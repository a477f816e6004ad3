/* bulk_request.h - Describes an action on all jobs that match a filter. bulk_run.h performs it. */
#ifndef KTH_RPC_CLIENT_BULK_BULK_REQUEST_H
#define KTH_RPC_CLIENT_BULK_BULK_REQUEST_H

#include "raft_fsm/command/command.h"

enum bulk_verb { BULK_CANCEL, BULK_RETRY, BULK_CHANGE, BULK_REDRIVE, BULK_DELETE };

/* The strings must outlive the run. */
struct bulk_request {
    enum bulk_verb verb;
    bool is_dry;         /* Only counts the jobs. */
    bool accepts_hidden; /* See struct call. */
    struct job_selection where;
    uint8_t flags; /* Those of a cancel or a retry. */
    /* The id is unused. A redrive uses only the queue, which is empty for each job's source. */
    struct command_change change;
    /* Both callbacks may be NULL. The first adds a condition that the cluster cannot evaluate, and the
     * second receives each job that the action counts or will handle. */
    bool (*matches)(void *context, const struct kth_job *job);
    void (*visit)(void *context, const struct kth_job *job);
    void *context;
};

/* Returns true for a delete of unfinished jobs. It cancels each job first, which also cancels the job's
 * dependents. Its last pass deletes the selected jobs that were left cancelled. */
static inline bool bulk_cancels_first(const struct bulk_request *request)
{
    return request->verb == BULK_DELETE && (request->where.states & STATES_UNFINISHED) != 0 &&
           !request->is_dry;
}

/* Returns true if @request is a change that puts @job into another queue. */
static inline bool bulk_moves_away(const struct bulk_request *request, const struct kth_job *job)
{
    return request->verb == BULK_CHANGE && (request->change.mask & CHANGE_QUEUE) != 0 &&
           !slice_equal(request->change.queue, slice_of(job->queue.data, job->queue.size));
}

#endif
