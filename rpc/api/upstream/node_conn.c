#include "rpc/api/upstream/node_conn.h"

#include <stdio.h>
#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/command.h"
#include "rpc/client/loop_driver.h"
#include "rpc/client/os.h"
#include "rpc/net/ring.h"

#define CONNECT_MS 2000u
#define PLAIN_MS   10000u /* an operator may raise the feature level meanwhile */

struct uplink_line {
    struct uplink *uplink;
    struct calls calls;
    struct pump pump;
    uint32_t held_count;
    bool holds; /* for calls that are held */
};

void uplink_init(struct uplink *uplink, uv_loop_t *loop, int (*open_fd)(void *context),
                 void *context, const struct token *token)
{
    *uplink = (struct uplink){.loop = loop, .open_fd = open_fd, .context = context, .token = token};
}

bool uplink_is_open(const struct uplink *uplink)
{
    for (uint32_t i = 0; i < UPLINK_LINES_MAX; i++) {
        const struct uplink_line *line = uplink->lines[i];
        if (line != NULL && line->calls.dial.state == DIAL_OPEN) return true;
    }
    return false;
}

static bool get_token(void *context, struct token *token_out, struct error *err)
{
    const struct uplink *uplink = context;
    (void)err;
    *token_out = *uplink->token;
    return true;
}

static void on_step(struct pump *pump)
{
    struct uplink_line *line = RING_OWNER(pump, struct uplink_line, pump);
    calls_step(&line->calls);
    pump_rearm(pump, UINT64_MAX, false);
}

static struct uplink_line *line_open(struct uplink *uplink, bool holds)
{
    struct uplink_line *line = calloc(1, sizeof *line);
    if (line == NULL) return NULL;
    line->uplink = uplink;
    line->holds = holds;
    line->calls.endpoints = (struct endpoints){.count = 1, .alone = true, .hinted = ENDPOINTS_NONE};
    (void)snprintf(line->calls.endpoints.nodes[0].host, sizeof line->calls.endpoints.nodes[0].host,
                   "this node");
    calls_init(&line->calls, "", CONNECT_MS);
    line->calls.names_each = uplink->names_each;
    line->calls.sent_limit = 2 * UPLINK_HELD_MAX;
    line->calls.dial.program = "http";
    line->calls.dial.open_fd = uplink->open_fd;
    line->calls.dial.open_context = uplink->context;
    line->calls.dial.get_token = get_token;
    line->calls.dial.token_context = uplink;
    pump_init(&line->pump, uplink->loop, &line->calls, on_step);
    return line;
}

/* The first line is for what is answered at once, the others for what is held. */
static struct uplink_line *line_for(struct uplink *uplink, bool held)
{
    uint32_t first = held ? 1 : 0;
    uint32_t end = held ? UPLINK_LINES_MAX : 1;
    for (uint32_t i = first; i < end; i++) {
        if (uplink->lines[i] == NULL) uplink->lines[i] = line_open(uplink, held);
        if (uplink->lines[i] == NULL) return NULL;
        if (uplink->lines[i]->held_count < UPLINK_HELD_MAX) return uplink->lines[i];
    }
    return NULL;
}

/* ---- Traces ---- */

static void dress(const struct uplink *uplink, struct buffer *command)
{
    if (os_now_ms() < uplink->plain_until_ms) {
        (void)command_drop_traces(command);
    } else {
        command_ask_traces(command);
    }
}

static bool prepare(struct call *call, uint64_t now_ms)
{
    struct asked *asked = RING_OWNER(call, struct asked, call);
    if (!asked->prepare(call, now_ms)) return false;
    dress(asked->line->uplink, &call->command);
    return true;
}

static void on_done(struct call *call)
{
    struct asked *asked = RING_OWNER(call, struct asked, call);
    struct uplink_line *line = asked->line;
    if (call->status == KTH_ERR_VERSION && command_drop_traces(&call->command)) {
        line->uplink->plain_until_ms = os_now_ms() + PLAIN_MS;
        call_reset(call);
        calls_submit(&line->calls, call);
        pump_soon(&line->pump);
        return;
    }
    call->prepare = asked->prepare;
    call->done = asked->done;
    call->done(call);
}

/* ---- Calls ---- */

bool uplink_submit(struct uplink *uplink, struct asked *asked, bool held)
{
    KTH_ASSERT(asked->line == NULL);
    struct uplink_line *line = line_for(uplink, held);
    if (line == NULL) return false;
    asked->line = line;
    asked->prepare = asked->call.prepare;
    asked->done = asked->call.done;
    if (asked->prepare != NULL) asked->call.prepare = prepare;
    asked->call.done = on_done;
    dress(uplink, &asked->call.command);
    if (line->holds) line->held_count++;
    calls_submit(&line->calls, &asked->call);
    pump_soon(&line->pump);
    return true;
}

struct buffer *uplink_renew(struct asked *asked)
{
    KTH_ASSERT(asked->line == NULL);
    call_reset(&asked->call);
    buffer_clear(&asked->call.command);
    return &asked->call.command;
}

void uplink_answered(struct asked *asked)
{
    KTH_ASSERT(asked->line != NULL);
    if (asked->line->holds) asked->line->held_count--;
    asked->line = NULL;
}

void uplink_withdraw(struct asked *asked)
{
    if (asked->line == NULL) return;
    struct uplink_line *line = asked->line;
    uplink_answered(asked);
    calls_withdraw(&line->calls, &asked->call);
    asked->call.prepare = asked->prepare;
    asked->call.done = asked->done;
    pump_soon(&line->pump);
}

static void on_line_closed(struct pump *pump)
{
    struct uplink_line *line = RING_OWNER(pump, struct uplink_line, pump);
    struct uplink *uplink = line->uplink;
    free(line);
    if (--uplink->closing == 0) uplink->closed(uplink);
}

static void on_last_closed(uv_handle_t *handle)
{
    struct uplink *uplink = handle->data;
    if (--uplink->closing == 0) uplink->closed(uplink);
}

void uplink_close(struct uplink *uplink, void (*closed)(struct uplink *uplink))
{
    uplink->closed = closed;
    (void)uv_timer_init(uplink->loop, &uplink->last);
    uplink->last.data = uplink;
    uplink->closing = 1;
    for (uint32_t i = 0; i < UPLINK_LINES_MAX; i++) {
        if (uplink->lines[i] == NULL) continue;
        uplink->closing++;
        calls_release(&uplink->lines[i]->calls);
        pump_close(&uplink->lines[i]->pump, on_line_closed);
        uplink->lines[i] = NULL;
    }
    uv_close((uv_handle_t *)&uplink->last, on_last_closed);
}
