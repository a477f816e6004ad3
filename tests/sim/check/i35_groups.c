/* i35_groups.c - I35: no claim breaks the limit, the order, the rate or the throttle of a group,
 * passes over a ready group twice for the same rival, or returns a job that has expired.
 *
 * The checker judges the jobs in each claim's result by its own records. It takes only the jobs'
 * states and keys from the model. I21 checks that a waiting claim gets the job of a ready group. */
#include "raft_fsm/command/job_rules.h"
#include "tests/sim/sim.h"

/* What the checker knows about one key in one queue. Key 0 stands for the jobs without a group. */
struct group {
    uint32_t executing;
    uint32_t holder;        /* The ordered job that has started and not ended, or 0. */
    uint64_t ordered_stamp; /* The lowest order stamp of a claimable job that has not expired. */
    uint64_t next_start_us; /* When the next job would start if starts were evenly spaced. */
    uint64_t first_stamp;   /* The order stamp of the first claimable job, or 0 for none. */
    uint16_t first_priority;
    bool first_is_retry;    /* That job passes the group's other jobs. */
    uint64_t waiting_stamp; /* The first job for which `rivals` counts. */
    uint32_t rivals;        /* Bit i is set if group i has started a job before that job. */
};

struct groups {
    struct group of[BOOK_QUEUES_MAX + 1][BOOK_GROUP_COUNT];
};

static bool has_expired(const struct model_job *job, uint64_t wall_ms)
{
    struct slice options = slice_of(job->view.options.data, job->view.options.size);
    uint64_t expiry_ms = job_expires_at_ms(options, job->view.inserted_at_ms);
    /* A message's queue can override the expiry, which I26 checks. */
    return expiry_ms != 0 && expiry_ms <= wall_ms && !model_is_message(job);
}

/* Returns the group of @job, which is claimable or executing. */
static uint8_t key_of(const struct model_job *job)
{
    uint8_t key = job == NULL || job->group == NULL ? BOOK_GROUP_NONE : BOOK_GROUP_COUNT - 1;
    while (key != BOOK_GROUP_NONE && !slice_equal(book_group_rules(key).key, job->group->key)) {
        key--;
    }
    return key;
}

static void count_job(struct group *group, const struct model_job *job, uint64_t wall_ms)
{
    if (job->view.state == KTH_JOB_EXECUTING) group->executing++;
    if (!model_claimable(job) || has_expired(job, wall_ms)) return;
    if (job->order < group->ordered_stamp) group->ordered_stamp = job->order;
    /* A throttled group does not compete until a tick has given it a turn. */
    if (job->group->throttled_until_ms != 0 && job->group->turn == 0) return;
    bool is_ahead = job->goes_first != group->first_is_retry ? job->goes_first
                                                             : job->order < group->first_stamp;
    if (group->first_stamp == 0 || job->view.priority > group->first_priority ||
        (job->view.priority == group->first_priority && is_ahead)) {
        group->first_stamp = job->order;
        group->first_priority = job->view.priority;
        group->first_is_retry = job->goes_first;
    }
}

/* Forgets a holder that has ended or left @queue, and the rivals of a group that has changed. */
static void forget_old(const struct sim *sim, struct group *group, unsigned queue)
{
    const struct job_view *holder = &sim->book.jobs[group->holder].view;
    if (holder->state == 0 || job_state_is_end(holder->state) || holder->queue != queue) {
        group->holder = 0;
    }
    if (group->first_stamp != group->waiting_stamp || group->executing > 0) group->rivals = 0;
    group->waiting_stamp = group->first_stamp;
}

/* Brings the records up to date with the state before the command in @fact. */
static void recount(struct sim *sim, struct groups *groups, const struct fact *fact)
{
    const struct model *model = sim->witness.model;
    for (unsigned i = 0; i < BOOK_QUEUES_MAX * BOOK_GROUP_COUNT; i++) {
        struct group *group = &groups->of[i / BOOK_GROUP_COUNT][i % BOOK_GROUP_COUNT];
        group->executing = 0;
        group->first_stamp = 0;
        group->ordered_stamp = UINT64_MAX;
    }
    for (unsigned i = 0; i < model->job_count; i++) {
        const struct model_job *job = model->jobs[i];
        if (job->group == NULL) continue;
        count_job(&groups->of[book_queue_find(job->group->queue)][key_of(job)], job, fact->wall_ms);
    }
    for (unsigned i = 0; i < BOOK_QUEUES_MAX * BOOK_GROUP_COUNT; i++) {
        unsigned queue = i / BOOK_GROUP_COUNT;
        forget_old(sim, &groups->of[queue][i % BOOK_GROUP_COUNT], queue);
    }
}

/* Returns true if @job, which is the job @number, may start as an ordered job of @group. */
static bool is_in_order(const struct sim *sim, const struct group *group,
                        const struct model_job *job, uint32_t number)
{
    if (group->holder == number) return true;
    if (group->holder == 0 && job->holds) return true; /* It has started in another queue. */
    const struct model_job *holder =
        model_job_find(sim->witness.model, &sim->book.jobs[group->holder].id);
    /* The claim itself cancels a holder that has expired. */
    bool is_held = holder != NULL && !(model_claimable(holder) &&
                                       has_expired(holder, fsm_wall_ms(sim->witness.whole)));
    return !is_held && job->order <= group->ordered_stamp;
}

static bool is_within_rate(struct group *group, const struct job_group *rules, uint64_t lease_ms)
{
    uint64_t period_us = rules->rate_period_ms * 1000ull;
    if (group->next_start_us < lease_ms * 1000) group->next_start_us = lease_ms * 1000;
    group->next_start_us += period_us / rules->rate_count;
    return group->next_start_us <= lease_ms * 1000 + period_us;
}

/* Counts a start of group @key against the other groups without rules in @queue. Returns false if
 * one of them has waited for a job of that group before. */
static bool is_fair(struct group *queue, uint8_t key, uint16_t priority)
{
    for (uint8_t other = BOOK_GROUP_FAIR; other <= BOOK_GROUP_ALSO_FAIR; other++) {
        struct group *waiting = &queue[other];
        if (other == key || waiting->first_stamp == 0 || waiting->executing > 0) continue;
        if (waiting->first_priority != priority) continue;
        if ((waiting->rivals >> key & 1) != 0) return false;
        waiting->rivals |= 1u << key;
    }
    return true;
}

/* Records the start of a job. Returns the promise that the start breaks, or NULL. */
static const char *start(struct sim *sim, struct groups *groups, const struct fact *fact,
                         const struct claimed_job *claimed)
{
    const struct book_job *known = book_job_find(&sim->book, &claimed->id);
    const struct model_job *job = model_job_find(sim->witness.model, &claimed->id);
    struct group *queue = groups->of[book_queue_find(claimed->queue)];
    uint8_t key = key_of(job);
    if (!is_fair(queue, key, claimed->priority)) return "while another group has waited too long";
    if (known == NULL || job == NULL) return NULL; /* The claim has created a callback job. */
    if (has_expired(job, fact->wall_ms)) return "although it has expired";
    if (key == BOOK_GROUP_NONE) return NULL;
    if (fact->lease_ms < job->group->throttled_until_ms) return "while its group is throttled";
    const struct job_group rules = book_group_rules(key);
    struct group *group = &queue[key];
    if (++group->executing > rules.limit && rules.limit != 0) return "above its group's limit";
    if (rules.ordered && !is_in_order(sim, group, job, known->number)) return "out of order";
    if (rules.ordered) group->holder = known->number;
    if (rules.rate_count != 0 && !is_within_rate(group, &rules, fact->lease_ms)) {
        return "above its group's rate";
    }
    return NULL;
}

static void fact_seen(struct sim *sim, void *self, const struct fact *fact)
{
    struct reader body;
    struct claimed_job claimed;
    if (sim->plan.group_percent == 0) return;
    recount(sim, self, fact);
    if (fact->result.type != COMMAND_CLAIM || fact->result.status != KTH_OK) return;
    reader_init(&body, fact->result.body);
    for (uint16_t left = read_u16(&body); left > 0 && claimed_job_next(&body, &claimed); left--) {
        if (claimed.token <= sim->witness.model->token) continue; /* The claim is a repeat. */
        const char *broken = start(sim, self, fact, &claimed);
        if (broken == NULL) continue;
        sim_fail(sim, "I35", "entry %llu: a job starts %s", (unsigned long long)fact->index,
                 broken);
    }
}

const struct checker check_i35_groups = {
    .name = "I35", .bytes = sizeof(struct groups), .fact = fact_seen};
