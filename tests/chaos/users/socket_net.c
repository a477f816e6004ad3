/* socket_net.c - Implements tests/sim/client_net.h over sockets. Each client has one connection
 * to the node that it believes is the leader. Every attempt is recorded in the history. */
#include <stdio.h>
#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "rpc/client/dial.h"
#include "tests/chaos/users/world.h"

#define RETRY_MS_MAX      200u
#define CONNECT_MS        1000u
#define DEADLINE_GRACE_MS 200u

struct attempt { /* a client's way to one node; there is one for each client, all its life */
    struct sim *sim;
    struct dial dial;
    uint64_t node;           /* that it is connected with, or was */
    struct request *request; /* The request in flight, or NULL. */
    bool sent;               /* `call` is open */
    size_t call;
    uint64_t request_id;
    uint64_t deadline_ms;
};

static struct attempt *attempt_of(struct port *port, uint32_t client)
{
    return &port->attempts[client];
}

void port_init(struct port *port, struct sim *sim, uint64_t seed)
{
    *port = (struct port){.sim = sim};
    prng_init(&port->prng, seed);
    port->attempts = calloc(PORT_CLIENTS_MAX, sizeof(*port->attempts));
    KTH_ASSERT(port->attempts != NULL);
    for (unsigned i = 0; i < PORT_CLIENTS_MAX; i++) {
        port->attempts[i].sim = sim;
        dial_init(&port->attempts[i].dial);
        port->attempts[i].dial.program = "chaos";
    }
}

void port_release(struct port *port)
{
    for (unsigned i = 0; i < PORT_CLIENTS_MAX; i++) {
        dial_close(&port->attempts[i].dial);
    }
    free(port->attempts);
}

/* ---- One try ---- */

static void try_again(void *context);

static void request_end(struct attempt *attempt, enum call_outcome outcome, enum kth_status status,
                        struct slice answer)
{
    struct sim *sim = attempt->sim;
    struct request *request = attempt->request;
    attempt->request = NULL;
    if (attempt->sent) {
        struct call *call = history_call(&sim->history, attempt->call);
        call->end_ms = sim_now_ms(sim);
        call->outcome = outcome;
        call->status = status;
        call->answer = history_keep(&sim->history, answer);
        answer = call->answer;
        if (outcome == CALL_ANSWERED) sim->history.answers++;
    }
    attempt->sent = false;
    bool given_up = request->tries_max != 0 && request->own.tries >= request->tries_max;
    if (outcome == CALL_ANSWERED || given_up) {
        request->own.busy = false;
        request->done(request, outcome == CALL_ANSWERED ? KTH_OK : KTH_ERR_UNKNOWN, answer);
        return;
    }
    uint64_t pause = 1 + prng_below(&sim->port.prng, RETRY_MS_MAX);
    cluster_at(sim->cluster, sim_now_ms(sim) + pause, try_again, request);
}

/* The connection is gone, or is not worth waiting for. */
static void give_up_node(struct attempt *attempt)
{
    struct port *port = &attempt->sim->port;
    dial_close(&attempt->dial);
    if (attempt->request == NULL) return;
    port->leader[attempt->request->client] = 0;
    request_end(attempt, CALL_UNKNOWN, KTH_ERR_UNKNOWN, slice_of(NULL, 0));
}

static uint64_t node_choose(struct port *port, const struct request *request)
{
    uint64_t *leader = &port->leader[request->client];
    uint64_t any = 1 + prng_below(&port->prng, port->sim->plan.node_count);
    if (request->stale) return any;
    /* Now and then a follower, which has to pass it on. */
    if (*leader == 0 || prng_percent(&port->prng, 2)) *leader = any;
    return *leader;
}

static void send_now(struct attempt *attempt)
{
    struct sim *sim = attempt->sim;
    struct request *request = attempt->request;
    struct call call = {
        .client = request->client,
        .type = request->type,
        .stale = request->stale,
        .node = attempt->node,
        .begin_ms = sim_now_ms(sim),
        .request = request->bytes,
    };
    const struct frame frame = {
        .request_id = ++attempt->request_id,
        .type = FRAME_REQUEST,
        .flags = request->stale ? FRAME_FLAG_STALE : 0,
        .deadline_ms = sim->plan.timeout_ms + request->wait_ms,
        .payload = request->bytes,
    };
    attempt->call = history_begin(&sim->history, &call);
    attempt->sent = true;
    attempt->deadline_ms = call.begin_ms + frame.deadline_ms + DEADLINE_GRACE_MS;
    if (!protocol_request(&attempt->dial.protocol, &frame) || !dial_flush(&attempt->dial)) {
        give_up_node(attempt);
    }
}

static void try_again(void *context)
{
    struct request *request = context;
    struct sim *sim = request->own.sim;
    struct port *port = &sim->port;
    struct attempt *attempt = attempt_of(port, request->client);
    uint64_t node = node_choose(port, request);
    uint64_t now = sim_now_ms(sim);
    request->own.tries++;
    attempt->request = request;
    if (attempt->node == node && attempt->dial.state == DIAL_OPEN) {
        send_now(attempt);
        return;
    }
    struct endpoint endpoint = {.port = 0};
    const char *host = world_host(sim->cluster, node, &endpoint.port);
    (void)snprintf(endpoint.host, sizeof(endpoint.host), "%s", host);
    dial_close(&attempt->dial);
    attempt->node = node;
    attempt->deadline_ms = now + CONNECT_MS;
    if (!dial_start(&attempt->dial, &endpoint, now, CONNECT_MS, CONNECT_MS)) give_up_node(attempt);
}

void port_ask(struct port *port, struct request *request)
{
    KTH_ASSERT(!request->own.busy);
    KTH_ASSERT(request->client < PORT_CLIENTS_MAX);
    request->own.sim = port->sim;
    request->own.busy = true;
    request->own.tries = 0;
    request->bytes = history_keep(&port->sim->history, request->bytes);
    try_again(request);
}

/* ---- What comes ---- */

/* Refusals of which the node says that nothing was and will be applied. */
static bool is_certain(enum kth_status status)
{
    return status == KTH_ERR_NOT_LEADER || status == KTH_ERR_UNAVAILABLE ||
           status == KTH_ERR_NOSPACE || status == KTH_ERR_OVERLOADED;
}

static void on_error(struct attempt *attempt, const struct wire_error *error)
{
    struct port *port = &attempt->sim->port;
    bool known = error->leader_id != 0 && error->leader_id <= attempt->sim->plan.node_count;
    enum kth_status status = error->status;
    if (attempt->request == NULL) return;
    port->leader[attempt->request->client] = known ? error->leader_id : 0;
    if (status == KTH_ERR_FORMAT || status == KTH_ERR_INVALID || status == KTH_ERR_VERSION) {
        sim_fail(attempt->sim, "I2", "node %llu refuses a request: %.*s",
                 (unsigned long long)attempt->node, (int)error->text.size,
                 (const char *)error->text.data);
    }
    request_end(attempt, is_certain(status) ? CALL_REFUSED : CALL_UNKNOWN, status,
                slice_of(NULL, 0));
}

static void on_welcome(struct attempt *attempt, const struct wire_welcome *welcome)
{
    dial_welcomed(&attempt->dial);
    if (attempt->request == NULL) return;
    bool known = welcome->leader_id != 0 && welcome->leader_id <= attempt->sim->plan.node_count;
    if (known && !attempt->request->stale) {
        attempt->sim->port.leader[attempt->request->client] = welcome->leader_id;
    }
    send_now(attempt);
}

static void read_all(struct attempt *attempt)
{
    struct protocol_event event;
    while (attempt->dial.state != DIAL_CLOSED && protocol_next(&attempt->dial.protocol, &event)) {
        bool mine =
            attempt->request != NULL && attempt->sent && event.request_id == attempt->request_id;
        switch (event.type) {
        case PROTOCOL_WELCOME: on_welcome(attempt, &event.welcome); break;
        case PROTOCOL_RESULT:
            if (mine) request_end(attempt, CALL_ANSWERED, KTH_OK, event.result);
            break;
        case PROTOCOL_ERROR:
            if (mine) {
                on_error(attempt, &event.error);
            } else if (event.request_id == 0) {
                give_up_node(attempt);
            }
            break;
        case PROTOCOL_GOODBYE: break; /* it still answers, then ends the connection */
        case PROTOCOL_PONG: break;
        case PROTOCOL_BROKEN:
            sim_fail(attempt->sim, "I2", "node %llu sends what is no frame: %s",
                     (unsigned long long)attempt->node, event.why);
            give_up_node(attempt);
            break;
        }
    }
}

unsigned port_polls(struct port *port, struct pollfd fds[PORT_CLIENTS_MAX])
{
    unsigned count = 0;
    for (unsigned i = 0; i < PORT_CLIENTS_MAX; i++) {
        const struct dial *dial = &port->attempts[i].dial;
        int fd = dial_fd(dial);
        if (fd < 0) continue;
        fds[count++] = (struct pollfd){.fd = fd, .events = dial_events(dial)};
    }
    return count;
}

static void attempt_turn(struct attempt *attempt)
{
    uint64_t now = sim_now_ms(attempt->sim);
    if (attempt->request != NULL && now >= attempt->deadline_ms) {
        give_up_node(attempt);
        return;
    }
    do {
        if (attempt->dial.state == DIAL_CLOSED) return;
        bool lives = dial_step(&attempt->dial, now, "");
        read_all(attempt); /* also what came before the end */
        if (!lives && attempt->dial.state != DIAL_CLOSED) give_up_node(attempt);
    } while (attempt->dial.more);
}

void port_turn(struct port *port)
{
    for (unsigned i = 0; i < PORT_CLIENTS_MAX; i++) {
        attempt_turn(&port->attempts[i]);
    }
}

/* ---- For checkers that look into nodes, which real ones do not let them ---- */

uint32_t port_held(const struct port *port)
{
    (void)port;
    return 0;
}

bool port_is_held(const struct port *port, const struct request *request, uint64_t node,
                  uint64_t *since_out)
{
    (void)port;
    (void)request;
    (void)node;
    *since_out = 0;
    return false;
}
