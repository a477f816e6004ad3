#include "rpc/client/call_events.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/cluster_id.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "rpc/client/os.h"
#include "rpc/client/values/safe_text.h"

/* After this many redirects, stay connected and let the node forward calls to the leader. */
#define REDIRECTS_MAX 3u
#define OVERLOADS_MAX 2u   /* Overload errors per call before trying another node. */
#define DRAIN_MS      250u /* How long a draining connection waits for outstanding responses. */
#define LATE_MS       900u /* Switch nodes after this long without a response to any call. */

/* ---- Finishing calls ---- */

void call_engine_finish(struct call_engine *calls, struct call *call, enum kth_status status)
{
    KTH_ASSERT(call->state != CALL_OVER);
    if (call_carries_list(call)) {
        call_sequence_end_list(&calls->open, call, status, &calls->over);
        return;
    }
    if (call_is_open(call)) open_calls_remove(&calls->open, call);
    call->state = CALL_OVER;
    call->status = status;
    call_list_add(&calls->over, call);
}

/* Fails a call that a node rejected. If an earlier attempt may have taken effect, the status
 * becomes KTH_ERR_UNKNOWN. Errors such as KTH_ERR_INVALID are kept, because the earlier attempt
 * must have been rejected too. */
static void finish_rejected(struct call_engine *calls, struct call *call, enum kth_status status,
                            struct slice text)
{
    safe_text_set(call->message, sizeof call->message, text, kth_status_text(status));
    bool same_at_each_node = status == KTH_ERR_INVALID || status == KTH_ERR_FORMAT ||
                             status == KTH_ERR_TOO_LARGE || status == KTH_ERR_VERSION;
    if (call->maybe_applied && call_is_write(call) && !same_at_each_node) status = KTH_ERR_UNKNOWN;
    call_engine_finish(calls, call, status);
}

/* ---- Connections ---- */

/* Stores an error message about the current node in calls->node_error. The message consists of the
 * node's address, @verb and the reason @why. If @why is empty, @otherwise is the reason. Keeps the
 * existing error if it came from another node and is more informative. */
static void set_node_error(struct call_engine *calls, enum node_error_rank rank, const char *verb,
                           struct slice why, const char *otherwise)
{
    char node[ENDPOINT_TEXT_SIZE];
    bool elsewhere = calls->node_error[0] != '\0' && calls->node_error_source != calls->node;
    if (elsewhere && (uint8_t)rank < calls->node_error_rank) return;
    calls->node_error_source = calls->node;
    calls->node_error_rank = (uint8_t)rank;
    endpoint_show(&calls->endpoints.nodes[calls->node], node);
    int size = snprintf(calls->node_error, sizeof calls->node_error, "%s%s%.32s", node,
                        calls->dial.uses_last_known ? " (last known address)" : "", verb);
    KTH_ASSERT(size > 0);
    KTH_ASSERT((size_t)size < sizeof calls->node_error);
    safe_text_set(calls->node_error + size, sizeof calls->node_error - (size_t)size, why,
                  otherwise);
}

/* Makes the current node the last one to try, and the same for its address within its host name. */
static void record_node_failure(struct call_engine *calls, uint64_t now_ms)
{
    endpoints_failed(&calls->endpoints, calls->node, now_ms);
    dial_skip_address(&calls->dial, &calls->endpoints.nodes[calls->node]);
}

/* Returns true if reconnecting may lead to another node. */
static bool has_other_node(const struct call_engine *calls)
{
    bool is_unlisted = calls->node == calls->endpoints.count; /* The client followed a hint. */
    return calls->endpoints.count > 1 || is_unlisted ||
           (calls->dial.address_count > 1 && !calls->endpoints.alone);
}

void call_engine_stop_scouts(struct call_engine *calls)
{
    scouts_free(calls->scouts, &calls->endpoints);
    calls->scouts = NULL;
}

void call_engine_disconnect(struct call_engine *calls, uint64_t now_ms, bool failed)
{
    /* This comes first, because a scout may know a better address than the next one. */
    if (failed) record_node_failure(calls, now_ms);
    call_engine_stop_scouts(calls);
    /* The failed node also goes behind the nodes whose scouts had no response yet. */
    if (failed) endpoints_defer(&calls->endpoints, calls->node);
    calls->node_id = calls->leader_id = 0;
    dial_abandon_upload(&calls->dial);
    dial_close(&calls->dial);
    open_calls_return_all(&calls->open);
    calls->draining = false;
    calls->ping_at_ms = calls->upload_ms = 0;
    calls->unanswered_since_ms = 0;
    calls->resume_at_ms = now_ms;
    if (failed) calls->resume_at_ms += endpoints_pause_ms(&calls->endpoints);
}

void call_engine_connection_lost(struct call_engine *calls, uint64_t now_ms, const char *why)
{
    /* Nodes may close idle connections, so that is not a failure. */
    bool idle = calls->dial.state == DIAL_OPEN && calls->open.sent.count == 0;
    enum node_error_rank rank =
        calls->dial.misconfigured ? NODE_ERROR_SETTINGS : NODE_ERROR_UNREACHABLE;
    if (!idle) set_node_error(calls, rank, ": ", slice_text(why), "lost");
    call_engine_disconnect(calls, now_ms, !idle);
}

/* Starts draining the connection. It closes after the last response or after DRAIN_MS. */
static void start_draining(struct call_engine *calls, uint64_t now_ms)
{
    if (calls->draining) return;
    calls->draining = true;
    calls->drain_until_ms = now_ms + DRAIN_MS;
}

void call_engine_record_timeout(struct call_engine *calls, uint64_t now_ms)
{
    if (calls->unanswered_since_ms == 0 || now_ms - calls->unanswered_since_ms < LATE_MS) return;
    if (calls->draining || !has_other_node(calls)) return;
    set_node_error(calls, NODE_ERROR_REPORTED, ": ", slice_of(NULL, 0),
                   "the node is not responding to requests");
    record_node_failure(calls, now_ms);
    start_draining(calls, now_ms);
}

bool call_engine_try_another(struct call_engine *calls, uint64_t now_ms)
{
    if (calls->endpoints.count == 1) return false;
    if (calls->dial.state != DIAL_OPEN || calls->draining) return true;
    record_node_failure(calls, now_ms);
    start_draining(calls, now_ms);
    return true;
}

/* Returns true if the client has a home cluster, and the connected node is in another cluster. */
static bool is_away(const struct call_engine *calls)
{
    uint64_t home_id = calls->endpoints.home_id;
    return home_id != 0 && calls->cluster_id != 0 && calls->cluster_id != home_id;
}

bool call_engine_check_cluster(struct call_engine *calls, struct call *call, uint64_t now_ms)
{
    char why[192] = "the node is not in a cluster yet; it is new, or is waiting to be added";
    uint64_t wanted = call->cluster_id != 0 ? call->cluster_id : calls->pinned_id;
    /* A node that was in no cluster at the handshake may join a cluster later. The engine would not
     * know that cluster's id, and so could neither check it nor set pinned_id. */
    bool needs_id = (calls->pins || calls->endpoints.home_id != 0) && !call->any_node;
    bool fits = calls->cluster_id != 0 ? !is_away(calls) : !needs_id;
    if (wanted != 0 ? calls->cluster_id == wanted : fits) return true;
    if (calls->cluster_id != 0) {
        (void)snprintf(
            why, sizeof why,
            "the node belongs to cluster %016" PRIx64 ", not to cluster %016" PRIx64 "%s",
            calls->cluster_id, wanted != 0 ? wanted : calls->endpoints.home_id,
            wanted != 0 ? "" : "; if the cluster was restored from a backup, restart this program");
    }
    set_node_error(calls, wanted != 0 ? NODE_ERROR_UNREACHABLE : NODE_ERROR_REPORTED, ": ",
                   slice_text(why), "");
    if (wanted != 0 && endpoints_are_foreign(&calls->endpoints, wanted)) {
        finish_rejected(calls, call, KTH_ERR_CONFLICT, slice_text(calls->node_error));
    }
    record_node_failure(calls, now_ms);
    start_draining(calls, now_ms);
    if (calls->open.sent.count == 0) calls->drain_until_ms = now_ms;
    return false;
}

/* ---- Nodes of 0.11.0, which lack QUERY_SELECT ---- */

/* The engine skips a node that is slow to connect, so each node gets a second chance. */
#define SEARCH_ROUNDS 2u

static void remember_members(struct call_engine *calls, struct slice members)
{
    if (calls->endpoints.count > 1) return;
    (void)snprintf(calls->search.members, sizeof calls->search.members, "%.*s", (int)members.size,
                   members.size > 0 ? (const char *)members.data : "");
}

/* Returns the address of the remembered member at @index, or an empty slice after the last one. */
static struct slice member_at(const struct call_engine *calls, uint32_t index)
{
    const char *at = calls->search.members;
    for (; index > 0 && *at != '\0'; index--) {
        at += strcspn(at, ",");
        if (*at == ',') at++;
    }
    return slice_of(at, strcspn(at, ","));
}

/* Sends @call to the next listed node or member, or fails the call if all of them were tried. A newer
 * node serves the call even as a follower, so the engine stays there instead of following the leader. A
 * stale query asks for the state of the listed nodes, and goes to no other member. */
static void search_newer_node(struct call_engine *calls, struct call *call, uint64_t now_ms)
{
    const uint32_t listed = calls->endpoints.count;
    uint32_t count = listed;
    while (!call->any_node && member_at(calls, count - listed).size > 0) {
        count++;
    }
    if (++call->old_nodes > SEARCH_ROUNDS * count) {
        finish_rejected(calls, call, KTH_ERR_VERSION,
                        slice_text("every reachable node runs 0.11.0 or older, and cannot select "
                                   "jobs for this client: upgrade the nodes first, or use the "
                                   "client of their release"));
        return;
    }
    open_calls_return(&calls->open, call, 0);
    if (calls->draining) return;
    const uint32_t next = calls->search.next++ % count;
    if (next < listed) {
        endpoints_prefer(&calls->endpoints, next);
    } else {
        (void)endpoints_hint(&calls->endpoints, member_at(calls, next - listed), now_ms);
    }
    calls->redirects = REDIRECTS_MAX;
    start_draining(calls, now_ms);
}

/* ---- Events ---- */

/* Handles a failed handshake, and returns true if it was with a last known address. Such a failure
 * proves nothing about the nodes behind the name, so the next connection to the name waits for DNS. */
static bool doubt_last_known(struct call_engine *calls)
{
    if (!calls->dial.uses_last_known) return false;
    calls->endpoints.nodes[calls->node].needs_lookup = true;
    return true;
}

/* Disconnects and returns true if a last known address led to a node of cluster @cluster_id, and
 * that cluster is neither the client's nor its successor. The cluster id is not recorded, so it
 * cannot become the client's home. */
static bool leave_stranger(struct call_engine *calls, uint64_t cluster_id, uint64_t now_ms)
{
    char why[96] = "the node is not in a cluster yet";
    uint64_t home_id = calls->dial.home_id;
    if (cluster_id == home_id || cluster_id_has_replaced(cluster_id, home_id)) return false;
    if (!doubt_last_known(calls)) return false;
    if (cluster_id != 0) {
        (void)snprintf(why, sizeof why,
                       "the node belongs to cluster %016" PRIx64 ", not to cluster %016" PRIx64,
                       cluster_id, home_id);
    }
    call_engine_connection_lost(calls, now_ms, why);
    return true;
}

static void on_welcome(struct call_engine *calls, const struct wire_welcome *welcome,
                       uint64_t now_ms)
{
    bool elsewhere = welcome->leader_id != 0 && welcome->leader_id != welcome->node_id;
    if (leave_stranger(calls, welcome->cluster_id, now_ms)) return;
    calls->endpoints.nodes[calls->node].needs_lookup = false;
    dial_welcomed(&calls->dial);
    call_engine_stop_scouts(calls);
    calls->node_id = welcome->node_id;
    calls->leader_id = welcome->leader_id;
    calls->cluster_id = welcome->cluster_id;
    endpoints_welcomed(&calls->endpoints, calls->node, welcome->cluster_id);
    calls->rejections = calls->handshake_timeouts = 0;
    calls->sent_max = welcome->in_flight_max;
    if (calls->sent_max > calls->sent_limit) calls->sent_max = calls->sent_limit;
    if (calls->sent_max == 0) calls->sent_max = 1;
    if (is_away(calls)) return;
    endpoints_learn(&calls->endpoints, welcome->nodes);
    remember_members(calls, welcome->nodes);
    if (elsewhere && calls->redirects < REDIRECTS_MAX && calls->open.leader_count > 0 &&
        endpoints_hint(&calls->endpoints, welcome->leader_address, now_ms)) {
        calls->redirects++;
        call_engine_disconnect(calls, now_ms, false);
    }
}

/* Fails all queued and paused calls. No call may be in flight. */
static void finish_all(struct call_engine *calls, enum kth_status status)
{
    struct call *call = open_calls_next(&calls->open, SIZE_MAX, UINT64_MAX);
    while (call != NULL) {
        finish_rejected(calls, call, status, slice_text(calls->node_error));
        call = open_calls_next(&calls->open, SIZE_MAX, UINT64_MAX);
    }
}

/* Fails all calls early if no node will ever serve this client. One authentication failure is
 * enough, because all nodes have the same users. (A node that cannot check a login yet returns
 * KTH_ERR_UNAVAILABLE instead.) A version error is final only if every node returns it, because
 * nodes may run different releases. A client with a home cluster asks a second node, because the
 * first address may have passed to a cluster with other users. */
static void give_up_if_hopeless(struct call_engine *calls, enum kth_status status)
{
    /* Only a lagging node's own HTTP port gets this status, and that port cannot change nodes. */
    if (status == KTH_ERR_BEHIND) finish_all(calls, KTH_ERR_UNAVAILABLE);
    if (status != KTH_ERR_VERSION && status != KTH_ERR_REFUSED) {
        calls->rejections = 0;
        return;
    }
    calls->rejections++;
    if (status == KTH_ERR_VERSION && calls->rejections < calls->endpoints.count) return;
    if (calls->endpoints.home_id != 0 && calls->endpoints.count > 1 && calls->rejections < 2) {
        return;
    }
    calls->rejections = 0;
    finish_all(calls, status);
}

/* Handles an error that ends the connection. */
static void on_connection_error(struct call_engine *calls, const struct wire_error *error,
                                uint64_t now_ms)
{
    bool greeting = calls->dial.state == DIAL_HANDSHAKE;
    bool never = error->status == KTH_ERR_VERSION || error->status == KTH_ERR_REFUSED;
    if (!never) (void)endpoints_hint(&calls->endpoints, error->leader_address, now_ms);
    set_node_error(calls, never ? NODE_ERROR_SETTINGS : NODE_ERROR_REPORTED,
                   CALL_CONNECTION_REJECTED, error->text, kth_status_text(error->status));
    call_engine_disconnect(calls, now_ms, true);
    /* This node has applied a change of access, so it knows the new access token. Others may lag. */
    if (!greeting && error->status == KTH_ERR_REFUSED) {
        endpoints_prefer(&calls->endpoints, calls->node);
    }
    if (greeting && never && doubt_last_known(calls)) return;
    if (greeting) give_up_if_hopeless(calls, error->status);
}

static void on_goodbye(struct call_engine *calls, const struct wire_error *error, uint64_t now_ms)
{
    /* An idle timeout is not a node failure. */
    if (error->status != KTH_ERR_TIMEOUT) {
        set_node_error(calls, NODE_ERROR_UNREACHABLE, " is closing the connection: ", error->text,
                       kth_status_text(error->status));
        record_node_failure(calls, now_ms);
        (void)endpoints_hint(&calls->endpoints, error->leader_address, now_ms);
    }
    start_draining(calls, now_ms);
}

/* Returns true if a retried delete found nothing to delete. The earlier attempt, whose response was
 * lost, is then assumed to have succeeded. */
static bool is_already_deleted(const struct call *call, enum kth_status status)
{
    bool deletes = command_info(call->type)->kind == COMMAND_KIND_DELETES;
    return call->maybe_applied && deletes && status == KTH_ERR_NOT_FOUND;
}

/* Finishes @call with @result. Returns false if the result does not match the command. */
static bool on_result(struct call_engine *calls, struct call *call, struct slice result)
{
    struct result_header header;
    if (result_decode(result, &header) != KTH_OK || header.type != call->type) return false;
    call->answered_by = calls->cluster_id;
    if (calls->pins && calls->pinned_id == 0) calls->pinned_id = calls->cluster_id;
    if (!call->any_node && calls->endpoints.home_id == 0) {
        calls->endpoints.home_id = calls->cluster_id;
    }
    if (is_already_deleted(call, header.status)) header.status = KTH_OK;
    if (header.status != KTH_OK) {
        safe_text_set(call->message, sizeof call->message, header.text,
                      kth_status_text(header.status));
        call_engine_finish(calls, call, header.status);
        return true;
    }
    if (header.body.size > 0) {
        call->answer = malloc(header.body.size);
        if (call->answer == NULL) {
            /* The command took effect, and a retry will return the same result. */
            (void)snprintf(call->message, sizeof call->message,
                           "not enough memory for the response");
            call_engine_finish(calls, call, call_is_write(call) ? KTH_ERR_UNKNOWN : KTH_ERR_NOMEM);
            return true;
        }
        memcpy(call->answer, header.body.data, header.body.size);
    }
    call->body = slice_of(call->answer, header.body.size);
    call->message[0] = '\0';
    call_engine_finish(calls, call, KTH_OK);
    return true;
}

/* Returns true if the client may use only one node, and that node is permanently unavailable. A
 * node that merely has no leader sends the default message for KTH_ERR_UNAVAILABLE, so any other
 * message means a permanent error. */
static bool is_permanent_error(const struct call_engine *calls, const struct wire_error *error)
{
    return calls->endpoints.alone && error->status == KTH_ERR_UNAVAILABLE &&
           !slice_equal(error->text, slice_text(kth_status_text(error->status)));
}

static void record_failed_attempt(struct call_engine *calls, struct call *call,
                                  const struct wire_error *error, bool maybe_applied)
{
    set_node_error(calls, NODE_ERROR_REPORTED, " responded: ", error->text,
                   kth_status_text(error->status));
    call->attempts++;
    call->old_nodes = 0;
    if (maybe_applied) call->maybe_applied = true;
}

/* Retries or fails @call after an error that came from the node instead of the state machine. */
static void on_call_error(struct call_engine *calls, struct call *call,
                          const struct wire_error *error, uint64_t now_ms)
{
    bool move = false;          /* Try another node. */
    bool maybe_applied = false; /* The call may have taken effect. */
    bool pause = true;
    switch (error->status) {
    case KTH_ERR_NOT_LEADER:
        move = true;
        pause = !endpoints_hint(&calls->endpoints, error->leader_address, now_ms) ||
                calls->redirects >= REDIRECTS_MAX;
        calls->redirects++;
        break;
    case KTH_ERR_UNAVAILABLE: move = has_other_node(calls); break;
    case KTH_ERR_OVERLOADED:
    case KTH_ERR_NOMEM:
        /* Reconnecting costs the node more than waiting, so move only if the overload persists. */
        move = calls->endpoints.count > 1 && call->attempts >= OVERLOADS_MAX;
        break;
    case KTH_ERR_SHUTDOWN:
        move = true;
        pause = false;
        (void)endpoints_hint(&calls->endpoints, error->leader_address, now_ms);
        break;
    case KTH_ERR_IO:
    case KTH_ERR_CLOSED:
        move = true;
        maybe_applied = true;
        break;
    case KTH_ERR_TIMEOUT: call_engine_record_timeout(calls, now_ms); break;
    case KTH_ERR_UNKNOWN:
        maybe_applied = true;
        /* A node that knows no leader may be partitioned. */
        move = error->leader_id == 0 && has_other_node(calls);
        break;
    case KTH_OK:
    case KTH_ERR_BUSY:
    case KTH_ERR_LIMIT:
    case KTH_ERR_FENCED:
    case KTH_ERR_NOT_FOUND:
    case KTH_ERR_FORMAT:
    case KTH_ERR_INVALID:
    case KTH_ERR_EXISTS:
    case KTH_ERR_CONFLICT:
    case KTH_ERR_STATE:
    case KTH_ERR_EXECUTING:
    case KTH_ERR_NOSPACE:
    case KTH_ERR_VERSION:
    case KTH_ERR_TOO_LARGE:
    case KTH_ERR_MISUSE:
    case KTH_ERR_CORRUPT:
    case KTH_ERR_SESSION:
    case KTH_ERR_REFUSED:
    case KTH_ERR_BEHIND:
    case KTH_ERR_SCHEDULES:
    case KTH_ERR_NOT_EMPTY:
    case KTH_ERR_BATCHES:
    case KTH_ERR_SPOOLED:
    case KTH_ERR_QUEUES:
    case KTH_ERR_SESSIONS:
    case KTH_ERR_LEASES:
    case KTH_ERR_MEMORY:
    case KTH_ERR_DUPLICATE: finish_rejected(calls, call, error->status, error->text); return;
    }
    record_failed_attempt(calls, call, error, maybe_applied);
    uint32_t pause_ms = pause ? endpoints_backoff_ms(&calls->endpoints, call->attempts) : 0;
    open_calls_return(&calls->open, call, now_ms + pause_ms);
    if (move && !calls->draining) {
        record_node_failure(calls, now_ms);
        start_draining(calls, now_ms);
    }
}

/* Marks the node as healthy after a result. */
static void record_success(struct call_engine *calls)
{
    endpoints_succeeded(&calls->endpoints, calls->node);
    calls->redirects = 0;
    calls->node_error[0] = '\0';
}

/* Returns true if @event is a response. A timeout error does not count. */
static bool is_answer(const struct protocol_event *event)
{
    return event->type == PROTOCOL_RESULT ||
           (event->type == PROTOCOL_ERROR && event->error.status != KTH_ERR_TIMEOUT);
}

/* Handles input that is malformed or did not come from a Kathikon node. */
static void on_broken(struct call_engine *calls, const struct protocol_event *event,
                      uint64_t now_ms)
{
    bool greeting = calls->dial.state == DIAL_HANDSHAKE;
    set_node_error(calls, greeting ? NODE_ERROR_SETTINGS : NODE_ERROR_REPORTED, ": ",
                   slice_text(event->why), "lost");
    call_engine_disconnect(calls, now_ms, true);
    if (greeting && doubt_last_known(calls)) return;
    if (greeting) give_up_if_hopeless(calls, event->status);
    if (event->status == KTH_ERR_MISUSE) endpoints_note_http(&calls->endpoints, calls->node);
    if (endpoints_are_http(&calls->endpoints)) finish_all(calls, KTH_ERR_TIMEOUT);
}

/* Sends @call again in an older form if the cluster lacks the newer one, or else handles the @error. */
static void on_error(struct call_engine *calls, struct call *call, const struct wire_error *error,
                     uint64_t now_ms)
{
    if (error->status == KTH_ERR_FORMAT && query_wants_links(buffer_slice(&call->command))) {
        call->lacks_links = true;
        open_calls_return(&calls->open, call, now_ms);
    } else if (error->status == KTH_ERR_FORMAT && call->type == QUERY_SELECT) {
        search_newer_node(calls, call, now_ms);
    } else if (is_permanent_error(calls, error)) {
        finish_rejected(calls, call, error->status, error->text);
    } else if (error->status == KTH_ERR_VERSION && command_drop_report(&call->command)) {
        open_calls_return(&calls->open, call, now_ms);
    } else {
        on_call_error(calls, call, error, now_ms);
    }
}

static void handle_event(struct call_engine *calls, const struct protocol_event *event,
                         uint64_t now_ms)
{
    struct call *call = NULL;
    /* Restart the timer for the remaining calls in flight. */
    if (is_answer(event)) calls->unanswered_since_ms = calls->open.sent.count > 1 ? now_ms : 0;
    switch (event->type) {
    case PROTOCOL_WELCOME: on_welcome(calls, &event->welcome, now_ms); break;
    case PROTOCOL_GOODBYE: on_goodbye(calls, &event->error, now_ms); break;
    case PROTOCOL_PONG: break;
    case PROTOCOL_RESULT:
        /* An unknown request id belongs to a call that has already finished. */
        call = open_calls_find(&calls->open, event->request_id);
        if (call == NULL) break;
        if (!calls->draining) record_success(calls);
        if (!on_result(calls, call, event->result)) {
            call_engine_connection_lost(calls, now_ms, "the node sent a malformed response");
        }
        break;
    case PROTOCOL_ERROR:
        if (event->request_id == 0) {
            on_connection_error(calls, &event->error, now_ms);
            break;
        }
        call = open_calls_find(&calls->open, event->request_id);
        if (call == NULL) break;
        on_error(calls, call, &event->error, now_ms);
        break;
    case PROTOCOL_BROKEN: on_broken(calls, event, now_ms); break;
    }
}

void call_engine_handle_events(struct call_engine *calls, uint64_t now_ms)
{
    struct protocol_event event;
    while (calls->dial.state >= DIAL_HANDSHAKE && protocol_next(&calls->dial.protocol, &event)) {
        handle_event(calls, &event, now_ms);
    }
}
