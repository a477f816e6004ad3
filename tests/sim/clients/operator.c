/* operator.c - A client that reads (current and stale), cancels and lists jobs, and enqueues
 * conflicting jobs under known ids. It abandons some requests, so their outcome stays unknown. */
#include "tests/sim/sim.h"

static void read_job(struct actor *actor, const struct book_job *job, bool stale)
{
    struct query_job query = {.id = job->id};
    actor->request.stale = stale;
    command_encode_query_job(actor_command(actor), &query);
    actor_ask(actor, QUERY_JOB, 0);
}

static void cancel(struct actor *actor, const struct book_job *job)
{
    struct command_cancel cancel = {.id = job->id};
    if (prng_percent(&actor->prng, 50)) cancel.flags = CANCEL_REQUEST;
    command_encode_cancel(actor_command(actor), &cancel);
    actor_ask(actor, COMMAND_CANCEL, 0);
}

static void conflict(struct actor *actor, const struct book_job *job)
{
    struct job_spec spec;
    book_spec(job, &spec);
    spec.priority++;
    command_encode_enqueue(actor_command(actor), &spec, 1);
    actor_ask(actor, COMMAND_ENQUEUE, 0);
}

/* One queue, schedule or batch, or a page of them. */
static void look(struct actor *actor)
{
    static const uint16_t types[] = {QUERY_QUEUE,     QUERY_DEAD,  QUERY_SCHEDULE,
                                     QUERY_SCHEDULES, QUERY_BATCH, QUERY_BATCHES};
    struct prng *prng = &actor->prng;
    const struct book *book = &actor->sim->book;
    uint16_t type = types[prng_below(prng, sizeof types / sizeof *types)];
    struct buffer *to = actor_command(actor);
    struct query_page page = {.limit = (uint32_t)prng_between(prng, 1, 10)};
    unsigned queue = (unsigned)prng_below(prng, actor->sim->plan.queues);
    struct command_queue_name name = {.queue = book_queue_name(queue)};
    struct query_dead dead = {.filter.queue = name.queue, .limit = page.limit};
    uint64_t batch = prng_between(prng, 1, BOOK_BATCHES_MAX - 1);
    struct query_batch one = {.id = book->batches[batch].id, .wait_ms = page.limit * 10};
    unsigned schedule = (unsigned)prng_below(prng, BOOK_SCHEDULES_MAX);
    if (type == QUERY_BATCH && batch >= book->batch_count) type = QUERY_BATCHES;
    switch (type) {
    case QUERY_QUEUE: command_encode_queue_name(to, type, &name); break;
    case QUERY_DEAD: command_encode_query_dead(to, &dead); break;
    case QUERY_SCHEDULE:
        command_encode_schedule_name(to, type, book_schedule_name(schedule));
        break;
    case QUERY_BATCH: command_encode_query_batch(to, &one); break;
    default: command_encode_query_page(to, type, &page); break;
    }
    actor_ask(actor, type, 0);
}

static void list(struct actor *actor)
{
    struct prng *prng = &actor->prng;
    struct query_page page = {.limit = (uint32_t)prng_between(prng, 1, 10)};
    struct query_jobs jobs = {
        .queue = book_queue_name((unsigned)prng_below(prng, actor->sim->plan.queues)),
        .limit = 10,
    };
    jobs.state = (uint8_t)prng_between(prng, KTH_JOB_SCHEDULED, KTH_JOB_DISCARDED);
    struct buffer *to = actor_command(actor);
    uint16_t type = QUERY_STATS;
    switch (prng_below(prng, 4)) {
    case 0:
        type = QUERY_JOBS;
        command_encode_query_jobs(to, &jobs);
        break;
    case 1:
        type = QUERY_QUEUES;
        command_encode_query_page(to, type, &page);
        break;
    case 2:
        type = QUERY_WORKERS;
        command_encode_query_page(to, type, &page);
        break;
    default: command_encode_query_plain(to, type); break;
    }
    actor_ask(actor, type, 0);
}

static void next(struct actor *actor)
{
    struct prng *prng = &actor->prng;
    struct book_job *job = book_any_job(&actor->sim->book, prng);
    bool theirs = job->queue == BOOK_QUEUE_CLERKS;
    uint64_t dice = prng_below(prng, 100);
    actor->request.stale = false;
    actor->request.tries_max = prng_percent(prng, 30) ? 1 : 0;
    if (dice < 50) {
        read_job(actor, job, false);
    } else if (dice < 65) {
        read_job(actor, job, true);
    } else if (dice < 75 && !actor->sim->peace && !theirs) {
        cancel(actor, job);
    } else if (dice < 80 && job->acked && !actor->sim->peace && !theirs &&
               actor->sim->plan.replica.fsm.retention_ms > 1000000) {
        conflict(actor, job);
    } else if (dice < 95) {
        list(actor);
    } else {
        look(actor);
    }
}

static void answered(struct actor *actor, const struct result_header *header)
{
    (void)header;
    actor_pause(actor, actor->sim->plan.think_ms_max);
}

static void given_up(struct actor *actor)
{
    actor_pause(actor, actor->sim->plan.think_ms_max);
}

void operator_start(struct actor *actor)
{
    actor->next = next;
    actor->answered = answered;
    actor->given_up = given_up;
    actor_pause(actor, 500);
}
