#include "raft_fsm/apply/prefetch.h"

#include "raft_fsm/command/job_options.h"
#include "raft_fsm/command/job_rules.h"
#include "raft_fsm/state/crashes.h"

/* A waiting job would occupy a slot of a concurrency limit. Jobs that waited could also start
 * together, faster than a rate limit allows. */
static bool queue_is_limited(const struct fsm *fsm, const struct job *job)
{
    const struct kth_queue_settings *settings = &queue_at(&fsm->queues, job->queue)->settings;
    return settings->executing_max != 0 || settings->rate_count != 0;
}

/* The claim checks the job's expiry and its group's rules, and releases a key that is unique until
 * the start. Each of these promises would be broken if the job started later. */
static bool must_start_when_claimed(struct slice options)
{
    struct job_unique unique;
    struct slice expiry;
    if (options.size == 0) return false;
    return job_group_has_rules(options) || job_option_find(options, JOB_OPTION_EXPIRY, &expiry) ||
           (job_unique_find(options, &unique) && unique.until == KTH_UNIQUE_START);
}

bool prefetch_is_safe(const struct fsm *fsm, uint32_t slot)
{
    const struct job *job = job_at(&fsm->jobs, slot);
    return job->crashes == 0 && !job_is_on_last_attempt(fsm, job) && !queue_is_limited(fsm, job) &&
           !must_start_when_claimed(job_payload(job).options);
}
