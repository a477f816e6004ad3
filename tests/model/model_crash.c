/* model_crash.c - The model's rules for jobs that crash their workers. */
#include "raft_fsm/queue/backoff.h"
#include "tests/model/model_parts.h"

bool model_is_crash(struct slice reason)
{
    return slice_equal(reason, slice_text("lease expired")) ||
           slice_equal(reason, slice_text("session lost")) ||
           slice_equal(reason, slice_text("the worker hangs")) ||
           slice_equal(reason, slice_text("the worker's process ended"));
}

bool model_has_process(const struct model_session *session)
{
    return session->process != 0 || (session->row.host.size > 0 && session->row.pid != 0);
}

bool model_is_last_attempt(const struct model *model, const struct model_job *job)
{
    const struct model_queue *queue = model_queue_find(model, model_slice(job->view.queue));
    uint32_t after = job->batch == NULL ? queue->attributes.dead_letter_after : 0;
    if (model_queue_is_closed(model, queue->attributes.dead_letter_queue)) after = 0;
    uint32_t attempt = job->view.attempts + 1;
    return attempt >= job->view.max_attempts || (after != 0 && attempt >= after);
}

bool model_must_wait(const struct model *model, const struct model_job *job,
                     const struct model_session *session)
{
    if (job->crashes < 2 || !model_has_process(session)) return false;
    uint64_t end_ms = model_retention_end_ms(model, job);
    if (end_ms == 0) end_ms = model_expiry_ms(job);
    if (end_ms <= model->wall_ms + 3600000) return false;
    bool has_waited = job->postponed_ms != 0 && job->postponed_ms + 600000 <= model->wall_ms;
    for (unsigned i = 0; i < model->job_count; i++) {
        const struct model_job *other = model->jobs[i];
        if (other->view.state != KTH_JOB_EXECUTING || other->crashes < 2) continue;
        if (!other->is_isolated && !model_is_last_attempt(model, job)) continue;
        const struct model_session *holder = model_session_find(model, &other->view.session);
        if (holder->process != session->process) continue;
        if (session->process != 0) return true;
        if (!has_waited && holder->row.pid == session->row.pid &&
            slice_equal(holder->row.host, session->row.host)) {
            return true;
        }
    }
    return false;
}

void model_postpone(struct model *model, struct model_job *job)
{
    if (job->view.state != KTH_JOB_RETRYABLE) {
        model_note(model, job, KTH_EVENT_CHANGED, KTH_JOB_RETRYABLE, 0);
    }
    if (job->postponed_ms == 0) job->postponed_ms = model->wall_ms;
    job->holds = model_group_is_ordered(job);
    job->view.state = KTH_JOB_RETRYABLE;
    uint64_t waited_ms = model->wall_ms - job->postponed_ms;
    uint64_t growth_ms = waited_ms < 160000 ? waited_ms / 8 : 20000;
    job->view.available_at_ms =
        model->wall_ms + 1000 + backoff_spread_ms(growth_ms, &job->view.id, (uint32_t)waited_ms);
    job->due = false;
    job->order = ++model->order;
    if (model_is_grouped(job)) model_group_moved(model, job);
}
