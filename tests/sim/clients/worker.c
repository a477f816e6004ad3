/* worker.c - A client that claims jobs and completes, fails, snoozes or releases them. While
 * faults are active it also crashes, outlives its leases, repeats requests and sends wrong lease
 * tokens. */
#include "tests/sim/sim.h"

enum step { STEP_OPEN, STEP_TASKS, STEP_CLAIM, STEP_BEAT, STEP_FINISH, STEP_ECHO, STEP_END };

static bool trouble(struct actor *actor, unsigned percent)
{
    struct sim *sim = actor->sim;
    if (sim->peace || !sim->plan.allowed[SIM_WORKERS]) return false;
    return prng_percent(&actor->prng, percent);
}

/* Not every job goes well, in peace either. */
static bool goes_wrong(struct actor *actor)
{
    const struct plan *plan = &actor->sim->plan;
    return plan->allowed[SIM_WORKERS] && prng_percent(&actor->prng, plan->trouble_percent);
}

static void session_open(struct actor *actor)
{
    struct sim *sim = actor->sim;
    actor->session = book_session_new(&sim->book);
    actor->step = STEP_OPEN;
    actor->claim_no = 0;
    actor->held = 0;
    struct command_session_open open = {
        .session = actor->session,
        .name = slice_text("worker"),
        .host = slice_text("host"),
        .pid = actor->request.client,
        .ttl_ms =
            (uint32_t)prng_between(&actor->prng, KTH_SESSION_TTL_MS_MIN, sim->plan.ttl_ms_max),
    };
    command_encode_session_open(actor_command(actor), &open);
    actor_ask(actor, COMMAND_SESSION_OPEN, 0);
}

static void claim(struct actor *actor)
{
    struct sim *sim = actor->sim;
    struct prng *prng = &actor->prng;
    actor->step = STEP_CLAIM;
    if (actor->claim_no == 0 || !trouble(actor, 5)) actor->claim_no++; /* or once more */
    struct command_claim claim = {
        .session = actor->session,
        .claim_no = actor->claim_no,
        .count_max = (uint32_t)prng_between(prng, 1, sim->plan.claim_max),
    };
    if (prng_percent(prng, 60)) claim.wait_ms = (uint32_t)prng_below(prng, 2000);
    bool may_prefetch = !sim->peace && feature_at(fsm_level(sim->witness.whole), FEATURE_PREFETCH);
    if (may_prefetch && actor->claim_no % 4 == 0) {
        claim.prefetch = (uint16_t)((claim.count_max + 1) / 2);
        claim.count_max -= claim.prefetch;
        if (claim.count_max == 0) claim.wait_ms = 0;
    }
    if (prng_percent(prng, 20)) {
        claim.lease_ms = (uint32_t)prng_between(prng, KTH_LEASE_MS_MIN, sim->plan.lease_ms_max);
    }
    uint32_t first = (uint32_t)prng_below(prng, sim->plan.queues);
    /* A restricted user's claim is rejected if any one of its queues is forbidden. */
    uint32_t queues_max = actor->request.guest != 0 ? 1 : sim->plan.queues;
    claim.queue_count = (uint16_t)prng_between(prng, 1, queues_max);
    for (uint32_t i = 0; i < claim.queue_count; i++) {
        claim.queues[i] = book_queue_name((first + i) % sim->plan.queues);
        if (sim->plan.weighted) claim.weights[i] = (uint16_t)(first + i); /* 0 among them */
    }
    if (sim->peace) claim.queues[claim.queue_count++] = book_queue_name(BOOK_QUEUE_CLERKS);
    command_encode_claim(actor_command(actor), &claim);
    actor_ask(actor, COMMAND_CLAIM, claim.wait_ms);
}

/* Returns true before every fourth claim, so that every task soon has a worker. */
static bool declares_next(const struct actor *actor)
{
    return actor->sim->plan.declares_tasks && actor->step != STEP_TASKS &&
           actor->claim_no % 4 == 0 &&
           feature_at(fsm_level(actor->sim->witness.whole), FEATURE_TASK_LISTS);
}

static void declare(struct actor *actor)
{
    static const char *const lists[] = {"\4work", "\5other", "\5other\4work", ""};
    const struct slice names = slice_text(lists[prng_below(&actor->prng, 4)]);
    actor->step = STEP_TASKS;
    command_encode_session_tasks(actor_command(actor),
                                 &(struct command_session_tasks){actor->session, names});
    actor_ask(actor, COMMAND_SESSION_TASKS, 0);
}

/* ---- What becomes of the first job in hand ---- */

static void drop_first(struct actor *actor)
{
    for (unsigned i = 1; i < actor->held; i++) {
        actor->jobs[i - 1] = actor->jobs[i];
    }
    actor->held--;
}

static void fail(struct actor *actor, const struct worker_job *job)
{
    struct prng *prng = &actor->prng;
    struct command_fail fail = {.id = job->id, .token = job->token, .reason = slice_text("tried")};
    uint64_t dice = prng_below(prng, 100);
    if (job->cancel_requested && dice < 60) {
        fail.flags = FAIL_CONFIRM_CANCEL;
    } else if (dice < 10) {
        fail.flags = FAIL_PERMANENT;
    } else if (dice < 90 || actor->sim->peace) {
        fail.flags = FAIL_RETRY_IN;
        fail.retry_in_ms = prng_percent(prng, 30) ? 0 : prng_between(prng, 1, 2000);
    }
    command_encode_fail(actor_command(actor), &fail);
    actor_ask(actor, COMMAND_FAIL, 0);
}

/* Sends a completion, which at feature level 4 may be one that accepts an outdated lease token. */
static void ask_complete(struct actor *actor, const struct finish_item *items, uint16_t count)
{
    bool may_be_late = feature_at(fsm_level(actor->sim->witness.whole), FEATURE_QUEUE_ATTRIBUTES);
    if (may_be_late && prng_percent(&actor->prng, 50)) {
        command_encode_complete_late(actor_command(actor), items, count);
    } else {
        command_encode_complete(actor_command(actor), items, count);
    }
    actor_ask(actor, COMMAND_COMPLETE, 0);
}

static void complete(struct actor *actor)
{
    struct finish_item items[WORKER_CLAIM_MAX];
    uint16_t count = 1;
    if (prng_percent(&actor->prng, 30)) count = (uint16_t)actor->held;
    for (uint16_t i = 0; i < count; i++) {
        items[i] = (struct finish_item){
            .id = actor->jobs[i].id, .token = actor->jobs[i].token, .result = slice_text("done")};
    }
    for (uint16_t i = 1; i < count; i++) {
        drop_first(actor); /* the first one goes with the answer */
    }
    ask_complete(actor, items, count);
}

static void put_off(struct actor *actor, const struct worker_job *job, bool back)
{
    if (back) {
        struct command_release release = {.id = job->id, .token = job->token};
        command_encode_release(actor_command(actor), &release);
        actor_ask(actor, COMMAND_RELEASE, 0);
        return;
    }
    struct command_snooze snooze = {
        .id = job->id, .token = job->token, .delay_ms = prng_between(&actor->prng, 1, 2000)};
    if (feature_at(fsm_level(actor->sim->witness.whole), FEATURE_THROTTLES)) {
        uint64_t dice = snooze.delay_ms % 8;
        if (dice <= THROTTLE_QUEUE) snooze.throttle = (uint8_t)dice;
        if (dice % 2 == 0) snooze.reason = slice_text("HTTP 429");
    }
    command_encode_snooze(actor_command(actor), &snooze);
    actor_ask(actor, COMMAND_SNOOZE, 0);
}

static void finish(struct actor *actor)
{
    struct worker_job job = actor->jobs[0];
    actor->step = STEP_FINISH;
    actor->last_job = job.id;
    actor->last_token = job.token;
    if (trouble(actor, 3)) job.token += prng_percent(&actor->prng, 50) ? 1 : UINT64_MAX;
    if (job.cancel_requested || goes_wrong(actor)) {
        if (job.cancel_requested || prng_percent(&actor->prng, 60)) {
            fail(actor, &job);
        } else {
            put_off(actor, &job, prng_percent(&actor->prng, 50));
        }
        return;
    }
    complete(actor);
}

/* The one before once more: a repetition, or a token that went stale meanwhile. */
static void echo(struct actor *actor)
{
    struct finish_item item = {
        .id = actor->last_job, .token = actor->last_token, .result = slice_text("done")};
    actor->step = STEP_ECHO;
    ask_complete(actor, &item, 1);
}

static void progress(struct actor *actor)
{
    struct command_progress progress = {
        .id = actor->jobs[0].id,
        .token = actor->jobs[0].token,
        .percent = (uint8_t)prng_below(&actor->prng, 101),
    };
    command_encode_progress(actor_command(actor), &progress);
    actor_ask(actor, COMMAND_PROGRESS, 0);
}

/* Saves a checkpoint that names its lease token and its number, or loads one. Some saves repeat an
 * earlier number, as a delayed duplicate would. */
static void checkpoint(struct actor *actor)
{
    struct worker_job *job = &actor->jobs[0];
    uint8_t data[16];
    if (job->saves > 0 && prng_percent(&actor->prng, 40)) {
        command_encode_query_checkpoint(actor_command(actor), &(struct query_checkpoint){job->id});
        actor_ask(actor, QUERY_CHECKPOINT, 0);
        return;
    }
    bool repeats = job->saves > 1 && prng_percent(&actor->prng, 50);
    uint64_t number = repeats ? job->saves - 1 : ++job->saves;
    put_u64(data, job->token);
    put_u64(data + 8, number);
    const struct command_checkpoint save = {job->id, job->token, number,
                                            slice_of(data, sizeof data)};
    command_encode_checkpoint(actor_command(actor), &save);
    actor_ask(actor, COMMAND_CHECKPOINT, 0);
}

/* Few jobs use checkpoints, but those that do use several. */
static bool uses_checkpoint(struct actor *actor)
{
    struct sim *sim = actor->sim;
    if (actor->held == 0 || sim->peace) return false;
    return feature_at(fsm_level(sim->witness.whole), FEATURE_CHECKPOINTS) &&
           prng_percent(&actor->prng, actor->jobs[0].saves > 0 ? 75 : 3);
}

/* Work that came up while it worked on a member of a batch, which may be closed to others. */
static void add_to_batch(struct actor *actor, uint32_t batch)
{
    struct book *book = &actor->sim->book;
    struct batch_member_lease member_lease = {.member = actor->jobs[0].id,
                                              .token = actor->jobs[0].token};
    struct book_job *job = book_job_new(book);
    struct job_spec spec;
    if (job == NULL) {
        actor_pause(actor, 5);
        return;
    }
    book_schedule_job(BOOK_SCHEDULES_MAX, job);
    job->batch = batch;
    book_job_options(book, job);
    book_spec(job, &spec);
    command_encode_batch_add(actor_command(actor), &member_lease, &spec, 1);
    actor_ask(actor, COMMAND_BATCH_ADD, 0);
}

static void beat(struct actor *actor)
{
    const struct book_job *first = NULL;
    actor->step = STEP_BEAT;
    if (actor->held > 0) first = book_job_find(&actor->sim->book, &actor->jobs[0].id);
    if (first != NULL && first->batch != 0 && !actor->sim->peace &&
        prng_percent(&actor->prng, 50)) {
        add_to_batch(actor, first->batch);
        return;
    }
    if (actor->held > 0 && prng_percent(&actor->prng, 20)) {
        progress(actor);
        return;
    }
    if (actor->held > 0 && prng_percent(&actor->prng, 30)) {
        struct command_extend extend = {.id = actor->jobs[0].id, .token = actor->jobs[0].token};
        if (prng_percent(&actor->prng, 50)) extend.lease_ms = KTH_LEASE_MS_MIN;
        command_encode_extend(actor_command(actor), &extend);
        actor_ask(actor, COMMAND_EXTEND, 0);
        return;
    }
    struct command_heartbeat heartbeat = {.session = actor->session};
    command_encode_heartbeat(actor_command(actor), &heartbeat);
    actor_ask(actor, COMMAND_HEARTBEAT, 0);
}

static void session_end(struct actor *actor)
{
    struct command_session_end end = {.session = actor->session};
    actor->step = STEP_END;
    command_encode_session_end(actor_command(actor), &end);
    actor_ask(actor, COMMAND_SESSION_END, 0);
}

/* ---- Turns ---- */

/* Some die when peace begins, so that leases run out then. */
static bool leaves(struct actor *actor)
{
    if (!actor->sim->peace || actor->has_left || !actor->sim->plan.allowed[SIM_WORKERS]) {
        return false;
    }
    actor->has_left = true;
    return prng_percent(&actor->prng, 40);
}

static void next(struct actor *actor)
{
    if (kth_id_is_zero(&actor->session) || trouble(actor, 1) || leaves(actor)) {
        session_open(actor); /* it died; another one comes */
    } else if (trouble(actor, 1)) {
        session_end(actor);
    } else if (trouble(actor, 2)) { /* it stands still, and does not know */
        actor_pause(actor, actor->sim->plan.lease_ms_max * 2);
    } else if (actor->last_token != 0 && trouble(actor, 3)) {
        echo(actor);
    } else if (uses_checkpoint(actor)) {
        actor->step = STEP_BEAT;
        checkpoint(actor);
    } else if (prng_percent(&actor->prng, 10)) {
        beat(actor);
    } else if (actor->held > 0) {
        finish(actor);
    } else if (declares_next(actor)) {
        declare(actor);
    } else {
        claim(actor);
    }
}

static void claimed(struct actor *actor, struct slice bytes)
{
    struct reader body;
    struct claimed_job job;
    reader_init(&body, bytes);
    (void)read_u16(&body);
    actor->held = 0;
    while (actor->held < WORKER_CLAIM_MAX && claimed_job_next(&body, &job)) {
        actor->jobs[actor->held++] =
            (struct worker_job){.id = job.id, .token = job.token, .lease_ms = job.lease_ms};
    }
}

static void beaten(struct actor *actor, struct slice bytes)
{
    struct reader body;
    struct held_lease held;
    reader_init(&body, bytes);
    (void)read_u32(&body);
    while (held_lease_next(&body, &held)) {
        for (unsigned i = 0; i < actor->held; i++) {
            if (actor->jobs[i].token != held.token) continue;
            actor->jobs[i].cancel_requested = (held.flags & HELD_CANCEL_REQUESTED) != 0;
        }
    }
}

static void answered(struct actor *actor, const struct result_header *header)
{
    bool ok = header->status == KTH_OK;
    if (header->status == KTH_ERR_SESSION && actor->step != STEP_END) {
        session_open(actor);
        return;
    }
    switch (actor->step) {
    case STEP_CLAIM:
        if (ok) claimed(actor, header->body);
        break;
    case STEP_BEAT:
        if (ok && header->type == COMMAND_HEARTBEAT) beaten(actor, header->body);
        break;
    case STEP_FINISH: drop_first(actor); break;
    case STEP_END: actor->session = (struct kth_id){{0}}; break;
    default: break;
    }
    actor_pause(actor, actor->held > 0 ? actor->sim->plan.work_ms_max : 5);
}

static void given_up(struct actor *actor)
{
    actor_pause(actor, 100); /* a guest: it was refused */
}

void worker_start(struct actor *actor)
{
    actor->next = next;
    actor->answered = answered;
    actor->given_up = given_up;
    actor_pause(actor, 500);
}
