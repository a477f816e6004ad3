#include "client/lib/calls/enqueue_late.h"

#include <stdlib.h>

#include "client/lib/core/client.h"
#include "rpc/client/os.h"

/* Returns true if @job has a delay that can be converted to a fixed time. A call time in the future
 * is wrong, and would postpone the job by an arbitrary amount. */
static bool has_delay(const struct job_spec *job)
{
    uint64_t called_ms = job_called_at_ms(job->options);
    return job->schedule_at_ms == 0 && job->schedule_in_ms != 0 &&
           job->schedule_in_ms <= KTH_DELAY_MS_MAX && called_ms != 0 && called_ms <= os_wall_ms();
}

/* Sends the jobs that have no outcome again, without call times, and with each delay as a fixed
 * time. */
static enum kth_status resend(struct kth_client *client, struct pending_job *jobs, size_t count)
{
    if (count == 0) return KTH_OK;
    struct buffer options;
    size_t options_size = 0;
    for (size_t i = 0; i < count; i++) {
        options_size += jobs[i].spec.options.size;
    }
    buffer_init(&options, count * KTH_OPTIONS_MAX);
    struct job_spec *originals = calloc(count, sizeof *originals);
    if (originals == NULL || !buffer_reserve(&options, options_size)) {
        free(originals);
        return client_fail(client, KTH_ERR_NOMEM,
                           "not enough memory for the request in the client");
    }
    for (size_t i = 0; i < count; i++) {
        struct job_spec *spec = &jobs[i].spec;
        originals[i] = *spec;
        if (has_delay(spec)) {
            spec->schedule_at_ms = job_called_at_ms(spec->options) + spec->schedule_in_ms;
            spec->schedule_in_ms = 0;
        }
        if (spec->options.size == 0) continue;
        size_t begin = options.size;
        job_options_replace(&options, spec->options, JOB_OPTION_CALLED_AT, slice_of(NULL, 0));
        spec->options = slice_of(options.data + begin, options.size - begin);
    }
    enum kth_status status = enqueue_pending(client, jobs, count);
    for (size_t i = 0; i < count; i++) {
        originals[i].id = jobs[i].spec.id;
        jobs[i].spec = originals[i];
    }
    free(originals);
    buffer_release(&options);
    return status;
}

enum kth_status enqueue_late(struct kth_client *client, struct pending_job *jobs, size_t count)
{
    enum kth_status status = enqueue_pending(client, jobs, count);
    /* A delay and a fixed time are different content. The cluster may have the job in the other
     * form: from the producer's own attempt, or from a delivery that an earlier release stored. */
    bool has_conflict = false;
    for (size_t i = 0; status == KTH_OK && i < count; i++) {
        if (jobs[i].status != KTH_ERR_CONFLICT || !has_delay(&jobs[i].spec)) continue;
        jobs[i].status = KTH_ERR_UNKNOWN;
        has_conflict = true;
    }
    return has_conflict ? resend(client, jobs, count) : status;
}
