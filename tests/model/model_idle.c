/* model_idle.c - Expires idle queues in the model. A queue keeps its slot while events,
 * tombstones or groups refer to it. */
#include "tests/model/model_parts.h"

static bool has_events(const struct model *model, unsigned place)
{
    uint64_t kept = model->options.events_max;
    uint64_t at = model->event_count < kept ? 0 : model->event_count - kept;
    while (at < model->event_count && model->event_queues[at] != place) {
        at++;
    }
    return at < model->event_count;
}

static bool has_tombstones(const struct model *model, unsigned place)
{
    for (unsigned i = 0; i < model->job_count; i++) {
        if (model->jobs[i]->gone_queue == place + 1) return true;
    }
    return false;
}

struct model_queue *model_queue_place(const struct model *model, struct slice name)
{
    struct model_queue *lowest = NULL;
    for (unsigned i = 0; i < model->queue_count; i++) {
        struct model_queue *queue = &model->queues[i];
        if (queue->name.size > 0) continue;
        bool is_kept =
            queue->lapsed_name.size > 0 && (has_events(model, i) || has_tombstones(model, i) ||
                                            model_has_groups(model, queue->lapsed_name, false));
        if (is_kept && slice_equal(queue->lapsed_name, name)) return queue;
        if (!is_kept) queue->lapsed_name = slice_of(NULL, 0);
        if (!is_kept && lowest == NULL) lowest = queue;
    }
    return lowest;
}

void model_queue_left(struct model *model, struct slice name)
{
    if (model->level < 2 || model_queue_jobs(model, name, 0) > 0) return;
    model_queue_find(model, name)->expiry_ms = model->wall_ms + model->options.queue_idle_ms;
}

static bool is_idle(const struct model *model, const struct model_queue *queue)
{
    uint64_t set = queue->attributes.revision;
#define X(width, name, bit) set |= queue->settings.name;
    KTH_QUEUE_FIELDS(X)
#undef X
    return queue->name.size > 0 && set == 0 && model_queue_jobs(model, queue->name, 0) == 0;
}

struct model_queue *model_queue_idle(const struct model *model, uint64_t *due_out)
{
    struct model_queue *first = NULL;
    unsigned count = 0;
    *due_out = UINT64_MAX;
    for (unsigned i = 0; i < model->queue_count; i++) {
        struct model_queue *queue = &model->queues[i];
        count += queue->name.size > 0;
        if (!is_idle(model, queue) || queue->expiry_ms >= *due_out) continue;
        first = queue;
        *due_out = queue->expiry_ms;
    }
    if (model->level >= 2 && count > model->options.queues_kept) return first;
    *due_out = UINT64_MAX;
    return NULL;
}

void model_unwake(struct model *model, const struct model_queue *queue)
{
    unsigned number = (unsigned)(queue - model->queues);
    unsigned kept = 0;
    for (unsigned i = 0; i < model->woken_count; i++) {
        if (model->woken[i] != number) model->woken[kept++] = model->woken[i];
    }
    model->woken_count = kept;
}

void model_queue_lapse(struct model *model, struct model_queue *queue)
{
    bool keeps_buckets = model->level >= 5 && model_has_groups(model, queue->name, false);
    if (keeps_buckets || queue->expiry_ms == 0) { /* 0: it was idle before the level rose */
        model_queue_left(model, queue->name);
        return;
    }
    model_unwake(model, queue);
    *queue = (struct model_queue){.lapsed_name = queue->name};
}
