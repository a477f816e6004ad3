/* model_tasks.c - The model's task lists, and its delays for jobs without a handler. */
#include "tests/model/model_parts.h"

bool model_declares(const struct model_session *session, struct slice task)
{
    const struct slice names = session->tasks;
    for (size_t at = 0; at < names.size; at += 1u + names.data[at]) {
        if (slice_equal(slice_of(names.data + at + 1, names.data[at]), task)) return true;
    }
    return false;
}

bool model_skips(const struct model_session *session, const struct model_job *job)
{
    return session != NULL && session->tasks.size > 0 && !model_is_grouped(job) &&
           !model_declares(session, model_slice(job->view.worker));
}

uint64_t model_snooze_ms(const struct model *model, const struct model_job *job, uint64_t delay_ms)
{
    static const uint64_t delays_ms[] = {10009,  20018,   40036,   80072,   160144, 320288,
                                         640576, 1281152, 2562304, 3599009, 3599009};
    if (model->level < 10 || delay_ms != delays_ms[0] || job->view.history_count < 3 ||
        model->wall_ms - job->view.inserted_at_ms < 600000) {
        return delay_ms;
    }
    for (unsigned i = 0; i < model->session_count; i++) {
        const struct model_session *session = &model->sessions[i];
        if (session->open && model_declares(session, model_slice(job->view.worker))) {
            return delay_ms;
        }
    }
    const struct kth_job_history *snooze = &job->view.history[job->view.history_count - 3];
    for (size_t i = 0; snooze->event == KTH_EVENT_SNOOZED && i < 10; i++) {
        if (job->view.scheduled_at_ms == snooze->at_ms + delays_ms[i]) return delays_ms[i + 1];
    }
    return delay_ms;
}
