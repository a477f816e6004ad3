#include "rpc/client/values/job_match.h"

#include "raft_fsm/command/job_label.h"
#include "raft_fsm/command/job_rules.h"

uint64_t job_since_ms(const struct kth_job *job)
{
    if (job->history_count > 0) return job->history[job->history_count - 1].at_ms;
    /* A job drops all its events while memory is full, but keeps its timestamps. */
    switch (job->state) {
    case KTH_JOB_AVAILABLE: return job->available_at_ms;
    case KTH_JOB_COMPLETED: return job->completed_at_ms;
    case KTH_JOB_CANCELLED: return job->cancelled_at_ms;
    case KTH_JOB_DISCARDED: return job->discarded_at_ms;
    default: return job->started_at_ms != 0 ? job->started_at_ms : job->inserted_at_ms;
    }
}

struct slice job_last_error(const struct kth_job *job)
{
    if (job->error_count == 0) return slice_of(NULL, 0);
    const struct kth_bytes *reason = &job->errors[job->error_count - 1].reason;
    return slice_of(reason->data, reason->size);
}

bool job_may_match(const struct query_search *by, const struct kth_job *job)
{
    const struct slice queue = slice_of(job->queue.data, job->queue.size);
    const struct slice worker = slice_of(job->worker.data, job->worker.size);
    const struct slice options = slice_of(job->options.data, job->options.size);
    if (by->state != 0 && job->state != by->state) return false;
    if (by->queue.size > 0 && !slice_equal(by->queue, queue)) return false;
    bool is_of_task = by->matches_label ? job_has_task(options, worker, by->worker)
                                        : slice_equal(by->worker, worker);
    if (by->worker.size > 0 && !is_of_task) return false;
    if (by->group.size > 0 && !job_is_in_group(options, by->group)) return false;
    return by->tag.size == 0 || job_option_has_tag(options, by->tag);
}
