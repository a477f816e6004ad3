/* model_clock.c - The model's conversion of real times while the wall clock is ahead. */
#include "raft_fsm/command/job_rules.h"
#include "tests/model/model_parts.h"

uint64_t model_on_wall(const struct model *model, uint64_t real_ms)
{
    if (model->wall_ms >= model->lead_end_ms || real_ms >= model->lead_end_ms) return real_ms;
    if (real_ms > KTH_TIME_MS_MAX) return real_ms;
    uint64_t at_ms = (15 * real_ms + model->lead_end_ms) / 16;
    return at_ms > KTH_TIME_MS_MAX ? KTH_TIME_MS_MAX : at_ms;
}

uint64_t model_after_call(const struct model *model, struct slice options, uint64_t stored_ms,
                          uint64_t delay_ms)
{
    uint64_t at_ms = model_on_wall(model, model_call_ms(options, stored_ms) + delay_ms);
    return at_ms > stored_ms + delay_ms ? stored_ms + delay_ms : at_ms;
}

void model_convert_expiry(struct model *model, struct model_job *job, bool is_new)
{
    const struct slice options = model_slice(job->view.options);
    uint64_t stored_ms = job->view.inserted_at_ms;
    struct job_expiry expiry;
    uint8_t value[16] = {0};
    if (!job_expiry_find(options, &expiry)) return;
    uint64_t at_ms = is_new ? model_on_wall(model, expiry.at_ms) : expiry.at_ms;
    if (expiry.at_ms == 0) {
        at_ms = model_after_call(model, options, stored_ms, expiry.in_ms);
        if (at_ms == model_call_ms(options, stored_ms) + expiry.in_ms) return;
    }
    if (at_ms > KTH_TIME_MS_MAX) return;
    put_u64(value, at_ms);
    model_set_option(model, job, JOB_OPTION_EXPIRY, slice_of(value, sizeof value));
}

struct model_job *model_converted_first(const struct model *model, uint64_t *due_out)
{
    struct model_job *first = NULL;
    for (unsigned i = 0; i < model->job_count && model->lead_end_ms != 0; i++) {
        struct model_job *job = model->jobs[i];
        const struct kth_job *view = &job->view;
        if (job->gone || view->state != KTH_JOB_SCHEDULED || model_waits(job)) continue;
        if (view->token != 0 || view->scheduled_at_ms == 0 || model_is_message(job)) continue;
        if (view->available_at_ms <= view->scheduled_at_ms) continue;
        if (first == NULL || view->scheduled_at_ms < first->view.scheduled_at_ms) first = job;
    }
    *due_out = first == NULL ? UINT64_MAX : model_on_wall(model, first->view.scheduled_at_ms);
    return first;
}
