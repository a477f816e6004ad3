/* linear_client.c - Clients ("clerks") that share a private queue and use only operations that
 * do not depend on time, so that their history can be checked for linearizability
 * (check/i16_linear.c). No other client touches their jobs until the faults end. Ordinary
 * workers then finish the remaining jobs. */
#include "tests/sim/sim.h"

#define RECENT 6u /* they are at a few jobs at a time, and in each other's way */

enum step { STEP_OPEN, STEP_CLAIM, STEP_FINISH, STEP_OTHER, STEP_END };

static void session_open(struct actor *actor)
{
    actor->session = book_session_new(&actor->sim->book);
    struct command_session_open open = {
        .session = actor->session,
        .name = slice_text("clerk"),
        .host = slice_text("host"),
        .ttl_ms = KTH_SESSION_TTL_MS_MAX,
    };
    actor->step = STEP_OPEN;
    actor->request.tries_max = 0;
    command_encode_session_open(actor_command(actor), &open);
    actor_ask(actor, COMMAND_SESSION_OPEN, 0);
}

static void session_end(struct actor *actor)
{
    struct command_session_end end = {.session = actor->session};
    actor->step = STEP_END;
    actor->request.tries_max = 0;
    command_encode_session_end(actor_command(actor), &end);
    actor_ask(actor, COMMAND_SESSION_END, 0);
}

static void enqueue(struct actor *actor)
{
    struct workload *workload = &actor->sim->workload;
    struct book_job *job = NULL;
    if (workload->clerk_count < CLERK_JOBS_MAX) job = book_job_new(&actor->sim->book);
    if (job == NULL) {
        actor_pause(actor, 50);
        return;
    }
    struct job_spec spec;
    workload->clerk_jobs[workload->clerk_count++] = job->number;
    job->queue = BOOK_QUEUE_CLERKS;
    job->priority = (uint16_t)prng_below(&actor->prng, 3);
    job->max_attempts = (uint16_t)prng_between(&actor->prng, 1, 4);
    job->lease_ms = KTH_LEASE_MS_MAX;
    book_spec(job, &spec);
    command_encode_enqueue(actor_command(actor), &spec, 1);
    actor_ask(actor, COMMAND_ENQUEUE, 0);
}

static void claim(struct actor *actor)
{
    struct command_claim claim = {
        .session = actor->session,
        .claim_no = actor->claim_no,
        .count_max = 1,
        .queue_count = 1,
        .queues = {book_queue_name(BOOK_QUEUE_CLERKS)},
    };
    actor->step = STEP_CLAIM;
    command_encode_claim(actor_command(actor), &claim);
    actor_ask(actor, COMMAND_CLAIM, 0);
}

static void finish(struct actor *actor)
{
    const struct worker_job *job = &actor->jobs[0];
    uint64_t dice = prng_below(&actor->prng, 4);
    actor->step = STEP_FINISH;
    if (dice < 2) {
        struct finish_item item = {.id = job->id, .token = job->token};
        command_encode_complete(actor_command(actor), &item, 1);
        actor_ask(actor, COMMAND_COMPLETE, 0);
    } else if (dice == 2) {
        struct command_fail fail = {.id = job->id, .token = job->token, .flags = FAIL_RETRY_IN};
        command_encode_fail(actor_command(actor), &fail);
        actor_ask(actor, COMMAND_FAIL, 0);
    } else {
        struct command_release release = {.id = job->id, .token = job->token};
        command_encode_release(actor_command(actor), &release);
        actor_ask(actor, COMMAND_RELEASE, 0);
    }
}

static void pause(struct actor *actor, bool paused)
{
    struct command_queue_set set = {
        .queue = book_queue_name(BOOK_QUEUE_CLERKS),
        .mask = KTH_QUEUE_PAUSED,
        .settings = {.paused = paused},
    };
    command_encode_queue_set(actor_command(actor), &set);
    actor_ask(actor, COMMAND_QUEUE_SET, 0);
}

static void about_a_job(struct actor *actor, uint64_t dice)
{
    const struct workload *workload = &actor->sim->workload;
    uint32_t back = workload->clerk_count < RECENT ? workload->clerk_count : RECENT;
    uint32_t place = workload->clerk_count - 1 - (uint32_t)prng_below(&actor->prng, back);
    const struct kth_id *id = &actor->sim->book.jobs[workload->clerk_jobs[place]].id;
    if (dice < 30) {
        struct query_job query = {.id = *id};
        command_encode_query_job(actor_command(actor), &query);
        actor_ask(actor, QUERY_JOB, 0);
    } else if (dice < 35) {
        struct command_cancel cancel = {.id = *id};
        command_encode_cancel(actor_command(actor), &cancel);
        actor_ask(actor, COMMAND_CANCEL, 0);
    } else {
        struct command_retry retry = {.id = *id};
        command_encode_retry(actor_command(actor), &retry);
        actor_ask(actor, COMMAND_RETRY, 0);
    }
}

static void next(struct actor *actor)
{
    struct prng *prng = &actor->prng;
    if (kth_id_is_zero(&actor->session)) {
        actor->idle = actor->sim->peace;
        if (!actor->idle) session_open(actor);
        return;
    }
    if (actor->sim->peace) {
        session_end(actor);
        return;
    }
    uint64_t dice = prng_below(prng, 100);
    actor->step = STEP_OTHER;
    actor->request.tries_max = prng_percent(prng, 20) ? 1 : 0;
    if (dice < 40 && actor->sim->workload.clerk_count > 0) {
        about_a_job(actor, dice);
    } else if (dice < 43) {
        pause(actor, true);
    } else if (dice < 50) {
        pause(actor, false);
    } else if (dice < 65) {
        enqueue(actor);
    } else if (actor->held > 0) {
        finish(actor);
    } else {
        if (prng_percent(prng, 95)) actor->claim_no++;
        claim(actor);
    }
}

static void answered(struct actor *actor, const struct result_header *header)
{
    struct reader body;
    struct claimed_job job;
    if (actor->step == STEP_END) {
        actor->session = (struct kth_id){{0}};
        actor->idle = true;
        return;
    }
    if (actor->step == STEP_FINISH) actor->held = 0;
    reader_init(&body, header->body);
    if (actor->step == STEP_CLAIM && header->status == KTH_OK && read_u16(&body) == 1 &&
        claimed_job_next(&body, &job)) {
        actor->held = 1;
        actor->jobs[0] = (struct worker_job){.id = job.id, .token = job.token};
    }
    actor_pause(actor, 30);
}

static void given_up(struct actor *actor)
{
    actor_pause(actor, 30);
}

void clerk_start(struct actor *actor)
{
    actor->next = next;
    actor->answered = answered;
    actor->given_up = given_up;
    actor->claim_no = 1;
    actor_pause(actor, 500);
}
