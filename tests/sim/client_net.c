#include "tests/sim/client_net.h"

#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/command.h"
#include "tests/sim/sim.h"
#include "tests/support/decoded.h"

#define RETRY_MS_MAX 60u

struct attempt { /* one try */
    struct attempt *next;
    struct sim *sim;
    struct request *request; /* NULL: its client waits no more */
    struct proposal proposal;
    size_t call;
    uint64_t node;
    uint64_t life;
    bool held; /* the node has it, since then */
    uint64_t held_ms;
    enum kth_status status;
    struct slice result;
};

void port_init(struct port *port, struct sim *sim, uint64_t seed)
{
    *port = (struct port){.sim = sim, .delay_ms_max = 2};
    prng_init(&port->prng, seed);
}

void port_release(struct port *port)
{
    while (port->attempts != NULL) {
        struct attempt *next = port->attempts->next;
        free(port->attempts);
        port->attempts = next;
    }
}

/* ---- Where to ask ---- */

static uint64_t node_choose(struct port *port, uint32_t client)
{
    struct sim *sim = port->sim;
    if (port->leader[client] == 0) {
        port->leader[client] = cluster_leader(sim->cluster);
        if (port->leader[client] == 0 || prng_percent(&port->prng, 20)) {
            port->leader[client] = 1 + prng_below(&port->prng, sim->plan.node_count);
        }
    }
    return port->leader[client];
}

/* What the node that refused knows about the leader. */
static void follow_hint(struct port *port, const struct attempt *attempt)
{
    struct sim *sim = port->sim;
    uint32_t client = attempt->request->client;
    port->leader[client] = 0;
    if (!cluster_is_up(sim->cluster, attempt->node) || prng_percent(&port->prng, 30)) return;
    struct replica_status status;
    replica_status(cluster_replica(sim->cluster, attempt->node), &status);
    if (status.leader_id != attempt->node) port->leader[client] = status.leader_id;
}

/* ---- Tries ---- */

static uint64_t delay(struct port *port)
{
    return 1 + prng_below(&port->prng, port->delay_ms_max + 1);
}

static bool is_lost(struct port *port, uint64_t node)
{
    if ((port->unreachable >> node & 1) != 0) return true;
    return prng_percent(&port->prng, port->loss_percent);
}

static void try_once(void *context);

static void end(struct request *request, enum kth_status status, struct slice result)
{
    request->own.attempt = NULL;
    request->own.busy = false;
    request->done(request, status, result);
}

static void again(struct request *request)
{
    struct sim *sim = request->own.sim;
    request->own.attempt = NULL;
    if (request->tries_max != 0 && request->own.tries >= request->tries_max) {
        end(request, KTH_ERR_UNKNOWN, slice_of(NULL, 0));
        return;
    }
    uint64_t pause = 1 + prng_below(&sim->port.prng, RETRY_MS_MAX);
    cluster_at(sim->cluster, sim_now_ms(sim) + pause, try_once, request);
}

/* What a client sees, in a line of the trace. */
static void call_say(struct sim *sim, const struct call *call)
{
    static const char *const outcomes[] = {"open", "answered", "refused", "unknown"};
    struct result_header header = {.status = call->status};
    if (call->outcome == CALL_ANSWERED) (void)result_decode(call->answer, &header);
    cluster_say(sim->cluster, "c%u asked n%llu at %llu: %s%s: %s %s", call->client,
                (unsigned long long)call->node, (unsigned long long)call->begin_ms,
                command_info(call->type)->name, command_is_query(call->type) ? "?" : "",
                outcomes[call->outcome], kth_status_name(header.status));
    if (call->outcome == CALL_ANSWERED && header.status == KTH_OK) {
        sim->history.done[call->type % HISTORY_TYPES]++;
    }
}

static void call_end(struct attempt *attempt, enum call_outcome outcome)
{
    struct sim *sim = attempt->sim;
    struct call *call = history_call(&sim->history, attempt->call);
    call->end_ms = sim_now_ms(sim);
    call->end_order = ++sim->history.order_last;
    call->outcome = outcome;
    call->status = attempt->status;
    call->answer = attempt->result;
    if (outcome == CALL_ANSWERED) sim->history.answers++;
    cluster_mix(sim->cluster, (uint64_t)outcome << 32 | attempt->call);
    call_say(sim, call);
    checks_call(sim, call);
}

/* Refusals of which the node says that nothing was and will be applied. */
static bool is_certain(enum kth_status status)
{
    return status == KTH_ERR_NOT_LEADER || status == KTH_ERR_UNAVAILABLE ||
           status == KTH_ERR_SHUTDOWN || status == KTH_ERR_NOSPACE ||
           status == KTH_ERR_OVERLOADED || status == KTH_ERR_REFUSED;
}

static void on_reply(void *context)
{
    struct attempt *attempt = context;
    struct request *request = attempt->request;
    if (request == NULL || attempt->sim->split.on) return; /* too late, or of one of two clusters */
    attempt->request = NULL;
    if (attempt->status == KTH_OK) {
        call_end(attempt, CALL_ANSWERED);
        end(request, KTH_OK, attempt->result);
        return;
    }
    attempt->request = request;
    follow_hint(&attempt->sim->port, attempt);
    attempt->request = NULL;
    bool is_level_held = attempt->status == KTH_ERR_VERSION && request->type == COMMAND_LEVEL;
    call_end(attempt, is_certain(attempt->status) || is_level_held ? CALL_REFUSED : CALL_UNKNOWN);
    if (attempt->status == KTH_ERR_REFUSED || is_level_held) {
        end(request, KTH_ERR_REFUSED, slice_of(NULL, 0));
        return;
    }
    again(request);
}

static void reply(struct attempt *attempt, enum kth_status status, struct slice result)
{
    struct sim *sim = attempt->sim;
    struct port *port = &sim->port;
    attempt->status = status;
    attempt->result = history_keep(&sim->history, result);
    if (is_lost(port, attempt->node)) return;
    cluster_at(sim->cluster, sim_now_ms(sim) + delay(port), on_reply, attempt);
}

static void on_done(struct proposal *proposal, enum kth_status status, struct slice result)
{
    struct attempt *attempt = proposal->context;
    KTH_ASSERT(attempt->held);
    attempt->held = false;
    reply(attempt, status, result);
}

/* Returns false, without a reply, if the query must wait for the disk. */
static bool ask_stale(struct attempt *attempt, struct replica *replica, struct slice bytes)
{
    struct buffer result;
    buffer_init(&result, KTH_RESULT_BYTES_MAX);
    bool is_complete = replica_query_stale(replica, bytes, NULL, &result);
    KTH_ASSERT(!result.failed);
    if (is_complete) reply(attempt, KTH_OK, buffer_slice(&result));
    buffer_release(&result);
    return is_complete;
}

static void on_arrival(void *context);

/* What waited for a process that was stopped has ended with it if it was killed. */
static void on_resume(void *context)
{
    const struct attempt *attempt = context;
    if (cluster_life(attempt->sim->cluster, attempt->node) == attempt->life) on_arrival(context);
}

static void on_arrival(void *context)
{
    struct attempt *attempt = context;
    struct sim *sim = attempt->sim;
    struct cluster *cluster = sim->cluster;
    if (!cluster_is_up(cluster, attempt->node)) {
        reply(attempt, KTH_ERR_UNAVAILABLE, slice_of(NULL, 0)); /* nobody listens there */
        return;
    }
    attempt->life = cluster_life(cluster, attempt->node);
    if (cluster_paused_until(cluster, attempt->node) > sim_now_ms(sim)) {
        cluster_at(cluster, cluster_paused_until(cluster, attempt->node), on_resume, attempt);
        return;
    }
    struct call *call = history_call(&sim->history, attempt->call);
    struct replica *replica = cluster_replica(cluster, attempt->node);
    enum kth_status status = call->guest == 0 ? KTH_OK : door_admit(sim, call);
    if (status != KTH_OK) {
        reply(attempt, status, slice_of(NULL, 0));
        return;
    }
    if (call->stale && ask_stale(attempt, replica, call->request)) return;
    attempt->proposal = (struct proposal){.done = on_done, .context = attempt};
    attempt->held = true;
    attempt->held_ms = sim_now_ms(sim);
    if (call->stale) {
        status = replica_query_stale_later(replica, decoded(call->request), &attempt->proposal);
    } else if (command_is_query(call->type)) {
        status = replica_query(replica, decoded(call->request), &attempt->proposal);
    } else {
        status = replica_submit(replica, decoded(call->request), &attempt->proposal);
    }
    if (status != KTH_OK) {
        attempt->held = false;
        reply(attempt, status, slice_of(NULL, 0));
    }
    cluster_touch(cluster, attempt->node);
}

/* The client has waited long enough. It may close the connection, or the node may never notice. */
static void on_timeout(void *context)
{
    struct attempt *attempt = context;
    struct request *request = attempt->request;
    struct sim *sim = attempt->sim;
    if (request == NULL) return;
    attempt->request = NULL;
    attempt->status = KTH_ERR_TIMEOUT;
    attempt->result = slice_of(NULL, 0);
    call_end(attempt, CALL_UNKNOWN);
    bool lives = cluster_is_up(sim->cluster, attempt->node) &&
                 cluster_life(sim->cluster, attempt->node) == attempt->life;
    bool paused = cluster_paused_until(sim->cluster, attempt->node) > sim_now_ms(sim);
    if (attempt->held && lives && !paused && prng_percent(&sim->port.prng, 50)) {
        attempt->held = false;
        replica_cancel(cluster_replica(sim->cluster, attempt->node), &attempt->proposal);
        cluster_touch(sim->cluster, attempt->node);
    }
    /* It may as well ask the same one again, which may be a leader that was replaced and does not know. */
    if (prng_percent(&sim->port.prng, 50)) sim->port.leader[request->client] = 0;
    again(request);
}

static void try_once(void *context)
{
    struct request *request = context;
    struct sim *sim = request->own.sim;
    struct port *port = &sim->port;
    struct attempt *attempt = calloc(1, sizeof(*attempt));
    KTH_ASSERT(attempt != NULL);
    attempt->next = port->attempts;
    port->attempts = attempt;
    attempt->sim = sim;
    attempt->request = request;
    attempt->node = request->stale ? 1 + prng_below(&port->prng, sim->plan.node_count)
                                   : node_choose(port, request->client);
    request->own.attempt = attempt;
    request->own.tries++;
    struct call call = {
        .client = request->client,
        .type = request->type,
        .stale = request->stale,
        .guest = request->guest,
        .node = attempt->node,
        .begin_ms = sim_now_ms(sim),
        .begin_index = sim->history.known_index,
        .request = request->bytes,
    };
    attempt->call = history_begin(&sim->history, &call);
    uint64_t now = sim_now_ms(sim);
    if (!is_lost(port, attempt->node)) {
        cluster_at(sim->cluster, now + delay(port), on_arrival, attempt);
    }
    uint64_t patience = sim->plan.timeout_ms + request->wait_ms;
    cluster_at(sim->cluster, now + patience, on_timeout, attempt);
}

void port_ask(struct port *port, struct request *request)
{
    KTH_ASSERT(!request->own.busy);
    KTH_ASSERT(request->client < PORT_CLIENTS_MAX);
    request->own.sim = port->sim;
    request->own.busy = true;
    request->own.tries = 0;
    request->bytes = history_keep(&port->sim->history, request->bytes);
    try_once(request);
}

void port_hang_up(struct port *port, uint32_t client, uint64_t node)
{
    struct sim *sim = port->sim;
    for (struct attempt *attempt = port->attempts; attempt != NULL; attempt = attempt->next) {
        if (!attempt->held || attempt->node != node) continue;
        if (attempt->life != cluster_life(sim->cluster, node)) continue;
        if (history_call(&sim->history, attempt->call)->client != client) continue;
        attempt->held = false;
        replica_cancel(cluster_replica(sim->cluster, node), &attempt->proposal);
        reply(attempt, KTH_ERR_UNKNOWN, slice_of(NULL, 0));
    }
}

uint32_t port_held(const struct port *port)
{
    uint32_t held = 0;
    for (const struct attempt *attempt = port->attempts; attempt != NULL; attempt = attempt->next) {
        if (!attempt->held || !cluster_is_up(port->sim->cluster, attempt->node)) continue;
        if (cluster_life(port->sim->cluster, attempt->node) == attempt->life) held++;
    }
    return held;
}

bool port_is_held(const struct port *port, const struct request *request, uint64_t node,
                  uint64_t *since_out)
{
    const struct attempt *attempt = request->own.attempt;
    if (attempt == NULL || !attempt->held || attempt->node != node) return false;
    if (cluster_life(port->sim->cluster, node) != attempt->life) return false;
    *since_out = attempt->held_ms;
    return true;
}
