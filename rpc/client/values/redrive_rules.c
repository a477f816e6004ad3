#include "rpc/client/values/redrive_rules.h"

#include "raft_fsm/command/job_options.h"
#include "raft_fsm/command/job_rules.h"
#include "rpc/client/values/job_match.h"

bool redrive_is_late(const struct kth_job *job, uint64_t start_ms)
{
    /* Skipping an ordered job could let its group's scheduled jobs overtake it. */
    return job->state == KTH_JOB_AVAILABLE && job_since_ms(job) > start_ms &&
           !job_options_are_ordered(slice_of(job->options.data, job->options.size));
}

struct slice redrive_target(const struct kth_job *job, struct slice to)
{
    const struct slice options = slice_of(job->options.data, job->options.size);
    if (to.size == 0) (void)job_option_find(options, JOB_OPTION_MOVED_FROM, &to);
    return to;
}

bool redrive_encode(const struct kth_job *job, struct slice to, struct buffer *command)
{
    struct command_change change = {.id = job->id,
                                    .mask = CHANGE_QUEUE,
                                    .queue = redrive_target(job, to),
                                    .resets_attempts = true};
    const struct slice options = slice_of(job->options.data, job->options.size);
    if (change.queue.size == 0) return false;
    change.is_strict = job_options_are_ordered(options);
    /* The later jobs of an ordered group would overtake a job that waits for its backoff. */
    if (change.is_strict && job->state == KTH_JOB_RETRYABLE) change.mask |= CHANGE_SCHEDULE;
    command_encode_change(command, &change);
    return true;
}
