/* model_message.c - The model's SQS messages: retention, FIFO delays and visibility timeouts. */
#include <stdio.h>
#include <stdlib.h>

#include "raft_fsm/command/job_rules.h"
#include "tests/model/model_parts.h"

bool model_is_message(const struct model_job *job)
{
    const struct slice start = slice_text("{\"sqs\":{\"sender\":\"");
    struct slice meta;
    return !job->gone && job_option_find(model_slice(job->view.options), JOB_OPTION_META, &meta) &&
           meta.size > start.size && slice_equal(slice_of(meta.data, start.size), start) &&
           memchr(meta.data + start.size, '"', meta.size - start.size) != NULL;
}

uint64_t model_retention_end_ms(const struct model *model, const struct model_job *job)
{
    static const char key[] = "{\"retention_s\":";
    char text[32];
    if (model->level < 5 || !model_is_message(job)) return 0;
    struct slice data = model_queue_find(model, model_slice(job->view.queue))->attributes.data;
    if (data.size < sizeof key || memcmp(data.data, key, sizeof key - 1) != 0) return 0;
    (void)snprintf(text, sizeof text, "%.*s", (int)data.size, (const char *)data.data);
    uint64_t sent_ms = model_call_ms(model_slice(job->view.options), UINT64_MAX);
    if (sent_ms == UINT64_MAX) sent_ms = job->view.inserted_at_ms;
    return sent_ms + 1000 * strtoull(text + sizeof key - 1, NULL, 10);
}

bool model_has_expired(const struct model *model, const struct model_job *job)
{
    uint64_t end_ms = model_retention_end_ms(model, job);
    return (end_ms != 0 ? end_ms : model_expiry_ms(job)) <= model->wall_ms;
}

struct model_job *model_oldest_message(const struct model *model, uint64_t *due_out)
{
    struct model_job *first = NULL;
    const struct model_queue *first_queue = NULL;
    *due_out = UINT64_MAX;
    for (unsigned i = 0; i < model->job_count; i++) {
        struct model_job *job = model->jobs[i];
        if (job->view.state == KTH_JOB_EXECUTING || job->view.state >= KTH_JOB_COMPLETED) continue;
        uint64_t end_ms = model_retention_end_ms(model, job);
        if (end_ms == 0 || end_ms > *due_out) continue;
        const struct model_queue *queue = model_queue_find(model, model_slice(job->view.queue));
        if (first != NULL && end_ms == *due_out && queue >= first_queue) continue;
        first = job;
        first_queue = queue;
        *due_out = end_ms;
    }
    return first;
}

void model_restart_retention(struct model *model, struct model_job *job)
{
    uint8_t now[8];
    if (model->level < 5 || !model_is_message(job)) return;
    if (model_retention_end_ms(model, job) != 0) model_remove_option(model, job, JOB_OPTION_EXPIRY);
    put_u64(now, model->wall_ms);
    model_set_option(model, job, JOB_OPTION_CALLED_AT, slice_of(now, sizeof now));
}

static bool is_new_in_fifo(const struct model_job *job)
{
    return job->view.history_count <= 1 && job->waits == 0 && model_is_message(job) &&
           job_options_are_ordered(model_slice(job->view.options));
}

struct model_job *model_first_delayed(const struct model *model, const struct model_job *job)
{
    struct model_job *first = NULL;
    if (model->level < 5 || !is_new_in_fifo(job)) return NULL;
    for (unsigned i = 0; i < model->job_count; i++) {
        struct model_job *other = model->jobs[i];
        if (other->view.state == KTH_JOB_SCHEDULED && is_new_in_fifo(other) &&
            slice_equal(model_slice(other->view.queue), model_slice(job->view.queue)) &&
            (first == NULL || other->order < first->order)) {
            first = other;
        }
    }
    return first;
}

uint32_t model_attempt_limit(const struct model *model, const struct model_job *job)
{
    uint32_t set = model_queue_find(model, model_slice(job->view.queue))->settings.max_attempts;
    bool is_default = job->view.max_attempts == 20 && !job->has_explicit_limit;
    if (!job->is_receive || !is_default || !model_is_message(job)) return job->view.max_attempts;
    if (set == 0) return 65535;
    return set < 20 ? 20 : set;
}

void model_make_visible(struct model *model, struct model_job *job)
{
    const struct model_queue *queue = model_queue_find(model, model_slice(job->view.queue));
    uint32_t after = job->batch == NULL ? queue->attributes.dead_letter_after : 0;
    if (model_queue_is_closed(model, queue->attributes.dead_letter_queue)) after = 0;
    uint32_t receives = job->view.attempts + 1;
    if (receives >= model_attempt_limit(model, job) || (after != 0 && receives >= after)) {
        model_fail(model, job, KTH_EVENT_FAILED,
                   slice_text("the message was not deleted after its last receive"),
                   &(struct command_fail){.flags = FAIL_RETRY_IN});
    } else if (model_group_is_ordered(job) && !job->view.cancel_requested) {
        uint64_t who = job->session_no;
        model_lease_end(job, VERB_NONE);
        job->view.attempts = receives;
        job->view.available_at_ms = model->wall_ms;
        job->due = true;
        model_move(model, job, KTH_EVENT_RELEASED, KTH_JOB_RETRYABLE, who);
    } else {
        job->view.attempts = receives;
        model_release(model, job, VERB_NONE);
    }
}
