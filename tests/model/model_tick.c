/* model_tick.c - The model's ticks. Each step processes the earliest due item of its kind. */
#include "raft_fsm/base/assert.h"
#include "tests/model/model_links.h"

/* The executing job whose lease ended first, by (deadline, seq). */
static struct model_job *expired_lease(const struct model *model)
{
    struct model_job *first = NULL;
    for (unsigned i = 0; i < model->job_count; i++) {
        struct model_job *job = model->jobs[i];
        if (job->gone || job->view.state != KTH_JOB_EXECUTING) continue;
        if (job->deadline_ms > model->lease_ms) continue;
        if (first == NULL || job->deadline_ms < first->deadline_ms) first = job;
    }
    return first;
}

/* The session that ended first, by (deadline, number). */
static struct model_session *expired_session(const struct model *model)
{
    struct model_session *first = NULL;
    for (unsigned i = 0; i < model->session_count; i++) {
        struct model_session *session = &model->sessions[i];
        if (!session->open || session->deadline_ms > model->lease_ms) continue;
        if (first == NULL || session->deadline_ms < first->deadline_ms) first = session;
    }
    return first;
}

static bool waits(const struct model_job *job)
{
    if (job->gone || model_waits(job)) return false;
    return job->view.state == KTH_JOB_SCHEDULED ||
           (job->view.state == KTH_JOB_RETRYABLE && !job->due);
}

/* Returns when a tick must make @job claimable or expire it, or UINT64_MAX for never. */
static uint64_t job_due_ms(const struct model_job *job)
{
    uint64_t expiry_ms = model_expiry_ms(job);
    return waits(job) && job->view.available_at_ms < expiry_ms ? job->view.available_at_ms
                                                               : expiry_ms;
}

/* The job whose time came first, by (time, seq). */
static struct model_job *due_job(const struct model *model)
{
    struct model_job *first = NULL;
    for (unsigned i = 0; i < model->job_count; i++) {
        struct model_job *job = model->jobs[i];
        if (job_due_ms(job) > model->wall_ms) continue;
        if (first == NULL || job_due_ms(job) < job_due_ms(first)) first = job;
    }
    return first;
}

/* The queue whose finished job is to be removed first, by (time, number); NULL: none is due. */
static const struct model_queue *retention_due(const struct model *model)
{
    const struct model_queue *first = NULL;
    uint64_t first_due = UINT64_MAX;
    for (unsigned i = 0; i < model->queue_count; i++) {
        uint64_t due;
        if (model_keep_first(model, model->queues[i].name, &due) == NULL) continue;
        if (due > model->wall_ms || due >= first_due) continue;
        first = &model->queues[i];
        first_due = due;
    }
    return first;
}

static uint64_t forget_at(const struct model *model, const struct model_job *job)
{
    return job->gone_at_ms + model->options.dedup_window_ms;
}

static bool may_forget(const struct model *model, const struct model_job *job)
{
    uint64_t now_ms = job->gone_no != 0 ? model->lease_ms : model->wall_ms;
    return job->gone && forget_at(model, job) <= now_ms;
}

/* Removed jobs that have a place go first, by (time, seq), then the others as they were removed. */
static bool is_forgotten_before(const struct model_job *a, const struct model_job *b)
{
    if (a->gone_no != 0 || b->gone_no != 0) return a->gone_no < b->gone_no;
    return a->gone_at_ms < b->gone_at_ms;
}

static bool forget_one(struct model *model)
{
    unsigned first = model->job_count;
    for (unsigned i = 0; i < model->job_count; i++) {
        const struct model_job *job = model->jobs[i];
        if (!may_forget(model, job)) continue;
        if (first == model->job_count || is_forgotten_before(job, model->jobs[first])) {
            first = i;
        }
    }
    if (first == model->job_count) return false;
    model->job_count--;
    for (unsigned i = first; i < model->job_count; i++) {
        model->jobs[i] = model->jobs[i + 1];
    }
    return true;
}

/* The queue whose bucket has a claim again first, by (time, number); NULL: none is due. */
static struct model_queue *rate_due(const struct model *model)
{
    struct model_queue *first = NULL;
    for (unsigned i = 0; i < model->queue_count; i++) {
        struct model_queue *queue = &model->queues[i];
        if (queue->name.size == 0 || model_rate_due(queue) > model->lease_ms) continue;
        if (first == NULL || model_rate_due(queue) < model_rate_due(first)) first = queue;
    }
    return first;
}

/* Returns the job to evict next, for memory or for disk space, and sets *@due_out. */
static struct model_job *next_victim(const struct model *model, uint64_t *due_out)
{
    uint64_t disk_ms;
    struct model_job *for_disk = model_disk_victim(model, &disk_ms);
    struct model_job *for_memory = model_keep_crowded(model, due_out);
    if (*due_out <= disk_ms) return for_memory;
    *due_out = disk_ms;
    return for_disk;
}

static bool evict_one(struct model *model)
{
    uint64_t due;
    if (model->level >= 6) return model_eviction_step(model);
    struct model_job *job = next_victim(model, &due);
    if (job == NULL || due > model->wall_ms) return false;
    model_remove(model, job);
    return true;
}

static bool capacity_is_low(const struct model *model)
{
    if (model->level >= 6) return model_shortage_is_severe(model);
    return model_room_is_short(model) || model_disk_is_short(model);
}

/* Returns the oldest group of the first deleted queue that has groups, or NULL. */
static struct model_group *deleted_group(const struct model *model)
{
    for (unsigned i = 0; i < model->queue_count && model->level >= 5; i++) {
        struct slice name = model->queues[i].lapsed_name;
        if (name.size == 0 || model_queue_find(model, name) != NULL) continue;
        for (struct model_group *group = model->groups; group != NULL; group = group->next) {
            if (!group->removed && slice_equal(group->queue, name)) return group;
        }
    }
    return NULL;
}

/* A session ends as a whole, however many jobs it holds: half of one would be none. */
static uint32_t lose_session(struct model *model, struct model_session *session)
{
    uint32_t work = 1;
    struct model_job *job;
    if ((session->renewed || model->level >= 10) && model_leases(model, session->row.number) > 0) {
        session->expired = !session->renewed;
        session->deadline_ms = model->lease_ms + session->row.ttl_ms;
        return work;
    }
    while ((job = model_held_next(model, session->row.number, 0)) != NULL) {
        model_fail(model, job, KTH_EVENT_SESSION_LOST, slice_text("session lost"), NULL);
        work++;
    }
    session->open = false;
    return work;
}

static void move_due(struct model *model, struct model_job *job)
{
    if (model_has_expired(model, job)) {
        model_expire(model, job);
    } else if (model_expiry_ms(job) <= model->wall_ms) {
        model_remove_option(model, job, JOB_OPTION_EXPIRY);
    } else if (job->view.state == KTH_JOB_SCHEDULED) {
        struct model_job *first = model_first_delayed(model, job);
        if (first != NULL) job = first;
        job->view.available_at_ms = model->wall_ms;
        model_move(model, job, KTH_EVENT_DUE, KTH_JOB_AVAILABLE, 0);
    } else {
        model_retry_due(model, job);
    }
}

/* The next thing that is due; returns how many moves it was, 0: nothing is. Expired leases come
 * first, then sessions, schedules and retries, rate limits, and jobs to remove. */
static uint32_t tick_once(struct model *model)
{
    struct model_job *job = expired_lease(model);
    if (job != NULL && job->is_hidden) {
        model_make_visible(model, job);
        return 1;
    }
    if (job != NULL) {
        model_fail(model, job, KTH_EVENT_LEASE_EXPIRED, slice_text("lease expired"), NULL);
        return 1;
    }
    struct model_session *session = expired_session(model);
    if (session != NULL) return lose_session(model, session);
    if (model_chain_work(model, 1) > 0) return 1;
    job = due_job(model);
    if (job != NULL) {
        move_due(model, job);
        return 1;
    }
    uint64_t due;
    job = model_converted_first(model, &due);
    if (due <= model->wall_ms) {
        job->view.available_at_ms = model->wall_ms;
        model_move(model, job, KTH_EVENT_DUE, KTH_JOB_AVAILABLE, 0);
        return 1;
    }
    struct model_queue *queue = rate_due(model);
    if (queue != NULL) {
        queue->throttled_until_ms = 0;
        if (queue->settings.rate_count != 0) model_rate_fill(model, queue);
        model_opened(model, queue->name);
        return 1;
    }
    struct model_group *group = model_group_due(model, &due);
    if (due <= model->lease_ms) {
        model_group_settle(model, group);
        return 1;
    }
    job = model_oldest_message(model, &due);
    if (due <= model->wall_ms) {
        model_expire(model, job);
        return 1;
    }
    const struct model_queue *keeper = retention_due(model);
    if (keeper != NULL) {
        uint64_t unused;
        model_end_retention(model, model_keep_first(model, keeper->name, &unused));
        return 1;
    }
    return evict_one(model);
}

/* The last part of a tick. The members that a removed batch has pinned wait for the next tick. */
static bool clean_up_once(struct model *model)
{
    uint64_t due;
    struct model_batch *batch = model_batch_retired(model, &due);
    if (due <= model->wall_ms) {
        model_batch_expire(model, batch);
        return true;
    }
    if (forget_one(model)) return true;
    struct model_group *group = deleted_group(model);
    if (group != NULL) {
        group->removed = true;
        return true;
    }
    struct model_queue *queue = model_queue_idle(model, &due);
    if (due > model->wall_ms) return false;
    model_queue_lapse(model, queue);
    return true;
}

uint32_t model_tick(struct model *model)
{
    uint32_t work = 0;
    while (work < model->options.tick_work_max) {
        uint32_t more = tick_once(model);
        if (more == 0) break;
        work += more;
    }
    while (work < model->options.tick_work_max && clean_up_once(model)) {
        work++;
    }
    return work;
}

static void earlier(uint64_t *due, uint64_t at)
{
    if (at < *due) *due = at;
}

/* A tick for removals alone comes late: see fsm.h. */
static void removal(const struct model *model, uint64_t *due, uint64_t at)
{
    if (at != UINT64_MAX && at < *due && !capacity_is_low(model)) {
        at += FSM_REMOVALS_LATE_MS;
    }
    earlier(due, at);
}

uint64_t model_due_wall_ms(const struct model *model)
{
    uint64_t due;
    (void)model_converted_first(model, &due);
    for (unsigned i = 0; i < model->job_count; i++) {
        const struct model_job *job = model->jobs[i];
        earlier(&due, job_due_ms(job));
        if (job->gone && job->gone_no == 0) removal(model, &due, forget_at(model, job));
    }
    for (unsigned i = 0; i < model->queue_count; i++) {
        uint64_t at;
        if (model_keep_first(model, model->queues[i].name, &at) != NULL) removal(model, &due, at);
    }
    uint64_t retired;
    (void)model_oldest_message(model, &retired);
    earlier(&due, retired);
    if (model->level >= 6) {
        retired = model_eviction_due_ms(model);
    } else {
        (void)next_victim(model, &retired);
    }
    removal(model, &due, retired);
    (void)model_batch_retired(model, &retired);
    removal(model, &due, retired);
    (void)model_queue_idle(model, &retired);
    removal(model, &due, retired);
    if (model_chain_ready(model) || deleted_group(model) != NULL) due = 0;
    return due;
}

uint64_t model_next_deadline_ms(const struct model *model)
{
    uint64_t due = UINT64_MAX;
    for (unsigned i = 0; i < model->job_count; i++) {
        const struct model_job *job = model->jobs[i];
        if (!job->gone && job->view.state == KTH_JOB_EXECUTING) earlier(&due, job->deadline_ms);
    }
    for (unsigned i = 0; i < model->session_count; i++) {
        if (model->sessions[i].open) earlier(&due, model->sessions[i].deadline_ms);
    }
    return due;
}

uint64_t model_due_lease_ms(const struct model *model)
{
    uint64_t due;
    (void)model_group_due(model, &due);
    earlier(&due, model_next_deadline_ms(model));
    for (unsigned i = 0; i < model->job_count; i++) {
        const struct model_job *job = model->jobs[i];
        if (job->gone_no != 0) removal(model, &due, forget_at(model, job));
    }
    for (unsigned i = 0; i < model->queue_count; i++) {
        const struct model_queue *queue = &model->queues[i];
        if (queue->name.size > 0) earlier(&due, model_rate_due(queue));
    }
    return due;
}
