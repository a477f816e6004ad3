/* admin.c - A client that changes queue settings, schedules and users, purges queues, and
 * retries, changes or deletes jobs singly and in bulk. After the faults end it repeatedly
 * restores the settings, because an earlier request without a response may still take effect. */
#include "tests/model/model_parts.h"
#include "tests/sim/sim.h"

/* Each draw is a statement of its own, here and below: the order within one is the compiler's. */
static struct slice any_queue(struct actor *actor)
{
    return book_queue_name((unsigned)prng_below(&actor->prng, actor->sim->plan.queues));
}

/* One that has no jobs can be deleted. */
static struct slice any_queue_or_spare(struct actor *actor)
{
    return prng_percent(&actor->prng, 30) ? book_queue_name(BOOK_QUEUE_SPARE) : any_queue(actor);
}

/* ---- Queues ---- */

static bool can_merge(const struct actor *actor)
{
    return feature_at(fsm_level(actor->sim->witness.whole), FEATURE_MERGED_CHANGES);
}

static void ask_set(struct actor *actor, const struct command_queue_set *set)
{
    if ((set->mask & KTH_QUEUE_COMPLETED) != 0 && can_merge(actor)) {
        const struct command_queue_attributes merge = {.queue = set->queue,
                                                       .mask = set->mask,
                                                       .settings = set->settings,
                                                       .attributes.revision = QUEUE_REVISION_ANY,
                                                       .kept = QUEUE_FIELD_BIT(completed_count)};
        command_encode_queue_attributes(actor_command(actor), &merge);
        actor_ask(actor, COMMAND_QUEUE_ATTRIBUTES, 0);
        return;
    }
    command_encode_queue_set(actor_command(actor), set);
    actor_ask(actor, COMMAND_QUEUE_SET, 0);
}

static void queue_set(struct actor *actor)
{
    struct prng *prng = &actor->prng;
    struct command_queue_set set = {.queue = any_queue_or_spare(actor)};
    struct kth_queue_settings *to = &set.settings;
    switch (prng_below(prng, 8)) {
    case 0:
    case 1:
    case 2: /* it opens sooner than it closes */
        set.mask = KTH_QUEUE_PAUSED | KTH_QUEUE_EXECUTING_MAX | KTH_QUEUE_RATE;
        break;
    case 3:
        set.mask = KTH_QUEUE_PAUSED;
        to->paused = 1;
        break;
    case 4:
        set.mask = KTH_QUEUE_EXECUTING_MAX;
        to->executing_max = (uint32_t)prng_between(prng, 1, 8);
        break;
    case 5:
        set.mask = KTH_QUEUE_RATE;
        to->rate_count = (uint32_t)prng_between(prng, 1, 50);
        to->rate_period_ms = prng_between(prng, 100, 2000);
        break;
    case 6:
        set.mask = KTH_QUEUE_BACKOFF | KTH_QUEUE_JITTER;
        to->backoff = (uint8_t)prng_below(prng, 3);
        to->backoff_base_ms = prng_between(prng, 1, 1000);
        to->backoff_cap_ms = prng_between(prng, 1000, 5000);
        to->jitter_percent = (uint8_t)prng_below(prng, 101);
        break;
    default:
        set.mask = KTH_QUEUE_COMPLETED | KTH_QUEUE_DISCARDED;
        to->completed_ms = prng_between(prng, 1000, 20000);
        to->discarded_count = (uint32_t)prng_between(prng, 1, 50);
        break;
    }
    ask_set(actor, &set);
}

static bool has_attributes(const struct actor *actor)
{
    return feature_at(fsm_level(actor->sim->witness.whole), FEATURE_QUEUE_ATTRIBUTES);
}

/* Workers serve the target too, so dead letters still finish. */
static void dead_letter_rule(struct actor *actor)
{
    struct command_queue_attributes set = {.queue = any_queue(actor),
                                           .parts = ATTRIBUTES_DEAD_LETTER | ATTRIBUTES_DATA,
                                           .attributes.revision = QUEUE_REVISION_ANY};
    const struct slice target = any_queue(actor);
    if (!slice_equal(target, set.queue)) {
        set.attributes.dead_letter_queue = target;
        set.attributes.dead_letter_after = (uint16_t)prng_between(&actor->prng, 1, 2);
    }
    set.attributes.data = slice_text(set.attributes.dead_letter_after == 1 ? "{\"retention_s\":1}"
                                                                           : "{\"retention_s\":9}");
    command_encode_queue_attributes(actor_command(actor), &set);
    actor_ask(actor, COMMAND_QUEUE_ATTRIBUTES, 0);
}

static void queue_purge(struct actor *actor)
{
    struct prng *prng = &actor->prng;
    struct command_queue_purge purge = {.queue = any_queue(actor)};
    purge.state = (uint8_t)prng_between(prng, KTH_JOB_SCHEDULED, KTH_JOB_DISCARDED);
    purge.limit = (uint32_t)prng_between(prng, 1, 20);
    purge.closes_queue =
        feature_at(fsm_level(actor->sim->witness.whole), FEATURE_CLOSED_QUEUES) && purge.limit > 15;
    purge.may_be_executing = has_attributes(actor);
    command_encode_queue_purge(actor_command(actor), &purge);
    actor_ask(actor, COMMAND_QUEUE_PURGE, 0);
}

static void queue_delete(struct actor *actor)
{
    struct command_queue_name name = {.queue = any_queue_or_spare(actor)};
    command_encode_queue_name(actor_command(actor), COMMAND_QUEUE_DELETE, &name);
    actor_ask(actor, COMMAND_QUEUE_DELETE, 0);
}

/* ---- Jobs ---- */

static void dead(struct actor *actor)
{
    struct prng *prng = &actor->prng;
    struct command_dead dead = {.filter.queue = any_queue(actor)};
    dead.action = prng_percent(prng, 70) ? DEAD_RETRY : DEAD_DELETE;
    dead.keep_attempts = prng_percent(prng, 30);
    dead.limit = (uint32_t)prng_between(prng, 1, 20);
    if (prng_percent(prng, 30)) dead.filter.error = slice_text("lease");
    command_encode_dead(actor_command(actor), &dead);
    actor_ask(actor, COMMAND_DEAD, 0);
}

static void change(struct actor *actor, const struct book_job *job)
{
    struct prng *prng = &actor->prng;
    struct command_change change = {.id = job->id, .queue = any_queue(actor)};
    change.mask = (uint8_t)prng_between(prng, 1, CHANGE_ALL);
    change.priority = (uint16_t)prng_below(prng, actor->sim->plan.priorities);
    if (prng_percent(prng, 50)) {
        change.schedule_at_ms = fsm_wall_ms(actor->sim->witness.whole) + prng_below(prng, 4000);
    }
    change.resets_attempts = has_attributes(actor) && prng_percent(prng, 30);
    command_encode_change(actor_command(actor), &change);
    actor_ask(actor, COMMAND_CHANGE, 0);
}

/* A new job like one that was made up before. */
static void rerun(struct actor *actor, const struct book_job *of)
{
    struct book_job *job = book_job_new(&actor->sim->book);
    if (job == NULL) {
        actor_pause(actor, 100);
        return;
    }
    job->queue = of->queue;
    job->priority = of->priority;
    job->max_attempts = of->max_attempts;
    job->lease_ms = of->lease_ms;
    job->args_begin = of->args_begin;
    job->args_size = of->args_size;
    struct command_rerun rerun = {.of = of->id, .id = job->id};
    command_encode_rerun(actor_command(actor), &rerun);
    actor_ask(actor, COMMAND_RERUN, 0);
}

/* Returns the failed job that has stopped the latest stopped job, or NULL. */
static const struct book_job *latest_cause(struct sim *sim)
{
    const struct model *model = sim->witness.model;
    for (unsigned i = model->job_count; i > 0; i--) {
        const struct model_link *link = &model->jobs[i - 1]->link;
        if (!link->resumes || link->job == NULL || link->job->link.resumes) continue;
        return book_job_find(&sim->book, &link->job->view.id);
    }
    return NULL;
}

static void retry(struct actor *actor, const struct book_job *job)
{
    bool has_strict = feature_at(fsm_level(actor->sim->witness.whole), FEATURE_RETRY_WAITS);
    const struct command_retry retry = {.id = job->id,
                                        .flags = (uint8_t)prng_below(&actor->prng, 2),
                                        .is_strict = has_strict && job->number % 2 == 0};
    command_encode_retry(actor_command(actor), &retry);
    actor_ask(actor, COMMAND_RETRY, 0);
}

static void one_job(struct actor *actor)
{
    struct prng *prng = &actor->prng;
    const struct book_job *job = book_any_job(&actor->sim->book, prng);
    uint64_t dice = prng_below(prng, 4);
    if (job->queue == BOOK_QUEUE_CLERKS) {
        actor_pause(actor, 10); /* not ours */
    } else if (dice == 0) {
        retry(actor, job);
    } else if (dice == 1) {
        struct command_delete delete = {.id = job->id};
        command_encode_delete(actor_command(actor), &delete);
        actor_ask(actor, COMMAND_DELETE, 0);
    } else if (dice == 2 && job->key == 0) { /* who holds a key is told from enqueues alone */
        rerun(actor, job);
    } else {
        change(actor, job);
    }
}

static void several_jobs(struct actor *actor)
{
    struct buffer list;
    uint64_t listed = 0; /* The checkers expect at most one action on a job in each command. */
    buffer_init(&list, KTH_COMMAND_BYTES_MAX);
    for (unsigned i = 0; i < 6; i++) {
        const struct book_job *job = book_any_job(&actor->sim->book, &actor->prng);
        const struct command_change move = {
            .id = job->id, .mask = CHANGE_QUEUE, .queue = any_queue(actor)};
        if (job->queue == BOOK_QUEUE_CLERKS || (listed >> job->number % 64 & 1) != 0) continue;
        listed |= UINT64_C(1) << job->number % 64;
        if (i % 3 == 0) command_encode_cancel(&list, &(struct command_cancel){.id = job->id});
        if (i % 3 == 1) command_encode_retry(&list, &(struct command_retry){.id = job->id});
        if (i % 3 == 2) command_encode_change(&list, &move);
    }
    if (list.size == 0) {
        actor_pause(actor, 10);
        return;
    }
    command_encode_actions(actor_command(actor),
                           &(struct command_actions){.commands = buffer_slice(&list)});
    buffer_release(&list);
    actor_ask(actor, COMMAND_ACTIONS, 0);
}

/* ---- Schedules ---- */

static void schedule_name(struct actor *actor, uint16_t type, unsigned schedule)
{
    command_encode_schedule_name(actor_command(actor), type, book_schedule_name(schedule));
    actor_ask(actor, type, 0);
}

static void schedule_set(struct actor *actor, unsigned schedule)
{
    static const char *const crons[] = {"1700", "4000", "11000", "90000"}; /* see calendar.c */
    struct prng *prng = &actor->prng;
    struct book_job job = {.number = 0};
    struct job_spec spec;
    struct buffer bytes;
    book_schedule_job(schedule, &job);
    book_spec(&job, &spec);
    buffer_init(&bytes, KTH_COMMAND_BYTES_MAX);
    schedule_job_encode(&bytes, &spec);
    struct command_schedule_set set = {
        .name = book_schedule_name(schedule),
        .cron = slice_text(crons[prng_below(prng, 4)]),
        .job = buffer_slice(&bytes),
    };
    set.missed = (uint8_t)prng_below(prng, 3);
    set.overlap = (uint8_t)prng_below(prng, 2);
    if (set.overlap == SCHEDULE_OVERLAP_SKIP && can_merge(actor)) {
        const struct schedule_row *old = witness_schedule(&actor->sim->witness, set.name);
        set.revision = old == NULL ? SCHEDULE_REVISION_ABSENT : old->revision;
    }
    command_encode_schedule_set(actor_command(actor), &set);
    actor_ask(actor, COMMAND_SCHEDULE_SET, 0);
    buffer_release(&bytes);
}

static void schedule_run(struct actor *actor, unsigned schedule)
{
    struct book_job *job = book_job_new(&actor->sim->book);
    if (job == NULL) {
        actor_pause(actor, 100);
        return;
    }
    book_schedule_job(schedule, job);
    struct command_schedule_run run = {.id = job->id, .name = book_schedule_name(schedule)};
    command_encode_schedule_run(actor_command(actor), &run);
    actor_ask(actor, COMMAND_SCHEDULE_RUN, 0);
}

static void schedules(struct actor *actor)
{
    unsigned schedule = (unsigned)prng_below(&actor->prng, BOOK_SCHEDULES_MAX);
    if (witness_schedule(&actor->sim->witness, book_schedule_name(schedule)) == NULL) {
        schedule_set(actor, schedule);
        return;
    }
    switch (prng_below(&actor->prng, 6)) {
    case 0: schedule_name(actor, COMMAND_SCHEDULE_PAUSE, schedule); break;
    case 1:
    case 2: schedule_name(actor, COMMAND_SCHEDULE_RESUME, schedule); break;
    case 3: schedule_name(actor, COMMAND_SCHEDULE_DELETE, schedule); break;
    case 4: schedule_run(actor, schedule); break;
    default: schedule_set(actor, schedule); break;
    }
}

/* ---- Users ---- */

static void user_set(struct actor *actor, struct slice name)
{
    struct prng *prng = &actor->prng;
    struct user_right right = {.pattern = any_queue(actor)};
    struct command_user_set set = {.name = name, .right_count = 1};
    struct buffer rights;
    right.verbs = (uint8_t)prng_between(prng, 1, 15);
    buffer_init(&rights, KTH_COMMAND_BYTES_MAX);
    user_right_put(&rights, &right);
    set.what = USER_SET_RIGHTS;
    set.rights = buffer_slice(&rights);
    if (!slice_equal(name, slice_text(USER_ANONYMOUS))) {
        set.what |= USER_ADD_TOKEN;
        memset(set.hash, (int)prng_between(prng, 1, 12), sizeof set.hash); /* some are revoked */
        set.expires_ms = fsm_wall_ms(actor->sim->witness.whole) + prng_below(prng, 4000);
    }
    command_encode_user_set(actor_command(actor), &set);
    actor_ask(actor, COMMAND_USER_SET, 0);
    buffer_release(&rights);
}

static void users(struct actor *actor)
{
    static const char *const names[] = {"ci", "mailer", USER_ANONYMOUS};
    if (fsm_level(actor->sim->witness.whole) < 2) { /* no node takes the command before */
        actor_pause(actor, 10);
        return;
    }
    uint64_t which = prng_below(&actor->prng, 3);
    if (which == 2 || prng_percent(&actor->prng, 70)) {
        user_set(actor, slice_text(names[which]));
        return;
    }
    const struct command_user_delete delete = {.name = slice_text(names[which])};
    command_encode_user_delete(actor_command(actor), &delete);
    actor_ask(actor, COMMAND_USER_DELETE, 0);
}

/* ---- The rest ---- */

static void batch_delete(struct actor *actor)
{
    const struct book *book = &actor->sim->book;
    uint64_t batch = prng_below(&actor->prng, book->batch_count);
    if (batch == 0) {
        actor_pause(actor, 10); /* nobody's */
        return;
    }
    command_encode_batch_id(actor_command(actor), COMMAND_BATCH_DELETE, &book->batches[batch].id);
    actor_ask(actor, COMMAND_BATCH_DELETE, 0);
}

static void level(struct actor *actor)
{
    struct command_level level = {.level = upgrade_level_wanted(actor->sim)};
    /* I25 finds a command's sender by its bytes, which must differ from the leader's own raise. */
    if (actor->request.guest != 0) level.level = 2;
    command_encode_level(actor_command(actor), &level);
    actor_ask(actor, COMMAND_LEVEL, 0);
}

/* ---- Turns ---- */

/* A job that waits until one that has failed is tried again, which nobody will do now; NULL: there is none. */
static const struct book_job *waits_for_ever(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->book.job_count; i++) {
        const struct book_job *job = &sim->book.jobs[i];
        if (job->view.state != KTH_JOB_SCHEDULED || job->after_failed != JOB_AFTER_WAIT) continue;
        /* A job that named a duplicate was stored with the id of that key's holder. */
        const struct model_job *stored = model_job_find(sim->witness.model, &job->id);
        struct job_after after;
        if (!job_after_find(model_slice(stored->view.options), &after)) continue;
        for (uint32_t j = 0; j < after.count; j++) {
            const struct kth_id id = job_after_at(&after, j);
            uint8_t state = book_job_find(&sim->book, &id)->view.state;
            if (state == KTH_JOB_CANCELLED || state == KTH_JOB_DISCARDED) return job;
        }
    }
    return NULL;
}

static void put_back(struct actor *actor)
{
    const struct witness *witness = &actor->sim->witness;
    for (unsigned i = 0; i < BOOK_SCHEDULES_MAX; i++) {
        if (witness_schedule(witness, book_schedule_name(i)) == NULL) continue;
        if (sim_now_ms(actor->sim) < actor->sim->peace_ms + actor->sim->plan.schedules_ms) continue;
        schedule_name(actor, COMMAND_SCHEDULE_DELETE, i);
        return;
    }
    for (unsigned i = 0; i < BOOK_QUEUES_MAX; i++) {
        if (!witness_is_held(witness, book_queue_name(i))) continue;
        struct command_queue_set set = {
            .queue = book_queue_name(i),
            .mask = KTH_QUEUE_PAUSED | KTH_QUEUE_EXECUTING_MAX | KTH_QUEUE_RATE,
        };
        ask_set(actor, &set);
        return;
    }
    const struct book_job *stuck = waits_for_ever(actor->sim);
    if (stuck != NULL) {
        struct command_cancel cancel = {.id = stuck->id};
        command_encode_cancel(actor_command(actor), &cancel);
        actor_ask(actor, COMMAND_CANCEL, 0);
        return;
    }
    actor->idle = true;
    actor_pause(actor, 200);
}

static void next(struct actor *actor)
{
    struct prng *prng = &actor->prng;
    actor->request.tries_max = prng_percent(prng, 30) ? 1 : 0;
    if (actor->sim->peace) {
        put_back(actor);
        return;
    }
    uint64_t dice = prng_below(prng, 100);
    bool can_rise = fsm_level(actor->sim->witness.whole) < upgrade_level_wanted(actor->sim);
    const struct book_job *cause = dice % 4 == 0 ? latest_cause(actor->sim) : NULL;
    if (can_rise && prng_percent(prng, 15)) {
        level(actor);
    } else if (cause != NULL) {
        retry(actor, cause);
    } else if (dice < 12 && has_attributes(actor)) {
        dead_letter_rule(actor);
    } else if (dice < 41) {
        queue_set(actor);
    } else if (dice < 45) {
        users(actor);
    } else if (dice < 50) {
        queue_purge(actor);
    } else if (dice < 52) {
        queue_delete(actor);
    } else if (dice < 60) {
        dead(actor);
    } else if (dice < 66 &&
               feature_at(fsm_level(actor->sim->witness.whole), FEATURE_ACTION_LISTS)) {
        several_jobs(actor);
    } else if (dice < 85) {
        one_job(actor);
    } else if (dice < 97) {
        schedules(actor);
    } else if (dice < 99) {
        batch_delete(actor);
    } else {
        level(actor);
    }
}

static void answered(struct actor *actor, const struct result_header *header)
{
    (void)header;
    actor_pause(actor, actor->sim->peace ? 20 : actor->sim->plan.manage_ms_max);
}

static void given_up(struct actor *actor)
{
    actor_pause(actor, 100);
}

void manager_start(struct actor *actor)
{
    actor->next = next;
    actor->answered = answered;
    actor->given_up = given_up;
    actor_pause(actor, 2000);
}
