/* model_group.c - The model's groups and expiry. Only a group's turn and token bucket are stored.
 * Everything else is found by scanning the jobs. */
#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/job_label.h"
#include "raft_fsm/command/job_rules.h"
#include "tests/model/model_parts.h"

bool model_is_grouped(const struct model_job *job)
{
    struct job_group rules;
    return job_group_find(model_slice(job->view.options), &rules);
}

/* Returns the rules of @job, which are all zero if the job has no group. */
static struct job_group rules_of(const struct model_job *job)
{
    struct job_group rules = {.limit = 0};
    (void)job_group_find(model_slice(job->view.options), &rules);
    return rules;
}

/* Counts the jobs of @group that are executing, or else those that are claimable. */
static uint32_t count_jobs(const struct model *model, const struct model_group *group,
                           bool executing)
{
    uint32_t count = 0;
    for (unsigned i = 0; i < model->job_count; i++) {
        const struct model_job *job = model->jobs[i];
        if (job->group != group) continue;
        count += executing ? job->view.state == KTH_JOB_EXECUTING : model_claimable(job);
    }
    return count;
}

static bool is_ahead(const struct model_job *job, const struct model_job *other)
{
    return job->goes_first != other->goes_first ? job->goes_first : job->order < other->order;
}

static struct model_job *first_job(const struct model *model, const struct model_group *group)
{
    struct model_job *first = NULL;
    uint32_t first_priority = 0;
    for (unsigned i = 0; i < model->job_count; i++) {
        struct model_job *job = model->jobs[i];
        if (job->group != group) continue;
        if (job->holds) return job;
        if (!model_claimable(job)) continue;
        uint32_t priority = rules_of(job).ordered ? 0 : job->view.priority;
        if (first == NULL || priority > first_priority ||
            (priority == first_priority && is_ahead(job, first))) {
            first = job;
            first_priority = priority;
        }
    }
    return first;
}

bool model_is_in_line(const struct model *model, const struct model_job *job)
{
    return model_claimable(job) && (!rules_of(job).ordered || first_job(model, job->group) == job);
}

static struct model_group *find_group(const struct model *model, struct slice queue,
                                      struct slice key)
{
    for (struct model_group *group = model->groups; group != NULL; group = group->next) {
        if (!group->removed && slice_equal(group->queue, queue) && slice_equal(group->key, key)) {
            return group;
        }
    }
    return NULL;
}

bool model_keeps_order(const struct model *model, struct slice options)
{
    return model->level >= 11 && job_options_are_ordered(options) &&
           !job_options_are_message(options);
}

bool model_move_overtakes(const struct model *model, const struct model_job *job)
{
    if (model->level < 11 || !rules_of(job).ordered) return false;
    const struct model_group *group =
        find_group(model, model_slice(job->view.queue), rules_of(job).key);
    if (group == NULL) return false;
    const struct model_job *first = first_job(model, group);
    return (first != NULL && first != job) || count_jobs(model, group, true) > 0;
}

void model_group_resume(struct model *model, const struct command_group_resume *resume,
                        struct buffer *results)
{
    bool has_queue = model_queue_find(model, resume->queue) != NULL;
    struct model_group *group = find_group(model, resume->queue, resume->group);
    if (has_queue && group != NULL && group->throttled_until_ms != 0) {
        group->throttled_until_ms = 0;
        model_group_settle(model, group);
    }
    result_encode_status(results, COMMAND_GROUP_RESUME, has_queue ? KTH_OK : KTH_ERR_NOT_FOUND,
                         NULL);
}

bool model_overtakes(const struct model *model, const struct model_job *job)
{
    if (!job_options_are_ordered(model_slice(job->view.options))) return false;
    for (unsigned i = 0; i < model->job_count; i++) {
        const struct model_job *other = model->jobs[i];
        struct slice sources[2] = {slice_text(""), slice_text("")};
        if (other == job || other->group == NULL || first_job(model, other->group) != other ||
            !slice_equal(model_slice(other->view.queue), model_slice(job->view.queue)) ||
            !slice_equal(rules_of(other).key, rules_of(job).key)) {
            continue;
        }
        (void)job_option_find(model_slice(job->view.options), JOB_OPTION_MOVED_FROM, &sources[0]);
        (void)job_option_find(model_slice(other->view.options), JOB_OPTION_MOVED_FROM, &sources[1]);
        return slice_equal(sources[0], sources[1]);
    }
    return false;
}

static uint64_t step_us(const struct job_group *rules)
{
    uint64_t period_us = (uint64_t)rules->rate_period_ms * 1000;
    return period_us / rules->rate_count + (period_us % rules->rate_count != 0);
}

/* Returns what keeps @first from starting now, if the token bucket is left aside. */
static enum group_block block_of(const struct model *model, const struct model_job *first)
{
    const struct job_group rules = rules_of(first);
    uint32_t executing = count_jobs(model, first->group, true);
    if (!model_claimable(first)) return GROUP_BLOCK_HOLDER;
    if (rules.ordered && executing > 0) return GROUP_BLOCK_LIMIT;
    return rules.limit != 0 && executing >= rules.limit ? GROUP_BLOCK_LIMIT : GROUP_BLOCK_NONE;
}

/* Like due_ms(), but ignores a throttle. */
static uint64_t rules_due_ms(const struct model *model, const struct model_group *group)
{
    const struct model_job *first = first_job(model, group);
    if (first == NULL) {
        return count_jobs(model, group, true) > 0 ? UINT64_MAX : (group->full_us + 999) / 1000;
    }
    if (block_of(model, first) != GROUP_BLOCK_NONE) return UINT64_MAX;
    const struct job_group rules = rules_of(first);
    if (rules.rate_count == 0) return 0;
    uint64_t ahead_us = (rules.rate_count - 1) * step_us(&rules);
    return group->full_us <= ahead_us ? 0 : (group->full_us - ahead_us + 999) / 1000;
}

/* Returns when the group's first job may start, or when the group disappears if it has no jobs. */
static uint64_t due_ms(const struct model *model, const struct model_group *group)
{
    uint64_t due = rules_due_ms(model, group);
    return due > group->throttled_until_ms ? due : group->throttled_until_ms;
}

void model_group_settle(struct model *model, struct model_group *group)
{
    const struct model_job *first = first_job(model, group);
    bool is_due = due_ms(model, group) <= model->lease_ms;
    if (first == NULL || !is_due) {
        group->turn = 0;
        group->removed = is_due;
        return;
    }
    uint32_t executing = count_jobs(model, group, true);
    if (group->turn == 0 || group->priority != first->view.priority ||
        group->executing != executing) {
        group->turn = ++model->order;
    }
    group->priority = first->view.priority;
    group->executing = executing;
    model_wake(model, group->queue);
}

static struct model_group *find_or_add(struct model *model, const struct model_job *job)
{
    struct slice queue = model_slice(job->view.queue);
    struct slice key = rules_of(job).key;
    struct model_group **link = &model->groups;
    while (*link != NULL) {
        struct model_group *group = *link;
        if (group->removed) {
            *link = group->next;
        } else if (slice_equal(group->queue, queue) && slice_equal(group->key, key)) {
            return group;
        } else {
            link = &group->next;
        }
    }
    *link = model_alloc(model, sizeof **link);
    (*link)->queue = queue;
    (*link)->key = key;
    return *link;
}

bool model_group_is_ordered(const struct model_job *job)
{
    return job->group != NULL && rules_of(job).ordered;
}

bool model_group_is_held(const struct model *model, const struct model_job *job, struct slice queue)
{
    for (unsigned i = 0; i < model->job_count; i++) {
        const struct model_job *other = model->jobs[i];
        if (other->holds && slice_equal(other->group->queue, queue) &&
            slice_equal(other->group->key, job->group->key)) {
            return true;
        }
    }
    return false;
}

void model_group_moved(struct model *model, struct model_job *job)
{
    struct model_group *before = job->group;
    const struct job_group rules = rules_of(job);
    bool starts = job->view.state == KTH_JOB_EXECUTING;
    bool leaves = before != NULL && !slice_equal(before->queue, model_slice(job->view.queue));
    if (job->view.state >= KTH_JOB_COMPLETED) job->holds = false;
    job->goes_first = model->level >= 10 && job->view.state == KTH_JOB_RETRYABLE &&
                      !rules.ordered && job->crashes < 2 &&
                      (job->verb != VERB_SNOOZE || model_may_throttle(job));
    bool counts = starts || job->holds || model_claimable(job);
    if (before != NULL && (leaves || !counts)) {
        job->group = NULL;
        model_group_settle(model, before);
    }
    if (!counts) return;
    struct model_group *group = job->group = find_or_add(model, job);
    if (starts) {
        job->holds = rules.ordered;
        group->turn = 0;
    }
    if (starts && rules.rate_count != 0) {
        if (group->full_us < model->lease_ms * 1000) group->full_us = model->lease_ms * 1000;
        group->full_us += step_us(&rules);
    }
    model_group_settle(model, group);
}

struct model_group *model_group_due(const struct model *model, uint64_t *due_out)
{
    struct model_group *first = NULL;
    *due_out = UINT64_MAX;
    for (struct model_group *group = model->groups; group != NULL; group = group->next) {
        uint64_t due = group->removed || group->turn != 0 ? UINT64_MAX : due_ms(model, group);
        if (due >= *due_out) continue;
        first = group;
        *due_out = due;
    }
    return first;
}

bool model_has_groups(const struct model *model, struct slice queue, bool only_ready)
{
    for (const struct model_group *group = model->groups; group != NULL; group = group->next) {
        bool counts = only_ready ? group->turn != 0 : !group->removed;
        if (counts && slice_equal(group->queue, queue)) return true;
    }
    return false;
}

static bool goes_before(const struct model_group *a, const struct model_group *b,
                        bool shares_starts)
{
    if (a->priority != b->priority) return a->priority > b->priority;
    if (a->executing != b->executing && !shares_starts) return a->executing < b->executing;
    return a->turn < b->turn;
}

/* Returns the group that the jobs without a group form, given their first job. */
static struct model_group ungrouped_as_group(const struct model *model, const struct model_job *job)
{
    struct slice queue = model_slice(job->view.queue);
    struct model_group group = {.priority = job->view.priority, .turn = job->order};
    uint64_t claimed = model_queue_find(model, queue)->ungrouped_turn;
    if (claimed > group.turn) group.turn = claimed;
    for (unsigned i = 0; i < model->job_count; i++) {
        const struct model_job *other = model->jobs[i];
        group.executing += other->view.state == KTH_JOB_EXECUTING && other->group == NULL &&
                           slice_equal(model_slice(other->view.queue), queue);
    }
    return group;
}

struct model_job *model_group_pick(const struct model *model, struct slice queue,
                                   struct model_job *ungrouped)
{
    const struct model_queue *record = model_queue_find(model, queue);
    bool shares_starts =
        record != NULL && record->scarce_starts >= 8 && model_rate_is_scarce(model, record);
    const struct model_group *best = NULL;
    for (const struct model_group *group = model->groups; group != NULL; group = group->next) {
        if (group->turn == 0 || !slice_equal(group->queue, queue)) continue;
        if (best == NULL || goes_before(group, best, shares_starts)) best = group;
    }
    if (best == NULL) return ungrouped;
    if (ungrouped == NULL) return first_job(model, best);
    const struct model_group rival = ungrouped_as_group(model, ungrouped);
    return goes_before(&rival, best, shares_starts) ? ungrouped : first_job(model, best);
}

bool model_group_row(const struct model *model, const struct model_group *group,
                     struct group_row *row_out)
{
    const struct model_job *first = first_job(model, group);
    *row_out = (struct group_row){
        .key = group->key,
        .waiting = count_jobs(model, group, false),
        .executing = count_jobs(model, group, true),
    };
    if (first == NULL) return row_out->executing > 0;
    const struct job_group rules = rules_of(first);
    row_out->first = first->view.id;
    row_out->ordered = rules.ordered;
    row_out->limit = rules.limit;
    row_out->rate_count = rules.rate_count;
    row_out->rate_period_ms = rules.rate_period_ms;
    if (row_out->waiting == 0 || group->turn != 0) return true;
    row_out->block = (uint8_t)block_of(model, first);
    if (row_out->block != GROUP_BLOCK_NONE) return true;
    row_out->block = GROUP_BLOCK_RATE;
    uint64_t due = due_ms(model, group);
    row_out->ready_in_ms = due > model->lease_ms ? due - model->lease_ms : 0;
    return true;
}

/* --- Expiry --- */

uint64_t model_expires_at_ms(const struct model_job *job)
{
    struct job_expiry expiry;
    struct slice options = model_slice(job->view.options);
    if (!job_expiry_find(options, &expiry)) return UINT64_MAX;
    if (expiry.at_ms != 0) return expiry.at_ms;
    return model_call_ms(options, job->view.inserted_at_ms) + expiry.in_ms;
}

uint64_t model_expiry_ms(const struct model_job *job)
{
    uint8_t state = job->view.state;
    if (job->gone || state == KTH_JOB_EXECUTING || state >= KTH_JOB_COMPLETED) return UINT64_MAX;
    return model_expires_at_ms(job);
}

void model_expire(struct model *model, struct model_job *job)
{
    job->due = false;
    model_move(model, job, KTH_EVENT_EXPIRED, KTH_JOB_CANCELLED, 0);
}

void model_remove_option(struct model *model, struct model_job *job, enum job_option removed)
{
    if (job->view.options.size > 0) model_set_option(model, job, removed, slice_of(NULL, 0));
}
