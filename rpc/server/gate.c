#include "rpc/server/gate.h"

/* The latency that large commands may add to each other. It grows with the bytes in flight, because
 * a fast cluster needs a deep pipeline, whereas one more command costs a slow cluster much time.
 * It also grows with the distance, because a command that just misses a round trip waits for it. */
#define DELAY_MS_MIN       50u
#define DELAY_MS_MAX       250u
#define DELAY_BYTES_PER_MS 15000u

/* Between distant nodes, a window that is not full may grow further, because a burst would otherwise
 * spend several long round trips on opening it. */
#define IDLE_BYTES_PER_MS 75000u
#define IDLE_BYTES_MAX    (8u * 1024 * 1024)

/* A flow can make up for this many bytes of turns that it missed while it was empty. A follower's
 * flow is often empty for a moment, because its backlog waits at the follower's own gate. */
#define CATCH_UP_BYTES (4u * 1024 * 1024)

/* An abandoned command closes the gate for at most this long, because a past stall may have inflated
 * the usual latency, and a closed gate cannot measure it again. */
#define CLOSED_MS_MAX 1000u

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t most(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

void gate_init(struct gate *gate)
{
    *gate = (struct gate){.window = GATE_WINDOW_FIRST, .served = CATCH_UP_BYTES};
    ordered_set_init(&gate->turns);
}

void gate_release(struct gate *gate)
{
    ordered_set_release(&gate->turns);
}

void gate_flow_init(struct gate_flow *flow)
{
    *flow = (struct gate_flow){.served = 0};
    ring_init(&flow->waiting);
}

/* ---- The window ---- */

static uint64_t *bytes_in_flight(struct gate *gate, const struct gate_ticket *ticket)
{
    return ticket->size < GATE_HEAVY_BYTES ? &gate->light_bytes : &gate->heavy_bytes;
}

/* Returns true if @ticket adds so little that it need not wait for other flows. */
static bool is_negligible(const struct gate *gate, const struct gate_ticket *ticket)
{
    if (ticket->size == 0) return true;
    return ticket->size < GATE_HEAVY_BYTES && gate->light_bytes < GATE_LIGHT_BYTES;
}

static bool fits(const struct gate *gate, const struct gate_ticket *ticket, uint64_t now_ms)
{
    if (is_negligible(gate, ticket)) return true;
    if (now_ms < gate->closed_until_ms) return false;
    if (ticket->size >= GATE_HEAVY_BYTES && gate->heavy_bytes == 0) return true;
    return gate->light_bytes + gate->heavy_bytes + ticket->size <= gate->window;
}

static void pass(struct gate *gate, struct gate_ticket *ticket, uint64_t now_ms)
{
    ticket->state = GATE_IN_FLIGHT;
    ticket->since_ms = now_ms;
    ticket->bytes_ahead = gate->light_bytes + gate->heavy_bytes;
    *bytes_in_flight(gate, ticket) += ticket->size;
}

static void shrink(struct gate *gate, const struct gate_ticket *ticket)
{
    gate->window -= least(ticket->size / 2, gate->window);
}

/* Records a latency, and returns how long a command takes without congestion. */
static uint64_t update_baseline(struct gate_baseline *baseline, uint64_t took_ms, bool is_lone)
{
    uint64_t base_ms = took_ms;
    if (is_lone) baseline->ms[baseline->count++ % GATE_LONE_SAMPLES] = took_ms;
    for (uint64_t i = 0; i < least(baseline->count, GATE_LONE_SAMPLES); i++) {
        baseline->ms[i] = least(baseline->ms[i], took_ms); /* A slower one had met a stall. */
        base_ms = least(base_ms, baseline->ms[i]);
    }
    return base_ms;
}

/* Adjusts the window for a command that took @took_ms. In one round trip, the window can double or
 * halve. */
static void adapt(struct gate *gate, const struct gate_ticket *ticket, uint64_t took_ms)
{
    bool is_lone = ticket->bytes_ahead < GATE_HEAVY_BYTES;
    uint64_t delay_ms =
        most(DELAY_MS_MIN, ticket->bytes_ahead / DELAY_BYTES_PER_MS) + 2 * gate->distance_ms;
    uint64_t base_ms = update_baseline(&gate->any, took_ms, is_lone);
    if (ticket->size >= GATE_HEAVY_BYTES && (is_lone || gate->heavy.count > 0)) {
        base_ms = update_baseline(&gate->heavy, took_ms, is_lone);
    }
    gate->usual_ms = (7 * gate->usual_ms + took_ms) / 8;
    if (took_ms > base_ms + least(delay_ms, DELAY_MS_MAX)) {
        shrink(gate, ticket);
    } else {
        /* Only a full window shows that the cluster can take more. */
        uint64_t idle =
            least(GATE_WINDOW_FIRST + gate->distance_ms * IDLE_BYTES_PER_MS, IDLE_BYTES_MAX);
        uint64_t limit = gate->waiting_bytes > 0 ? GATE_WINDOW_MAX : idle;
        gate->window = most(gate->window, least(gate->window + ticket->size, limit));
    }
}

/* ---- Turns ---- */

static struct gate_ticket *head_of(const struct gate_flow *flow)
{
    return RING_OWNER(flow->waiting.next, struct gate_ticket, link);
}

static void schedule(struct gate *gate, struct gate_flow *flow)
{
    uint32_t size = head_of(flow)->size;
    uint64_t key = size == 0 ? 0 : flow->served + size;
    ordered_set_add(&gate->turns, &flow->turn, key, gate->turn_count++);
}

static void dequeue(struct gate *gate, struct gate_ticket *ticket)
{
    struct gate_flow *flow = ticket->flow;
    bool was_head = head_of(flow) == ticket;
    ring_remove(&ticket->link);
    gate->waiting_bytes -= ticket->size;
    if (!was_head) return;
    ordered_set_remove(&gate->turns, &flow->turn);
    if (!ring_is_empty(&flow->waiting)) schedule(gate, flow);
}

/* Returns true if the waiting @ticket should leave its turn to another. A ticket with half of its
 * time left always gets its turn, because a past stall may have inflated the usual latency. */
static bool is_late(const struct gate *gate, const struct gate_ticket *ticket, uint64_t now_ms)
{
    if (ticket->due_ms <= now_ms) return true;
    if (ticket->size == 0 || gate->waiting_bytes == ticket->size) return false;
    return ticket->due_ms - now_ms < least(2 * gate->usual_ms, now_ms - ticket->since_ms);
}

/* ---- Tickets ---- */

bool gate_try_pass(struct gate *gate, struct gate_ticket *ticket, uint64_t now_ms)
{
    if (!ring_is_empty(&ticket->flow->waiting) || !fits(gate, ticket, now_ms)) return false;
    if (gate->waiting_bytes > 0 && !is_negligible(gate, ticket)) return false;
    pass(gate, ticket, now_ms);
    return true;
}

void gate_bypass(struct gate *gate, struct gate_ticket *ticket, uint64_t now_ms)
{
    if (gate->light_bytes + gate->heavy_bytes + gate->waiting_bytes > 0) return;
    pass(gate, ticket, now_ms);
}

bool gate_wait(struct gate *gate, struct gate_ticket *ticket, uint64_t now_ms)
{
    struct gate_flow *flow = ticket->flow;
    if (!ordered_set_reserve(&gate->turns, gate->turns.count + 1)) return false;
    ticket->state = GATE_WAITING;
    ticket->since_ms = now_ms;
    gate->waiting_bytes += ticket->size;
    ring_add(&flow->waiting, &ticket->link);
    if (head_of(flow) != ticket) return true;
    /* A new flow has missed nothing. Otherwise, short connections could starve the others. */
    if (flow->served == 0) flow->served = gate->served;
    flow->served = most(flow->served, gate->served - CATCH_UP_BYTES);
    schedule(gate, flow);
    return true;
}

struct gate_ticket *gate_first(const struct gate *gate)
{
    struct ordered_set_node *turn = ordered_set_first(&gate->turns);
    return turn == NULL ? NULL : head_of(RING_OWNER(turn, struct gate_flow, turn));
}

struct gate_ticket *gate_next(struct gate *gate, uint64_t now_ms)
{
    struct gate_ticket *ticket = gate_first(gate);
    if (ticket == NULL || !fits(gate, ticket, now_ms)) return NULL;
    if (is_late(gate, ticket, now_ms)) {
        ticket->state = GATE_SKIPPED;
    } else {
        ticket->flow->served += ticket->size;
        gate->served = most(gate->served, ticket->flow->served);
        pass(gate, ticket, now_ms);
    }
    dequeue(gate, ticket);
    return ticket;
}

void gate_leave(struct gate *gate, struct gate_ticket *ticket, enum gate_outcome outcome,
                uint64_t now_ms)
{
    enum gate_state state = ticket->state;
    ticket->state = GATE_OUTSIDE;
    if (state == GATE_WAITING) dequeue(gate, ticket);
    if (state == GATE_IN_FLIGHT && ticket->flow == NULL && outcome == GATE_ANSWERED) {
        gate->distance_ms = update_baseline(&gate->small, now_ms - ticket->since_ms, true);
    }
    if (state != GATE_IN_FLIGHT || ticket->size == 0) return;
    *bytes_in_flight(gate, ticket) -= ticket->size;
    if (outcome == GATE_ANSWERED) adapt(gate, ticket, now_ms - ticket->since_ms);
    if (outcome == GATE_ABANDONED && gate->waiting_bytes > 0) {
        /* The command still occupies the log, and nothing will report when it is done. */
        uint64_t done_ms = least(ticket->since_ms + gate->usual_ms, now_ms + CLOSED_MS_MAX);
        gate->closed_until_ms = most(gate->closed_until_ms, done_ms);
        shrink(gate, ticket);
    }
}
