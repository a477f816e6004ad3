/* model_dead.c - The model's dead-letter set: filters and bulk actions. */
#include "raft_fsm/command/job_rules.h"
#include "tests/model/model_parts.h"

static bool holds(struct slice text, struct slice part)
{
    for (size_t i = 0; i + part.size <= text.size; i++) {
        if (slice_equal(slice_of(text.data + i, part.size), part)) return true;
    }
    return part.size == 0;
}

static bool matches(const struct model_job *job, const struct dead_filter *filter)
{
    const struct kth_job *view = &job->view;
    if (job->gone || view->state != KTH_JOB_DISCARDED) return false;
    if (filter->queue.size > 0 && !slice_equal(filter->queue, model_slice(view->queue))) {
        return false;
    }
    if (filter->worker.size > 0 && !slice_equal(filter->worker, model_slice(view->worker))) {
        return false;
    }
    if (filter->group.size > 0 && !job_is_in_group(model_slice(view->options), filter->group)) {
        return false;
    }
    if (view->discarded_at_ms < filter->from_ms) return false;
    if (filter->to_ms != 0 && view->discarded_at_ms >= filter->to_ms) return false;
    if (filter->error.size == 0) return true;
    return view->error_count > 0 &&
           holds(model_slice(view->errors[view->error_count - 1].reason), filter->error);
}

struct model_job *model_dead_next(const struct model *model, const struct dead_filter *filter,
                                  uint64_t after)
{
    struct model_job *first = NULL;
    for (unsigned i = 0; i < model->job_count; i++) {
        struct model_job *job = model->jobs[i];
        if (!matches(job, filter) || job->order <= after) continue;
        if (first == NULL || job->order < first->order) first = job;
    }
    return first;
}

/* Cursors are not compared but for whether there is one. */
void model_dead(struct model *model, const struct command_dead *dead, struct buffer *results)
{
    if (dead->cursor.size != 0) {
        result_encode_status(results, COMMAND_DEAD, KTH_ERR_INVALID, NULL);
        return;
    }
    struct dead_result result = {.order_max = dead->order_max};
    if (result.order_max == 0) result.order_max = model->order;
    struct model_job *job = model_dead_next(model, &dead->filter, 0);
    while (job != NULL && job->order <= result.order_max && result.done < dead->limit) {
        uint64_t order = job->order;
        bool stays = dead->action == DEAD_RETRY && model_retry_is_blocked(model, job);
        if (dead->action == DEAD_DELETE) {
            model_remove(model, job);
        } else if (!stays) {
            model_retry_job(model, job, dead->keep_attempts != 0, model->level >= 11);
        }
        result.done += !stays;
        job = model_dead_next(model, &dead->filter, order);
    }
    if (result.done == dead->limit) result.cursor = slice_text("more");
    size_t begin = result_begin(results, COMMAND_DEAD);
    dead_result_encode(results, &result);
    result_end(results, begin);
}
