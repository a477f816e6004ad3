#include "rpc/client/call_engine.h"

#include <stdio.h>
#include <string.h>

#include "raft_fsm/command/command.h"
#include "raft_fsm/command/queries/operate.h"
#include "rpc/client/call_events.h"
#include "rpc/client/os.h"

#define QUIET_MS       250u   /* Ping a node that owes a response and is silent for this long. */
#define QUIET_POLL_MS  1000u  /* The same, if only long polls are in flight. */
#define SILENT_MS      4000u  /* Disconnect from a node that is silent for this long, */
#define PONG_MS        2000u  /* provided that it had this much time to respond to the ping. */
#define UPLOAD_MS_MAX  60000u /* Upper bound of calls->upload_ms. */
#define PING_MS_MAX    500u   /* Upper bound of calls->ping_ms. */
#define DOUBLED_MAX    3u     /* Maximum doublings of the handshake timeout. */
#define CONNECT_MS_MIN 100u   /* Lower bound of the connect timeout. */
#define REPLY_MS_MAX   100u   /* Upper bound of call->reply_ms. */
#define LONG_LIVED_MS  1000u  /* A connection of this age is not that of a one-off command. */
#define STEPS_MAX      256 /* Iterations per call_engine_step(), to bound a flood of responses. */
#define PENDING_MAX    (4u * 1024 * 1024) /* Stop adding requests above this many unsent bytes. */

/* ---- Deadlines ---- */

static uint64_t earlier(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t later(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* Returns true if a large request is crossing a slow link. TCP pauses for seconds on a congested
 * link, and a new connection starts over, so an upload may pause for as long as it has advanced. */
static bool is_uploading(const struct call_engine *calls)
{
    if (calls->upload_ms == 0) return dial_is_uploading(&calls->dial, PONG_MS);
    return dial_is_sending(&calls->dial, PONG_MS + calls->upload_ms);
}

/* Fails the next call whose deadline is at or before @end_ms. Returns false if there is none. */
static bool expire_one(struct call_engine *calls, uint64_t end_ms, uint64_t now_ms)
{
    struct call *call = open_calls_overdue(&calls->open, end_ms);
    if (call == NULL) return false;
    bool sent = call->state == CALL_SENT;
    bool unknown = call_is_write(call) && (sent || call->maybe_applied);
    const char *node_error = calls->node_error[0] != '\0' ? calls->node_error : NULL;
    if (sent) {
        protocol_forget(&calls->dial.protocol, call->request_id);
        call_engine_record_timeout(calls, now_ms);
    }
    (void)snprintf(
        call->message, sizeof call->message, "%s%s%s",
        sent ? "the node did not respond in time" : "no node accepted the request in time",
        node_error != NULL ? "; last error: " : "", node_error != NULL ? node_error : "");
    if (dial_suspects_login(&calls->dial)) {
        size_t size = strlen(call->message);
        (void)snprintf(call->message + size, sizeof call->message - size,
                       "; the access token may be missing or wrong");
    }
    if (calls->dial.state == DIAL_OPEN && is_uploading(calls)) {
        size_t size = strlen(call->message);
        (void)snprintf(call->message + size, sizeof call->message - size,
                       "; the upload was unfinished, so the link may be too slow: raise the "
                       "timeout (--timeout in the CLI)");
    }
    call_engine_finish(calls, call, unknown ? KTH_ERR_UNKNOWN : KTH_ERR_TIMEOUT);
    return true;
}

void call_engine_give_up(struct call_engine *calls)
{
    uint64_t now_ms = os_now_ms();
    while (expire_one(calls, UINT64_MAX, now_ms)) {
    }
}

/* Extends the deadline of a call that has stall_ms set, as long as its response keeps arriving. A
 * retry makes progress only once it has received more bytes than any earlier attempt. A connection
 * that keeps breaking therefore cannot keep the call open forever. */
static void extend_stall_deadline(struct call_engine *calls, uint64_t now_ms)
{
    uint64_t request_id = 0;
    if (calls->dial.state != DIAL_OPEN) return;
    size_t size = protocol_partial(&calls->dial.protocol, &request_id);
    struct call *call = size > 0 ? open_calls_find(&calls->open, request_id) : NULL;
    if (call == NULL || call->stall_ms == 0 || size <= call->arrived_max) return;
    call->arrived_max = size;
    open_calls_set_deadline(&calls->open, call, now_ms + call->stall_ms);
}

/* ---- Sending ---- */

static void fail_memory(struct call_engine *calls, struct call *call)
{
    (void)snprintf(call->message, sizeof call->message, "not enough memory for the request");
    call_engine_finish(calls, call, call->maybe_applied ? KTH_ERR_UNKNOWN : KTH_ERR_NOMEM);
}

/* Returns how much earlier than the client the node should give up on @call. The node's timeout
 * error says whether a write may have taken effect, so that error must arrive in time. A long poll
 * needs all of its time. */
static uint32_t reply_ms_of(const struct call *call, uint64_t now_ms)
{
    if (!call_is_write(call) || call->prepare != NULL || call->deadline_ms <= now_ms) return 0;
    return (uint32_t)earlier((call->deadline_ms - now_ms) / 4, REPLY_MS_MAX);
}

/* Prepares the command of @call for this attempt. Returns false if memory runs out. */
static bool encode_again(struct call *call, uint64_t now_ms)
{
    if (call->prepare != NULL && !call->prepare(call, now_ms)) return false;
    query_raise_version(&call->command, 0);
    if (call->accepts_hidden) query_accept_hidden(&call->command);
    query_want_links(&call->command, call->wants_links && !call->lacks_links);
    if (!call->wants_details) return true;
    command_raise_version(&call->command, COMMAND_VERSION_LEVEL_4);
    command_want_occurrences(&call->command);
    return true;
}

/* Writes @call to the output buffer. Returns false if nothing more can be sent for now. */
static bool send_call(struct call_engine *calls, struct call *call, uint64_t now_ms)
{
    bool first = calls->open.sent.count == 0;
    bool waits = protocol_pending(&calls->dial.protocol).size > 0;
    if (!encode_again(call, now_ms) || !open_calls_send(&calls->open, call)) {
        fail_memory(calls, call);
        return true;
    }
    uint64_t left = call->deadline_ms - now_ms;
    if (left > call->reply_ms) {
        left -= call->reply_ms;
    } else if (call->attempts > 0 && !call->maybe_applied) {
        /* Nothing has taken effect. A retry this late would only make the outcome unknown. */
        open_calls_return(&calls->open, call, call->deadline_ms);
        return true;
    }
    struct frame frame = {
        .request_id = call->request_id,
        .type = FRAME_REQUEST,
        .flags = call->stale ? FRAME_FLAG_STALE : 0,
        .deadline_ms = left < UINT32_MAX ? (uint32_t)left : UINT32_MAX,
        .payload = buffer_slice(&call->command),
    };
    if (calls->is_shared && !call->keeps_order) frame.flags |= FRAME_FLAG_UNORDERED;
    if (call->from != NULL && (calls->always_send_from || command_is_audited(call->type))) {
        protocol_on_behalf_of(&calls->dial.protocol, call->from);
    }
    if (!protocol_request(&calls->dial.protocol, &frame)) {
        open_calls_return(&calls->open, call, 0);
        if (waits) return false; /* Try again after the output buffer has drained. */
        fail_memory(calls, call);
        return true;
    }
    if (calls->unanswered_since_ms == 0) calls->unanswered_since_ms = now_ms;
    /* The node had no reason to send anything before this request, so start the ping timer now. */
    if (first) {
        calls->dial.received_at_ms = now_ms;
        calls->ping_at_ms = calls->upload_ms = 0;
    }
    return true;
}

/* Returns true if the sequence of @call, if any, allows sending it now. Otherwise the call leaves
 * the send queue. */
static bool admit(struct call_engine *calls, struct call *call)
{
    if (call->order.sequence == NULL) return true;
    enum call_admission admission = call_sequence_admit(&calls->open, call);
    if (admission == CALL_DECIDED) call_engine_finish(calls, call, call->status);
    return admission == CALL_ADMITTED;
}

static void send_calls(struct call_engine *calls, uint64_t now_ms)
{
    if (calls->dial.state != DIAL_OPEN || calls->draining) return;
    for (;;) {
        struct call *call = open_calls_next(&calls->open, calls->sent_max, now_ms);
        /* call_engine_push() can find an overdue call. The next step, which is due, expires it. */
        if (call == NULL || call->deadline_ms <= now_ms) break;
        if (!call_engine_check_cluster(calls, call, now_ms)) break;
        if (protocol_pending(&calls->dial.protocol).size > PENDING_MAX) break;
        if (admit(calls, call) && !send_call(calls, call, now_ms)) break;
    }
}

/* ---- Silent nodes ---- */

/* Returns when to ping the node, or when to disconnect if a ping is outstanding. */
static uint64_t liveness_due_ms(const struct call_engine *calls)
{
    uint64_t received_at_ms = calls->dial.received_at_ms;
    if (calls->ping_at_ms != 0) {
        return later(calls->ping_at_ms + PONG_MS, received_at_ms + SILENT_MS);
    }
    bool only_polls = calls->open.sent.count == calls->open.sent_slow_count;
    return received_at_ms + (only_polls ? QUIET_POLL_MS : QUIET_MS);
}

/* Pings a node that is silent with calls in flight, and disconnects if the ping goes unanswered. */
static void check_liveness(struct call_engine *calls, uint64_t now_ms)
{
    if (calls->dial.state != DIAL_OPEN || calls->open.sent.count == 0) return;
    uint64_t received_at_ms = calls->dial.received_at_ms;
    if (calls->ping_at_ms != 0 && received_at_ms >= calls->ping_at_ms) {
        calls->ping_ms = (uint32_t)earlier(received_at_ms - calls->ping_at_ms, PING_MS_MAX);
        calls->ping_at_ms = calls->upload_ms = 0;
    }
    if (now_ms < liveness_due_ms(calls)) return;
    if (calls->ping_at_ms != 0 && is_uploading(calls)) {
        if (calls->upload_ms < UPLOAD_MS_MAX && dial_is_sending(&calls->dial, SILENT_MS)) {
            calls->upload_ms += SILENT_MS;
        }
        /* The ping is queued behind a large request on a slow link, so the silence starts anew. */
        calls->dial.received_at_ms = now_ms;
        calls->ping_at_ms = 0;
        return;
    }
    if (calls->ping_at_ms != 0) {
        call_engine_connection_lost(calls, now_ms, "the node did not respond to a ping");
        return;
    }
    protocol_ping(&calls->dial.protocol);
    calls->ping_at_ms = now_ms;
    if (!dial_flush(&calls->dial)) call_engine_connection_lost(calls, now_ms, calls->dial.why);
}

/* Returns the cluster that the client uses, or 0 if there is none yet. */
static uint64_t wanted_cluster(const struct call_engine *calls)
{
    return calls->pinned_id != 0 ? calls->pinned_id : calls->endpoints.home_id;
}

/* Returns when to start looking for another node, or UINT64_MAX if there is no reason to look. Only
 * a late welcome or a late pong is a reason. Slow calls and long polls on a live node are not, so
 * they cause no extra connections. */
static uint64_t scouting_from_ms(const struct call_engine *calls)
{
    bool has_other = calls->endpoints.count > 1 || calls->node == calls->endpoints.count ||
                     dial_untried_count(&calls->dial) > 0;
    if (!has_other || calls->dial.state == DIAL_CLOSED || open_calls_count(&calls->open) == 0) {
        return UINT64_MAX;
    }
    if (calls->dial.state != DIAL_OPEN) return calls->dialed_at_ms + SCOUT_DELAY_MS;
    if (calls->ping_at_ms == 0 || calls->open.sent.count == 0 || calls->open.leader_count == 0) {
        return UINT64_MAX;
    }
    return calls->ping_at_ms + calls->ping_ms + SCOUT_DELAY_MS;
}

/* Runs the scouts while the node is silent, and leaves the node if they find a better one. */
static void run_scouts(struct call_engine *calls, uint64_t now_ms)
{
    if (now_ms < scouting_from_ms(calls)) {
        call_engine_stop_scouts(calls);
        return;
    }
    calls->dial.home_id = wanted_cluster(calls);
    const struct scout_task task = {
        .endpoints = &calls->endpoints,
        .dial = &calls->dial,
        .name = calls->name,
        .node = calls->node,
        .node_id = calls->node_id,
        .leader_id = calls->leader_id,
        .cluster_id = calls->dial.state == DIAL_OPEN ? calls->cluster_id : calls->dial.home_id,
        .needs_leader = calls->open.leader_count > 0,
    };
    if (calls->scouts == NULL) calls->scouts = scouts_new();
    if (calls->scouts == NULL) {
        call_engine_connection_lost(calls, now_ms, "not enough memory to look for another node");
    } else if (scouts_step(calls->scouts, &task, now_ms)) {
        call_engine_connection_lost(calls, now_ms, "the node did not respond in time");
    }
}

/* ---- Connecting ---- */

/* Returns the connect timeout for the next node. If several nodes are listed, the timeout is at
 * most half of the time until the latest call deadline. One unresponsive node then cannot use up
 * all of the remaining time. */
static uint32_t connect_timeout_for_next(const struct call_engine *calls, uint64_t now_ms)
{
    uint64_t most_ms = calls->connect_timeout_ms;
    if (calls->endpoints.count == 1) return calls->connect_timeout_ms;
    uint64_t share_ms = open_calls_left_ms(&calls->open, now_ms, 2 * most_ms) / 2;
    if (share_ms < CONNECT_MS_MIN) share_ms = CONNECT_MS_MIN;
    return (uint32_t)(share_ms < most_ms ? share_ms : most_ms);
}

/* Starts connecting to the next node. Returns false on immediate failure. */
static bool connect_next(struct call_engine *calls, uint64_t now_ms)
{
    calls->node = endpoints_take(&calls->endpoints);
    const struct endpoint *endpoint = &calls->endpoints.nodes[calls->node];
    /* When thousands of clients connect at once, as after a failover, handshakes are slow.
     * Reconnecting would add to the load, so the timeout doubles instead. */
    uint32_t doubled =
        calls->handshake_timeouts < DOUBLED_MAX ? calls->handshake_timeouts : DOUBLED_MAX;
    uint32_t timeout_ms = connect_timeout_for_next(calls, now_ms);
    calls->dialed_at_ms = now_ms;
    calls->prefetched = false;
    calls->dial.home_id = wanted_cluster(calls);
    if (!dial_start(&calls->dial, endpoint, now_ms, timeout_ms, timeout_ms << doubled)) {
        call_engine_connection_lost(calls, now_ms, calls->dial.why);
        return false;
    }
    return true;
}

/* Resolves the names of the other nodes once per long-lived connection, so that the client can
 * switch to those nodes during a DNS outage. */
static void prefetch_names(struct call_engine *calls, uint64_t now_ms)
{
    if (calls->prefetched || calls->dial.state != DIAL_OPEN) return;
    if (now_ms < calls->dialed_at_ms + LONG_LIVED_MS) return;
    calls->prefetched = true;
    for (uint32_t i = 0; i < calls->endpoints.count; i++) {
        if (i == calls->node) continue;
        const struct address name = endpoint_name(&calls->endpoints.nodes[i]);
        lookup_prefetch(&name);
    }
}

/* ---- Public interface ---- */

void call_engine_init(struct call_engine *calls, const char *name, uint32_t connect_timeout_ms)
{
    calls->name = name;
    calls->connect_timeout_ms = connect_timeout_ms;
    calls->sent_max = 1;
    calls->sent_limit = CALL_ENGINE_SENT_MAX;
    open_calls_init(&calls->open);
    dial_init(&calls->dial);
}

void call_engine_release(struct call_engine *calls)
{
    if (calls->dial.state == DIAL_OPEN) (void)dial_flush(&calls->dial);
    call_engine_stop_scouts(calls);
    dial_close(&calls->dial);
    open_calls_release(&calls->open);
}

void call_engine_drop(struct call_engine *calls)
{
    call_engine_stop_scouts(calls);
    dial_close(&calls->dial);
    open_calls_drop(&calls->open);
}

static void leave_sequence(struct call_engine *calls, struct call *call)
{
    if (call->order.sequence == NULL) return;
    call_sequence_leave(&calls->open, call, os_now_ms());
    if (!ring_is_empty(&call->order.sequence->calls)) calls->fresh = true;
}

void call_engine_submit(struct call_engine *calls, struct call *call)
{
    call_reset(call);
    if (call->stale) call->any_node = true;
    calls->fresh = true;
    uint64_t now_ms = os_now_ms();
    bool good = call->prepare == NULL || call->prepare(call, now_ms);
    if (call->order.sequence != NULL && !call_sequence_enter(call)) good = false;
    if (good && !call->command.failed) {
        call->type = command_type_peek(buffer_slice(&call->command));
        call->reply_ms = reply_ms_of(call, now_ms);
        if (open_calls_add(&calls->open, call)) return;
    }
    fail_memory(calls, call);
}

void call_engine_withdraw(struct call_engine *calls, struct call *call)
{
    if (call->state == CALL_OVER) {
        call_list_remove(&calls->over, call);
        call->state = CALL_NEW;
    } else {
        if (call->state == CALL_SENT) protocol_forget(&calls->dial.protocol, call->request_id);
        open_calls_remove(&calls->open, call);
        call->status = KTH_ERR_UNKNOWN;
    }
    leave_sequence(calls, call);
}

static void run_done_callbacks(struct call_engine *calls)
{
    while (calls->over.first != NULL) {
        struct call *call = calls->over.first;
        call_list_remove(&calls->over, call);
        call->state = CALL_DONE;
        leave_sequence(calls, call);
        if (call->done != NULL) call->done(call);
    }
}

static void receive(struct call_engine *calls, uint64_t now_ms)
{
    struct dial *dial = &calls->dial;
    if (dial->state == DIAL_CLOSED) return;
    if (dial_step(dial, now_ms, calls->name)) {
        call_engine_handle_events(calls, now_ms);
        extend_stall_deadline(calls, now_ms);
        return;
    }
    if (dial->handshake_timed_out && calls->handshake_timeouts < DOUBLED_MAX) {
        calls->handshake_timeouts++;
    }
    call_engine_connection_lost(calls, now_ms, dial->why);
}

static void step_once(struct call_engine *calls, uint64_t now_ms)
{
    struct dial *dial = &calls->dial;
    /* Read before checking deadlines. If this process was stalled, a response may already be
     * waiting in the socket. */
    receive(calls, now_ms);
    while (expire_one(calls, now_ms, now_ms)) {
    }
    if (dial->state == DIAL_CLOSED) {
        if (open_calls_count(&calls->open) > 0 && now_ms >= calls->resume_at_ms) {
            (void)connect_next(calls, now_ms);
        }
        return;
    }
    if (calls->draining && (calls->open.sent.count == 0 || now_ms >= calls->drain_until_ms)) {
        call_engine_disconnect(calls, now_ms, false);
        calls->resume_at_ms = now_ms + endpoints_pause_ms(&calls->endpoints);
        return;
    }
    send_calls(calls, now_ms);
    if (dial->state == DIAL_OPEN && !dial_flush(dial)) {
        call_engine_connection_lost(calls, now_ms, dial->why);
        return;
    }
    check_liveness(calls, now_ms);
    run_scouts(calls, now_ms);
    prefetch_names(calls, now_ms);
}

void call_engine_step(struct call_engine *calls)
{
    calls->fresh = false;
    for (int i = 0; i < STEPS_MAX; i++) {
        enum dial_state before = calls->dial.state;
        uint32_t node_before = calls->node;
        uint64_t now_ms = os_now_ms();
        step_once(calls, now_ms);
        bool again = calls->dial.more || calls->dial.state != before || calls->node != node_before;
        if (calls->dial.state == DIAL_CLOSED) {
            again = open_calls_count(&calls->open) > 0 && now_ms >= calls->resume_at_ms;
        }
        if (!again) break;
    }
    run_done_callbacks(calls);
}

void call_engine_push(struct call_engine *calls)
{
    if (calls->dial.state != DIAL_OPEN || calls->draining) return;
    send_calls(calls, os_now_ms());
    calls->fresh = false;
    /* The polling thread will notice a failed connection. */
    (void)dial_flush(&calls->dial);
}

int call_engine_wait_fd(const struct call_engine *calls, short *events_out)
{
    *events_out = dial_events(&calls->dial);
    return dial_fd(&calls->dial);
}

/* Returns when the next paused call can be sent, or UINT64_MAX if sending is blocked. */
static uint64_t pause_over_ms(const struct call_engine *calls)
{
    if (calls->dial.state != DIAL_OPEN || calls->draining) return UINT64_MAX;
    if (calls->open.sent.count >= calls->sent_max) return UINT64_MAX;
    return open_calls_pause_ms(&calls->open);
}

uint64_t call_engine_due_ms(const struct call_engine *calls)
{
    const struct dial *dial = &calls->dial;
    if (calls->fresh || calls->over.first != NULL) return 0;
    uint64_t due = earlier(open_calls_deadline_ms(&calls->open), pause_over_ms(calls));
    switch (dial->state) {
    case DIAL_CLOSED:
        if (open_calls_count(&calls->open) > 0) due = earlier(due, calls->resume_at_ms);
        break;
    case DIAL_RESOLVING:
    case DIAL_CONNECTING: due = earlier(due, dial->address_deadline_ms); break;
    case DIAL_HANDSHAKE: due = earlier(due, dial->deadline_ms); break;
    case DIAL_OPEN:
        if (calls->draining) due = earlier(due, calls->drain_until_ms);
        if (calls->open.sent.count > 0) due = earlier(due, liveness_due_ms(calls));
        break;
    }
    return earlier(due,
                   calls->scouts != NULL ? scouts_due_ms(calls->scouts) : scouting_from_ms(calls));
}
