#include "rpc/client/scouts.h"

#include <stdlib.h>

#include "raft_fsm/base/cluster_id.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"

#define SCOUTS_MAX   4u     /* A further scout replaces the oldest one. */
#define TIMEOUT_MS   10000u /* The engine normally ends the search much earlier. */
#define ASK_AGAIN_MS 200u
#define POLL_MS_MIN  2u
#define POLL_MS_MAX  50u

static_assert(ENDPOINTS_MAX <= 32, "`tried` has one bit per endpoint");

struct scout {
    struct dial dial;
    uint32_t node;
    uint32_t address;    /* Index of this host's address that a scout has tried last. */
    uint64_t leader_id;  /* From the node's latest response. 0: the node knows no leader. */
    uint64_t waiting_ms; /* When the scout began to connect, or sent its latest question. */
    uint64_t ask_at_ms;  /* When to send the next question. 0: the node owes a response. */
};

struct scouts {
    struct scout scouts[SCOUTS_MAX];
    uint32_t started;
    uint32_t tried;
    uint32_t address;     /* Index of the silent host's address that was tried last. */
    uint64_t silent_id;   /* The silent node's id, once a scout has named its address. */
    uint64_t start_at_ms; /* When the next scout may start. UINT64_MAX: no node is left. */
    uint64_t due_ms;
};

struct scouts *scouts_new(void)
{
    struct scouts *scouts = calloc(1, sizeof *scouts);
    for (uint32_t i = 0; scouts != NULL && i < SCOUTS_MAX; i++) {
        dial_init(&scouts->scouts[i].dial);
    }
    return scouts;
}

static void scout_close(struct scout *scout, struct endpoints *endpoints)
{
    if (scout->dial.state == DIAL_CLOSED) return;
    if (scout->dial.state == DIAL_OPEN) {
        dial_keep_address(&scout->dial, &endpoints->nodes[scout->node]);
        /* The host name remains usable, even if another of its addresses has just failed. */
        endpoints->nodes[scout->node].failed_at_ms = 0;
    } else {
        endpoints_defer(endpoints, scout->node);
        if (scout->dial.state == DIAL_CONNECTING && dial_untried_count(&scout->dial) > 0) {
            dial_skip_address(&scout->dial, &endpoints->nodes[scout->node]);
        }
    }
    dial_close(&scout->dial);
    scout->leader_id = 0;
}

void scouts_free(struct scouts *scouts, struct endpoints *endpoints)
{
    /* The open scouts come last, because they know which address of their host works. */
    for (uint32_t i = 0; scouts != NULL && i < SCOUTS_MAX; i++) {
        if (scouts->scouts[i].dial.state != DIAL_OPEN) scout_close(&scouts->scouts[i], endpoints);
    }
    for (uint32_t i = 0; scouts != NULL && i < SCOUTS_MAX; i++) {
        scout_close(&scouts->scouts[i], endpoints);
    }
    free(scouts);
}

/* Returns the closed connection of a new scout for @node. */
static struct dial *scout_prepare(struct scouts *scouts, const struct scout_task *task,
                                  uint32_t node, uint64_t now_ms)
{
    struct scout *scout = &scouts->scouts[scouts->started % SCOUTS_MAX];
    scout_close(scout, task->endpoints);
    *scout = (struct scout){.node = node, .waiting_ms = now_ms};
    dial_init_like(&scout->dial, task->dial);
    return &scout->dial;
}

/* Connects to the next address of a host whose scout is still connecting. Returns false if no such
 * address is left. */
static bool start_at_next_address(struct scouts *scouts, const struct scout_task *task,
                                  uint64_t now_ms)
{
    for (uint32_t i = 0; i < SCOUTS_MAX; i++) {
        struct scout *scout = &scouts->scouts[(scouts->started + i) % SCOUTS_MAX];
        if (scout->address < scout->dial.address) scout->address = scout->dial.address;
        while (scout->dial.state == DIAL_CONNECTING &&
               scout->address + 1 < scout->dial.address_count) {
            /* These are copies, because the new scout may replace this one. */
            const struct address name = scout->dial.name;
            const union socket_address address = scout->dial.addresses[++scout->address];
            struct dial *dial = scout_prepare(scouts, task, scout->node, now_ms);
            if (dial_start_at(dial, &name, &address, now_ms, TIMEOUT_MS)) return true;
        }
    }
    return false;
}

/* Connects to the next node or address that does not fail immediately. */
static void start_next(struct scouts *scouts, const struct scout_task *task, uint64_t now_ms)
{
    uint32_t node = 0;
    bool started = false;
    if (task->node < ENDPOINTS_MAX) scouts->tried |= 1u << task->node;
    while (!started &&
           (node = endpoints_spare(task->endpoints, scouts->tried, now_ms)) != ENDPOINTS_NONE) {
        scouts->tried |= 1u << node;
        started = dial_start(scout_prepare(scouts, task, node, now_ms),
                             &task->endpoints->nodes[node], now_ms, TIMEOUT_MS, TIMEOUT_MS);
    }
    if (scouts->address < task->dial->address) scouts->address = task->dial->address;
    while (!started && scouts->address + 1 < task->dial->address_count) {
        started = dial_start_at(scout_prepare(scouts, task, task->node, now_ms), &task->dial->name,
                                &task->dial->addresses[++scouts->address], now_ms, TIMEOUT_MS);
    }
    if (!started) started = start_at_next_address(scouts, task, now_ms);
    if (started) scouts->started++;
    /* The silent host's addresses are unknown until its name is resolved. */
    bool has_more = started || task->dial->state == DIAL_RESOLVING;
    scouts->start_at_ms = has_more ? now_ms + SCOUT_DELAY_MS : UINT64_MAX;
}

/* Sends the one query that every user may send and that every node answers locally. */
static bool ask(struct scout *scout, uint64_t now_ms)
{
    struct buffer query;
    buffer_init(&query, KTH_COMMAND_BYTES_MAX);
    command_encode_query_plain(&query, QUERY_CLUSTER);
    const struct frame frame = {.request_id = 1,
                                .type = FRAME_REQUEST,
                                .deadline_ms = TIMEOUT_MS,
                                .payload = buffer_slice(&query)};
    bool queued = !query.failed && protocol_request(&scout->dial.protocol, &frame);
    buffer_release(&query);
    scout->waiting_ms = now_ms;
    scout->ask_at_ms = 0;
    return queued;
}

/* Returns the row of the leader in the @result of ask(), or an empty row if there is none. */
static struct member_row find_leader(struct slice result)
{
    struct result_header header;
    struct member_row row;
    if (result_decode(result, &header) == KTH_OK && header.status == KTH_OK) {
        struct reader rows;
        reader_init(&rows, header.body);
        for (uint16_t left = read_u16(&rows); left > 0 && member_row_next(&rows, &row); left--) {
            if (row.is_leader != 0) return row;
        }
    }
    return (struct member_row){.id = 0};
}

static bool is_wanted_cluster(const struct scout_task *task, uint64_t id)
{
    uint64_t wanted = task->cluster_id;
    return id != 0 && (wanted == 0 || id == wanted || cluster_id_is_after(id, wanted));
}

enum verdict { VERDICT_WAIT, VERDICT_FAILED, VERDICT_SWITCH };

/* Decides what follows when @scout's node names @leader. */
static enum verdict judge(struct scouts *scouts, struct scout *scout, const struct scout_task *task,
                          const struct member_row *leader, uint64_t now_ms)
{
    bool at_silent = endpoint_is(&task->endpoints->nodes[task->node], leader->client_address);
    /* A node behind the same host name proves that the name does not identify the silent node. */
    if (at_silent && scout->node != task->node) scouts->silent_id = leader->id;
    scout->leader_id = leader->id;
    scout->ask_at_ms = now_ms + ASK_AGAIN_MS;
    bool unchanged = leader->id == task->node_id || leader->id == task->leader_id ||
                     leader->id == scouts->silent_id;
    /* A node that accepted the connection may only be busy. If the client cannot reach the leader
     * at all, the scout's node can still forward the calls. */
    bool waits = leader->id == 0 || (unchanged && task->dial->state >= DIAL_HANDSHAKE);
    if (task->needs_leader && waits) return VERDICT_WAIT;
    if (!task->needs_leader || unchanged ||
        !endpoints_hint(task->endpoints, leader->client_address, now_ms)) {
        endpoints_prefer(task->endpoints, scout->node);
    }
    return VERDICT_SWITCH;
}

static enum verdict scout_step(struct scouts *scouts, struct scout *scout,
                               const struct scout_task *task, uint64_t now_ms)
{
    struct protocol_event event;
    struct dial *dial = &scout->dial;
    enum verdict verdict = VERDICT_WAIT;
    if (scout->ask_at_ms != 0 && now_ms >= scout->ask_at_ms && !ask(scout, now_ms)) {
        return VERDICT_FAILED;
    }
    if (!dial_step(dial, now_ms, task->name)) return VERDICT_FAILED;
    while (verdict == VERDICT_WAIT && dial->state >= DIAL_HANDSHAKE &&
           protocol_next(&dial->protocol, &event)) {
        struct member_row leader = {.id = 0};
        if (event.type == PROTOCOL_PONG) continue;
        if (event.type == PROTOCOL_WELCOME && is_wanted_cluster(task, event.welcome.cluster_id)) {
            dial_welcomed(dial);
            task->endpoints->nodes[scout->node].cluster_id = event.welcome.cluster_id;
            leader.id = event.welcome.leader_id;
            leader.client_address = event.welcome.leader_address;
        } else if (event.type == PROTOCOL_RESULT) {
            leader = find_leader(event.result);
        } else {
            return VERDICT_FAILED;
        }
        verdict = judge(scouts, scout, task, &leader, now_ms);
    }
    return verdict;
}

/* Returns when to step @scout again. The interval grows with the time already waited, so polling
 * delays a response only by a small share, and a dead address costs few wakeups. */
static uint64_t scout_due_ms(const struct scout *scout, uint64_t now_ms)
{
    if (scout->dial.state == DIAL_CLOSED) return UINT64_MAX;
    if (scout->ask_at_ms != 0) return scout->ask_at_ms;
    uint64_t poll_ms = POLL_MS_MIN + (now_ms - scout->waiting_ms) / 8;
    return now_ms + (poll_ms < POLL_MS_MAX ? poll_ms : POLL_MS_MAX);
}

bool scouts_step(struct scouts *scouts, const struct scout_task *task, uint64_t now_ms)
{
    bool knows_leader = false;
    for (uint32_t i = 0; i < SCOUTS_MAX; i++) {
        struct scout *scout = &scouts->scouts[i];
        if (scout->dial.state == DIAL_CLOSED) continue;
        enum verdict verdict = scout_step(scouts, scout, task, now_ms);
        if (verdict == VERDICT_SWITCH) return true;
        if (verdict == VERDICT_FAILED) {
            scout_close(scout, task->endpoints);
            scouts->start_at_ms = now_ms;
        }
        /* A node that has stopped responding no longer counts. */
        bool responds = scout->ask_at_ms != 0 || now_ms < scout->waiting_ms + SCOUT_DELAY_MS;
        if (scout->leader_id != 0 && responds) knows_leader = true;
    }
    if (!knows_leader && now_ms >= scouts->start_at_ms) start_next(scouts, task, now_ms);
    scouts->due_ms = knows_leader ? UINT64_MAX : scouts->start_at_ms;
    for (uint32_t i = 0; i < SCOUTS_MAX; i++) {
        uint64_t due_ms = scout_due_ms(&scouts->scouts[i], now_ms);
        if (due_ms < scouts->due_ms) scouts->due_ms = due_ms;
    }
    return false;
}

uint64_t scouts_due_ms(const struct scouts *scouts)
{
    return scouts->due_ms;
}
