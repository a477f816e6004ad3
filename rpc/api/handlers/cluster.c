/* cluster.c - Routes for cluster status, membership changes and other cluster operations. */
#include <stdlib.h>

#include "raft_fsm/base/limits.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "rpc/api/api_internal.h"
#include "rpc/api/routes.h"
#include "rpc/client/os.h"
#include "rpc/json/json_read.h"
#include "rpc/json/queue_json.h"
#include "rpc/json/reports/usage_json.h"

#define POLL_MS 200u /* Poll interval while a node catches up or a snapshot is written. */

/* ---- Show ---- */

#define NODES_MAX 16u /* The response includes statistics for at most this many nodes. */

struct node_report {
    uint64_t id;
    uint64_t age_ms;
    struct vitals vitals; /* Its version string is copied to `version`. */
    char version[32];
};

/* The results that GET /v1/cluster has collected so far from its several queries. */
struct cluster_view {
    struct stats_result stats;
    struct vitals_row leader; /* The version field is not valid. */
    uint32_t count;
    struct node_report nodes[NODES_MAX];
};

static void put_vitals(struct json_out *out, const struct cluster_view *view, uint64_t id)
{
    uint32_t at = 0;
    while (at < view->count && view->nodes[at].id != id) {
        at++;
    }
    json_put_key(out, "vitals");
    if (at == view->count) {
        json_put_null(out);
        return;
    }
    const struct vitals *vitals = &view->nodes[at].vitals;
    json_open_object(out);
    json_add_u64(out, "age_ms", view->nodes[at].age_ms);
    json_add_text(out, "version", slice_text(view->nodes[at].version));
    json_add_u64(out, "start_at_ms", vitals->start_ms);
    json_add_u64(out, "applied_index", vitals->applied_index);
    json_add_u64(out, "disk_free_bytes", vitals->disk_free_bytes);
    json_add_u64(out, "disk_bytes", vitals->disk_bytes);
    json_add_u64(out, "memory_bytes", vitals->memory_bytes);
    json_add_u64(out, "state_bytes", vitals->state_bytes);
    json_add_u64(out, "cpu_percent", (vitals->cpu_permille + 5) / 10);
    json_add_u64(out, "log_write_p99_us", vitals->log_write_p99_us);
    json_close_object(out);
}

static void put_node(struct json_out *out, const struct cluster_view *view,
                     const struct member_row *row)
{
    static const char *const roles[] = {"joining", "voter", "standby"};
    uint64_t lag_ms = 0;
    json_open_object(out);
    json_add_u64(out, "id", row->id);
    json_add_text(out, "role", slice_text(roles[row->role % 3]));
    json_add_bool(out, "leader", row->is_leader);
    json_add_bool(out, "self", row->is_self);
    json_add_bool(out, "connected", row->connected);
    json_add_text(out, "state", row->state);
    json_add_u64(out, "term", row->term);
    json_add_u64(out, "last_index", row->last_index);
    json_add_u64(out, "applied_index", row->applied_index);
    bool is_known = row->is_leader || vitals_lag_find(&view->leader, row->id, &lag_ms);
    json_add_u64_or_null(out, "lag_ms", is_known, lag_ms);
    json_add_text(out, "peer_address", row->peer_address);
    json_add_text(out, "client_address", row->client_address);
    put_vitals(out, view, row->id);
    json_close_object(out);
}

static void put_stats(struct json_out *out, const struct stats_result *stats)
{
    queue_json_counts(out, stats->counts);
    json_add_u64(out, "queues", stats->queues);
    json_add_u64(out, "sessions", stats->sessions);
    json_add_u64(out, "tombstones", stats->tombstones);
    json_add_u64(out, "enqueued", stats->enqueued);
    json_add_u64(out, "completed_total", stats->completed_total);
    json_add_u64(out, "failed_total", stats->failed_total);
    json_add_u64(out, "expired_total", stats->expired_total);
    json_add_u64(out, "applied_index", stats->applied_index);
    json_add_u64(out, "wall_ms", stats->wall_ms);
    json_add_u64(out, "state_bytes", stats->state_bytes);
    json_add_u64(out, "level", stats->level);
    json_add_u64(out, "level_known", stats->level_known);
}

/* There is a single replication group. The response uses an array to allow for more. */
static void put_groups(struct json_out *out, uint64_t leader)
{
    json_add_array(out, "groups");
    json_open_object(out);
    json_add_u64_or_null(out, "leader", leader != 0, leader);
    json_close_object(out);
    json_close_array(out);
}

static void on_nodes(struct api_request *request)
{
    struct reader reader;
    struct member_row row;
    uint64_t leader = 0;
    struct json_out *out = api_object(request);
    const struct cluster_view *view = request->handler_state;
    put_stats(out, &view->stats);
    json_add_array(out, "nodes");
    reader_init(&reader, request->upstream.call.body);
    for (uint16_t left = read_u16(&reader); left > 0 && member_row_next(&reader, &row); left--) {
        put_node(out, view, &row);
        if (row.is_leader) leader = row.id;
    }
    if (!reader_done(&reader)) {
        api_reject_bad_result(request);
        return;
    }
    json_close_array(out);
    put_groups(out, leader);
    api_respond_object(request, 200);
}

static void on_vitals(struct api_request *request)
{
    struct cluster_view *view = request->handler_state;
    struct reader reader;
    struct vitals_row row;
    reader_init(&reader, request->upstream.call.body);
    for (uint16_t left = read_u16(&reader); left > 0 && vitals_row_next(&reader, &row); left--) {
        vitals_pick_leader(&view->leader, &row);
        if (view->count == NODES_MAX) continue;
        struct node_report *node = &view->nodes[view->count++];
        *node = (struct node_report){.id = row.id, .age_ms = row.age_ms, .vitals = row.vitals};
        size_t size = row.vitals.version.size;
        if (size >= sizeof node->version) size = sizeof node->version - 1;
        if (size > 0) memcpy(node->version, row.vitals.version.data, size);
    }
    if (!reader_done(&reader)) {
        api_reject_bad_result(request);
        return;
    }
    command_encode_query_plain(api_command(request), QUERY_CLUSTER);
    api_call(request, on_nodes);
}

static void on_stats(struct api_request *request)
{
    struct cluster_view view = {.count = 0};
    if (api_reject_if_bad_result(request,
                                 stats_result_decode(request->upstream.call.body, &view.stats))) {
        return;
    }
    if (!api_state_copy(request, &view, sizeof view)) return;
    command_encode_query_plain(api_command(request), QUERY_VITALS);
    api_call(request, on_vitals);
}

void cluster_show(struct api_request *request)
{
    command_encode_query_plain(api_command(request), QUERY_STATS);
    api_call(request, on_stats);
}

/* ---- Usage ---- */

static void on_usage(struct api_request *request)
{
    const struct call *call = &request->upstream.call;
    struct usage_result usage;
    if (api_reject_if_bad_result(request, usage_result_decode(call->body, &usage))) return;
    usage_json(api_object(request), &usage);
    api_respond_object(request, 200);
}

void cluster_usage(struct api_request *request)
{
    command_encode_query_plain(api_command(request), QUERY_USAGE);
    api_call(request, on_usage);
}

/* ---- Changes ---- */

/* The state of a request that changes the membership. The request can poll until the node is a
 * voter. */
struct pending_change {
    uv_timer_t timer;
    struct query_change change;
    bool changed;
    bool votes;             /* The node has become a voter. */
    uint64_t wait_until_ms; /* When to stop waiting for the node to become a voter. 0: no wait. */
};

static void on_timer_closed(uv_handle_t *handle)
{
    free(handle->data);
}

static void pending_change_free(void *handler_state)
{
    struct pending_change *pending = handler_state;
    pending->timer.data = pending;
    uv_close((uv_handle_t *)&pending->timer, on_timer_closed);
}

static void respond_change(struct api_request *request)
{
    const struct pending_change *pending = request->handler_state;
    struct json_out *out = api_object(request);
    json_add_bool(out, "changed", pending->changed);
    if (pending->wait_until_ms > 0) json_add_bool(out, "voter", pending->votes);
    api_respond_object(request, 200);
}

static void poll_role(struct api_request *request);

static void on_role(struct api_request *request)
{
    struct pending_change *pending = request->handler_state;
    struct reader reader;
    struct member_row row;
    reader_init(&reader, request->upstream.call.body);
    for (uint16_t left = read_u16(&reader); left > 0 && member_row_next(&reader, &row); left--) {
        if (row.id == pending->change.id) pending->votes = row.role == MEMBER_VOTER;
    }
    if (!reader_done(&reader)) {
        api_reject_bad_result(request);
    } else if (pending->votes || os_now_ms() >= pending->wait_until_ms) {
        respond_change(request);
    } else {
        poll_role(request);
    }
}

static void on_role_timer(uv_timer_t *timer)
{
    struct api_request *request = timer->data;
    request->deadline_ms = os_now_ms() + REQUEST_TIMEOUT_MS;
    command_encode_query_plain(api_command(request), QUERY_CLUSTER);
    api_call(request, on_role);
}

static void poll_role(struct api_request *request)
{
    struct pending_change *pending = request->handler_state;
    (void)uv_timer_start(&pending->timer, on_role_timer, POLL_MS, 0);
}

static void send_change(struct api_request *request);

static void on_again(uv_timer_t *timer)
{
    send_change(timer->data);
}

static void on_change(struct api_request *request)
{
    struct pending_change *pending = request->handler_state;
    enum change_outcome outcome;
    if (api_reject_if_bad_result(request,
                                 change_result_decode(request->upstream.call.body, &outcome))) {
        return;
    }
    if (outcome == CHANGE_UNDER_WAY) {
        (void)uv_timer_start(&pending->timer, on_again, POLL_MS, 0);
        return;
    }
    pending->changed = outcome == CHANGE_MADE;
    if (pending->wait_until_ms > 0) {
        poll_role(request);
    } else {
        respond_change(request);
    }
}

/* Makes the next poll the last one, because the port is closing. */
static void on_stop(struct api_request *request)
{
    struct pending_change *pending = request->handler_state;
    if (pending->wait_until_ms > 0) pending->wait_until_ms = 1;
}

static void send_change(struct api_request *request)
{
    const struct pending_change *pending = request->handler_state;
    command_encode_query_change(api_command(request), &pending->change);
    api_call(request, on_change);
}

/* Starts a cluster change. @votes means that the change makes a node a voter. The client can then
 * pass wait_ms to wait until the node is a voter. */
static void change(struct api_request *request, const struct query_change *change, bool votes)
{
    struct field_error fault = {.status = KTH_OK};
    uint64_t wait_ms = api_number(request, "wait_ms", KTH_WAIT_MS_MAX, 0, &fault);
    if (api_reject_if_invalid(request, &fault)) return;
    struct pending_change *pending = api_state_alloc(request, sizeof *pending, pending_change_free);
    if (pending == NULL) return;
    pending->change = *change;
    if (votes && wait_ms > 0) pending->wait_until_ms = os_now_ms() + wait_ms;
    (void)uv_timer_init(request->api->options.loop, &pending->timer);
    pending->timer.data = request;
    request->on_stop = on_stop;
    send_change(request);
}

/* Returns the node id in the path. If the id is invalid, rejects the request and returns 0. */
static uint64_t node_of(struct api_request *request)
{
    uint64_t id = 0;
    if (json_u64(request->names[0], &id) && id > 0 && id <= INT64_MAX) return id;
    api_reject(request, KTH_ERR_INVALID, "id",
               "invalid node id in the path: expected a positive integer");
    return 0;
}

static void change_at(struct api_request *request, enum cluster_action action, bool needs_address)
{
    static const char *const keys[] = {"address"};
    struct fields fields;
    uint64_t id = node_of(request);
    if (id == 0) return;
    fields_init(&fields, request->body, keys, 1, &request->texts);
    if (needs_address) field_need(&fields, 0);
    const struct query_change wanted = {.action = (uint8_t)action,
                                        .id = id,
                                        .address = field_text(&fields, 0, KTH_MEMBER_ADDRESS_MAX)};
    if (!api_reject_if_invalid(request, &fields.fault)) change(request, &wanted, true);
}

void node_add(struct api_request *request)
{
    change_at(request, CLUSTER_ADD, true);
}

void node_replace(struct api_request *request)
{
    change_at(request, CLUSTER_REPLACE, false);
}

void node_remove(struct api_request *request)
{
    const struct query_change wanted = {.action = CLUSTER_REMOVE, .id = node_of(request)};
    if (wanted.id != 0) change(request, &wanted, false);
}

void node_change(struct api_request *request)
{
    static const char *const keys[] = {"role"};
    static const char *const roles[] = {"voter", "standby", NULL};
    struct fields fields;
    uint64_t id = node_of(request);
    if (id == 0) return;
    fields_init(&fields, request->body, keys, 1, &request->texts);
    field_need(&fields, 0);
    bool voter = field_word(&fields, 0, roles, 0) == 0;
    const struct query_change wanted = {.action = voter ? CLUSTER_VOTER : CLUSTER_STANDBY,
                                        .id = id};
    if (!api_reject_if_invalid(request, &fields.fault)) change(request, &wanted, voter);
}

void cluster_transfer(struct api_request *request)
{
    static const char *const keys[] = {"node"};
    struct fields fields;
    fields_init(&fields, request->body, keys, 1, &request->texts);
    const struct query_change wanted = {.action = CLUSTER_TRANSFER,
                                        .id = field_number(&fields, 0, 1, INT64_MAX, 0)};
    if (!api_reject_if_invalid(request, &fields.fault)) change(request, &wanted, false);
}

void cluster_snapshot(struct api_request *request)
{
    change(request, &(struct query_change){.action = CLUSTER_SNAPSHOT}, false);
}

/* ---- The feature level ---- */

static void on_level(struct api_request *request)
{
    uint32_t level = 0;
    const struct stats_result *before = request->handler_state;
    if (api_reject_if_bad_result(request,
                                 level_result_decode(request->upstream.call.body, &level))) {
        return;
    }
    struct json_out *out = api_object(request);
    json_add_u64(out, "before", before->level);
    json_add_u64(out, "level", level);
    api_respond_object(request, 200);
}

/* Raises the feature level to the highest that this node supports. The leader rejects the command
 * if another node does not support that level. */
static void on_upgrade_stats(struct api_request *request)
{
    struct stats_result stats;
    if (api_reject_if_bad_result(request,
                                 stats_result_decode(request->upstream.call.body, &stats))) {
        return;
    }
    if (!api_state_copy(request, &stats, sizeof stats)) return;
    command_encode_level(api_command(request), &(struct command_level){.level = stats.level_known});
    api_call(request, on_level);
}

void cluster_upgrade(struct api_request *request)
{
    command_encode_query_plain(api_command(request), QUERY_STATS);
    api_call(request, on_upgrade_stats);
}
