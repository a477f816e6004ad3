/* model_attributes.c - The model's queue attributes: dead-letter rules and limits on waiting jobs. */
#include "raft_fsm/command/job_options.h"
#include "raft_fsm/command/job_rules.h"
#include "tests/model/model_parts.h"

static struct queue_attributes merged(struct model *model, struct queue_attributes old,
                                      const struct command_queue_attributes *set)
{
    if ((set->parts & ATTRIBUTES_DEAD_LETTER) != 0) {
        old.dead_letter_after = set->attributes.dead_letter_after;
        old.dead_letter_queue = model_copy(model, set->attributes.dead_letter_queue);
    }
    if ((set->parts & ATTRIBUTES_WAITING_MAX) != 0) old.waiting_max = set->attributes.waiting_max;
    if ((set->parts & ATTRIBUTES_DATA) != 0) old.data = model_copy(model, set->attributes.data);
    return old;
}

static bool has_settings(const struct model_queue *queue,
                         const struct command_queue_attributes *set)
{
#define X(width, name, bit) \
    if ((set->mask & (bit)) != 0 && queue->settings.name != set->settings.name) return false;
    KTH_QUEUE_FIELDS(X)
#undef X
    return true;
}

static uint64_t base_of(const struct kth_queue_settings *settings)
{
    return settings->backoff_base_ms == 0 ? 5000 : settings->backoff_base_ms;
}

static uint64_t cap_of(const struct kth_queue_settings *settings)
{
    return settings->backoff_cap_ms == 0 ? 86400000 : settings->backoff_cap_ms;
}

static bool is_fixed_1_ms(const struct kth_queue_settings *settings)
{
    return settings->backoff == KTH_BACKOFF_FIXED && base_of(settings) == 1 &&
           cap_of(settings) == 1;
}

static bool cannot_grow(const struct kth_queue_settings *old, const struct kth_queue_settings *to)
{
    return to->backoff != old->backoff && to->backoff != KTH_BACKOFF_FIXED &&
           cap_of(to) <= base_of(to);
}

bool model_repeats_low_cap(const struct model *model, const struct model_queue *queue,
                           uint32_t mask, const struct kth_queue_settings *to)
{
    if (model->level < 11 || queue == NULL || (mask & KTH_QUEUE_BACKOFF) == 0) return false;
    const struct kth_queue_settings *old = &queue->settings;
    if (old->backoff_cap_ms == 0 || old->backoff_cap_ms != to->backoff_cap_ms) return false;
    return cannot_grow(old, to) || (base_of(to) > base_of(old) && base_of(to) > cap_of(to));
}

static struct command_queue_attributes with_kept(const struct model *model,
                                                 const struct model_queue *queue,
                                                 struct command_queue_attributes set)
{
    const struct kth_queue_settings old =
        queue == NULL ? (struct kth_queue_settings){.paused = 0} : queue->settings;
#define X(width, name, bit) \
    if ((set.kept & QUEUE_FIELD_BIT(name)) != 0) set.settings.name = old.name;
    KTH_QUEUE_FIELDS(X)
#undef X
    if (model->level < 11) return set;
    struct kth_queue_settings *to = &set.settings;
    bool keeps_base = (set.kept & QUEUE_FIELD_BIT(backoff_base_ms)) != 0;
    bool keeps_cap = (set.kept & QUEUE_FIELD_BIT(backoff_cap_ms)) != 0;
    if (queue != NULL && queue->attributes.data.size > 0 && is_fixed_1_ms(&old) &&
        !is_fixed_1_ms(to)) {
        if (keeps_base) to->backoff_base_ms = 0;
        if (keeps_cap) to->backoff_cap_ms = 0;
    }
    if (keeps_cap && cannot_grow(&old, to)) to->backoff_cap_ms = 0;
    if (keeps_cap && !keeps_base && cap_of(to) < base_of(to)) to->backoff_cap_ms = base_of(to);
    return set;
}

void model_queue_attributes(struct model *model, const struct command_queue_attributes *set,
                            struct buffer *results)
{
    struct model_queue *queue = model_queue_find(model, set->queue);
    const struct command_queue_attributes whole = with_kept(model, queue, *set);
    set = &whole;
    struct queue_attributes old = {.revision = 0};
    if (queue != NULL) old = queue->attributes;
    struct queue_attributes new = merged(model, old, set);
    bool is_same = queue_attributes_equal(&old, &new);
    bool is_repeat = queue != NULL && is_same && has_settings(queue, set);
    bool is_outdated =
        set->attributes.revision != QUEUE_REVISION_ANY && set->attributes.revision != old.revision;
    if (model->level < 4 || (is_outdated && !is_repeat)) {
        result_encode_status(results, COMMAND_QUEUE_ATTRIBUTES,
                             model->level < 4 ? KTH_ERR_VERSION : KTH_ERR_CONFLICT, NULL);
        return;
    }
    if (model_repeats_low_cap(model, queue, set->mask, &set->settings)) {
        result_encode_status(results, COMMAND_QUEUE_ATTRIBUTES, KTH_ERR_INVALID, NULL);
        return;
    }
    queue = model_queue_make(model, set->queue);
    if (!is_same) new.revision = queue_attributes_are_empty(&new) ? 0 : ++model->order;
    queue->attributes = new;
    if (!is_repeat) model_queue_change(model, queue, set->mask, &set->settings);
    size_t begin = result_begin(results, COMMAND_QUEUE_ATTRIBUTES);
    model_queue_put(model, queue, results);
    queue_attributes_encode(results, &new);
    result_end(results, begin);
}

/* Returns the jobs that count against the share of the group of @spec, which are none without a group. */
static unsigned share_used(const struct model *model, const struct job_spec *spec)
{
    struct job_group rules;
    struct job_after after;
    unsigned used = 0;
    if (!job_group_find(spec->options, &rules)) return 0;
    for (unsigned i = 0; i < model->job_count; i++) {
        const struct model_job *job = model->jobs[i];
        used += job->group != NULL && model_claimable(job) &&
                slice_equal(job->group->queue, spec->queue) &&
                slice_equal(job->group->key, rules.key);
    }
    bool is_delayed = spec->schedule_in_ms != 0 || spec->schedule_at_ms > model->wall_ms ||
                      job_after_find(spec->options, &after);
    return used + (is_delayed ? model_queue_jobs(model, spec->queue, KTH_JOB_SCHEDULED) : 0);
}

bool model_queue_is_full(const struct model *model, const struct job_spec *spec)
{
    const struct slice name = spec->queue;
    const struct model_queue *queue = model_queue_find(model, name);
    if (queue == NULL || queue->attributes.waiting_max == 0) return false;
    unsigned waiting = model_queue_jobs(model, name, KTH_JOB_SCHEDULED) +
                       model_queue_jobs(model, name, KTH_JOB_AVAILABLE) +
                       model_queue_jobs(model, name, KTH_JOB_RETRYABLE);
    if (waiting >= queue->attributes.waiting_max) return true;
    unsigned places = queue->attributes.waiting_max - waiting;
    return model->level >= 10 && 20 * (uint64_t)places <= queue->attributes.waiting_max &&
           share_used(model, spec) >= places;
}

void model_set_option(struct model *model, struct model_job *job, enum job_option set,
                      struct slice value)
{
    struct buffer options;
    buffer_init(&options, KTH_OPTIONS_MAX);
    for (unsigned kind = 1; kind <= JOB_OPTION_TRACE; kind++) {
        if (kind != set) {
            job_option_copy(&options, model_slice(job->view.options), (enum job_option)kind);
        } else if (value.size > 0) {
            job_option_put(&options, set, value);
        }
    }
    job->view.options = model_bytes(model_copy(model, buffer_slice(&options)));
    buffer_release(&options);
}

void model_dead_letter(struct model *model, struct model_job *job)
{
    const struct slice from = model_slice(job->view.queue);
    const struct queue_attributes rule = model_queue_find(model, from)->attributes;
    if (rule.dead_letter_after == 0 || job->view.attempts < rule.dead_letter_after) return;
    if (job->batch != NULL || model_queue_is_closed(model, rule.dead_letter_queue)) return;
    if (model_group_is_ordered(job)) model_restart_retention(model, job);
    job->view.queue = model_bytes(model_queue_make(model, rule.dead_letter_queue)->name);
    job->view.available_at_ms = model->wall_ms;
    job->due = false;
    job->holds = false;
    if (model->level < 11 || model_is_message(job))
        model_remove_option(model, job, JOB_OPTION_EXPIRY);
    model_set_option(model, job, JOB_OPTION_MOVED_FROM, from);
    model_move(model, job, KTH_EVENT_CHANGED, KTH_JOB_AVAILABLE, 0);
    model_queue_left(model, from);
}
