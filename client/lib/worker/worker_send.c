/* worker_send.c - Sends claims for free slots, from the claim loop or from a handler's thread. */
#include "client/lib/worker/worker_internal.h"
#include "rpc/client/os.h"

#define EXTRA_WAIT_MS 500u /* The long-poll time while other claims are open. */

uint32_t worker_claimable_count(const struct kth_worker *worker)
{
    const struct worker_limits *end = &worker->end;
    uint32_t room = 2 * worker->concurrency - worker->open;
    uint32_t count = worker->concurrency - worker->busy;
    if (atomic_load(&worker->quiet) || worker->releases.count > 0) return 0;
    if (worker->hung >= worker->hung_max) return 0;
    if (os_now_ms() < worker->backoff.until_ms) return 0;
    if (count <= worker->withheld) return 0;
    count -= worker->withheld;
    if (count > room) count = room;
    /* While backing off, claim only one job to test whether the problem is gone. */
    if (count > 1 && worker->backoff.pause_ms > 0) count = 1;
    if (end->jobs_max != 0 && end->jobs_max - end->begun < count) {
        count = (uint32_t)(end->jobs_max - end->begun);
    }
    return count;
}

struct client_session *worker_session(const struct kth_worker *worker)
{
    return &worker->client->sessions[0];
}

uint32_t worker_claim_wait_ms(const struct kth_worker *worker, const struct open_claim *claim)
{
    /* A lease is counted from the start of its poll, so the poll must not use up a short lease. */
    uint32_t lease_ms = worker->lease_shortest_ms;
    bool is_short = lease_ms != 0 && lease_ms < 2 * WORKER_WAIT_MS;
    uint32_t wait_ms = claim->is_extra || is_short ? EXTRA_WAIT_MS : WORKER_WAIT_MS;
    uint64_t idle_ms = worker->end.idle_ms;
    return idle_ms != 0 && idle_ms < wait_ms ? (uint32_t)idle_ms : wait_ms;
}

void worker_send_claim(struct kth_worker *worker, const struct open_claim *claim)
{
    struct worker_claimer *claimer = &worker->claimer;
    struct client_claim *request = &claimer->requests[claim - claimer->open.of];
    struct call *call = &claimer->calls[claim - claimer->open.of];
    uint32_t wait_ms = worker_claim_wait_ms(worker, claim);
    request->command = claimer->command;
    request->command.claim_no = claim->number;
    request->command.count_max = claim->count;
    request->wait_until_ms = os_now_ms() + wait_ms;
    client_claim_init_call(request, call);
    call->deadline_ms = client_deadline_ms(worker->client, wait_ms);
    claimer->in_flight++;
    shared_engine_submit(&worker->client->engine, &claimer->waiter, call);
}

void worker_claim_more(struct kth_worker *worker)
{
    struct open_claims *open = &worker->claimer.open;
    if (!worker->claimer.may_send || worker_is_stopping(worker)) return;
    if (worker_session(worker)->may_have_orphans) return; /* See release_orphans(). */
    uint64_t now_ms = os_now_ms();
    /* Let the current round end if a keepalive is due, because the next round sends it. */
    if (!client_session_is_fresh(worker_session(worker), worker->client->session_ttl_ms, now_ms)) {
        return;
    }
    for (uint32_t count = worker_claimable_count(worker); count > open->reserved;) {
        const struct open_claim *claim = open_claims_begin(open, count - open->reserved, now_ms);
        if (claim == NULL) return;
        worker_send_claim(worker, claim);
    }
}
