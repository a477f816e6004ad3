/* event_reader.c - A client that follows the event stream by cursor, and sometimes waits for one
 * job to finish. */
#include "tests/sim/sim.h"

static void wait_for_job(struct actor *actor)
{
    struct prng *prng = &actor->prng;
    struct query_wait query = {.id = book_any_job(&actor->sim->book, prng)->id};
    query.wait_ms = (uint32_t)prng_below(prng, 3000);
    command_encode_query_wait(actor_command(actor), &query);
    actor_ask(actor, QUERY_WAIT, query.wait_ms);
}

static void next(struct actor *actor)
{
    struct prng *prng = &actor->prng;
    if (prng_percent(prng, 30)) {
        wait_for_job(actor);
        return;
    }
    struct query_events query = {.cursor = actor->cursor};
    query.limit = (uint32_t)prng_between(prng, 1, 100);
    query.wait_ms = (uint32_t)prng_below(prng, 2000);
    if (prng_percent(prng, 20)) query.state = KTH_JOB_COMPLETED;
    if (prng_percent(prng, 10)) query.job = book_any_job(&actor->sim->book, prng)->id;
    command_encode_query_events(actor_command(actor), &query);
    actor_ask(actor, QUERY_EVENTS, query.wait_ms);
}

static void answered(struct actor *actor, const struct result_header *header)
{
    struct events_result page;
    struct reader body;
    reader_init(&body, header->body);
    if (header->type == QUERY_EVENTS && header->status == KTH_OK &&
        events_result_next(&body, &page)) {
        actor->cursor = page.cursor;
    }
    actor_pause(actor, actor->sim->plan.think_ms_max);
}

static void given_up(struct actor *actor)
{
    actor_pause(actor, actor->sim->plan.think_ms_max); /* not reached: it never gives up */
}

void follower_start(struct actor *actor)
{
    actor->next = next;
    actor->answered = answered;
    actor->given_up = given_up;
    actor_pause(actor, 500);
}
