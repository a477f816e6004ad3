#include "rpc/api/upstream/node_conn.h"

#include <stdio.h>
#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/command.h"
#include "rpc/client/loop_driver.h"
#include "rpc/client/os.h"
#include "rpc/net/ring.h"

#define CONNECT_MS 2000u
#define PLAIN_MS   10000u /* Then try traces again, in case the feature level was raised. */

struct node_conn_channel {
    struct node_conn *node_conn;
    struct calls calls;
    struct loop_driver pump;
    uint32_t held_count;
    bool holds; /* This channel carries long polls. */
};

void node_conn_init(struct node_conn *node_conn, uv_loop_t *loop, int (*open_fd)(void *context),
                    void *context, const struct token *token)
{
    *node_conn =
        (struct node_conn){.loop = loop, .open_fd = open_fd, .context = context, .token = token};
}

bool node_conn_is_open(const struct node_conn *node_conn)
{
    for (uint32_t i = 0; i < NODE_CONN_CHANNELS_MAX; i++) {
        const struct node_conn_channel *line = node_conn->lines[i];
        if (line != NULL && line->calls.dial.state == DIAL_OPEN) return true;
    }
    return false;
}

static bool get_token(void *context, struct token *token_out, struct error *err)
{
    const struct node_conn *node_conn = context;
    (void)err;
    *token_out = *node_conn->token;
    return true;
}

static void on_step(struct loop_driver *pump)
{
    struct node_conn_channel *line = RING_OWNER(pump, struct node_conn_channel, pump);
    calls_step(&line->calls);
    loop_driver_rearm(pump, UINT64_MAX, false);
}

static struct node_conn_channel *line_open(struct node_conn *node_conn, bool holds)
{
    struct node_conn_channel *line = calloc(1, sizeof *line);
    if (line == NULL) return NULL;
    line->node_conn = node_conn;
    line->holds = holds;
    line->calls.endpoints = (struct endpoints){.count = 1, .alone = true, .hinted = ENDPOINTS_NONE};
    (void)snprintf(line->calls.endpoints.nodes[0].host, sizeof line->calls.endpoints.nodes[0].host,
                   "this node");
    calls_init(&line->calls, "", CONNECT_MS);
    line->calls.names_each = node_conn->names_each;
    line->calls.sent_limit = 2 * NODE_CONN_HELD_MAX;
    line->calls.dial.program = "http";
    line->calls.dial.open_fd = node_conn->open_fd;
    line->calls.dial.open_context = node_conn->context;
    line->calls.dial.get_token = get_token;
    line->calls.dial.token_context = node_conn;
    loop_driver_init(&line->pump, node_conn->loop, &line->calls, on_step);
    return line;
}

/* Returns a channel with spare capacity, or NULL. Channel 0 carries ordinary calls, and the other
 * channels carry long polls. */
static struct node_conn_channel *line_for(struct node_conn *node_conn, bool held)
{
    uint32_t first = held ? 1 : 0;
    uint32_t end = held ? NODE_CONN_CHANNELS_MAX : 1;
    for (uint32_t i = first; i < end; i++) {
        if (node_conn->lines[i] == NULL) node_conn->lines[i] = line_open(node_conn, held);
        if (node_conn->lines[i] == NULL) return NULL;
        if (node_conn->lines[i]->held_count < NODE_CONN_HELD_MAX) return node_conn->lines[i];
    }
    return NULL;
}

/* ---- Traces ---- */

static void dress(const struct node_conn *node_conn, struct buffer *command)
{
    if (os_now_ms() < node_conn->plain_until_ms) {
        (void)command_drop_traces(command);
    } else {
        command_request_traces(command);
    }
}

static bool prepare(struct call *call, uint64_t now_ms)
{
    struct node_call *asked = RING_OWNER(call, struct node_call, call);
    if (!asked->prepare(call, now_ms)) return false;
    dress(asked->line->node_conn, &call->command);
    return true;
}

static void on_done(struct call *call)
{
    struct node_call *asked = RING_OWNER(call, struct node_call, call);
    struct node_conn_channel *line = asked->line;
    if (call->status == KTH_ERR_VERSION && command_drop_traces(&call->command)) {
        line->node_conn->plain_until_ms = os_now_ms() + PLAIN_MS;
        call_reset(call);
        calls_submit(&line->calls, call);
        loop_driver_soon(&line->pump);
        return;
    }
    call->prepare = asked->prepare;
    call->done = asked->done;
    call->done(call);
}

/* ---- Calls ---- */

bool node_conn_submit(struct node_conn *node_conn, struct node_call *asked, bool held)
{
    KTH_ASSERT(asked->line == NULL);
    struct node_conn_channel *line = line_for(node_conn, held);
    if (line == NULL) return false;
    asked->line = line;
    asked->prepare = asked->call.prepare;
    asked->done = asked->call.done;
    if (asked->prepare != NULL) asked->call.prepare = prepare;
    asked->call.done = on_done;
    dress(node_conn, &asked->call.command);
    if (line->holds) line->held_count++;
    calls_submit(&line->calls, &asked->call);
    loop_driver_soon(&line->pump);
    return true;
}

struct buffer *node_conn_renew(struct node_call *asked)
{
    KTH_ASSERT(asked->line == NULL);
    call_reset(&asked->call);
    buffer_clear(&asked->call.command);
    return &asked->call.command;
}

void node_conn_answered(struct node_call *asked)
{
    KTH_ASSERT(asked->line != NULL);
    if (asked->line->holds) asked->line->held_count--;
    asked->line = NULL;
}

void node_conn_withdraw(struct node_call *asked)
{
    if (asked->line == NULL) return;
    struct node_conn_channel *line = asked->line;
    node_conn_answered(asked);
    calls_withdraw(&line->calls, &asked->call);
    asked->call.prepare = asked->prepare;
    asked->call.done = asked->done;
    loop_driver_soon(&line->pump);
}

static void on_line_closed(struct loop_driver *pump)
{
    struct node_conn_channel *line = RING_OWNER(pump, struct node_conn_channel, pump);
    struct node_conn *node_conn = line->node_conn;
    free(line);
    if (--node_conn->closing == 0) node_conn->closed(node_conn);
}

static void on_last_closed(uv_handle_t *handle)
{
    struct node_conn *node_conn = handle->data;
    if (--node_conn->closing == 0) node_conn->closed(node_conn);
}

void node_conn_close(struct node_conn *node_conn, void (*closed)(struct node_conn *node_conn))
{
    node_conn->closed = closed;
    (void)uv_timer_init(node_conn->loop, &node_conn->last);
    node_conn->last.data = node_conn;
    node_conn->closing = 1;
    for (uint32_t i = 0; i < NODE_CONN_CHANNELS_MAX; i++) {
        if (node_conn->lines[i] == NULL) continue;
        node_conn->closing++;
        calls_release(&node_conn->lines[i]->calls);
        loop_driver_close(&node_conn->lines[i]->pump, on_line_closed);
        node_conn->lines[i] = NULL;
    }
    uv_close((uv_handle_t *)&node_conn->last, on_last_closed);
}
