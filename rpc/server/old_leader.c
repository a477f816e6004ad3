#include "rpc/server/old_leader.h"

#include <stdlib.h>
#include <string.h>

#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "rpc/server/server_internal.h"

/* The query that the leader responds to next. */
enum step { STEP_SELECT, STEP_BARRIER, STEP_INDEX, STEP_COMMIT };

bool old_leader_prepare(struct request *request, struct slice bytes)
{
    if (request->type != QUERY_SELECT || request->selection.bytes != NULL) return true;
    uint8_t *copy = malloc(bytes.size);
    if (copy == NULL) return false;
    request->selection.bytes = memcpy(copy, bytes.data, bytes.size);
    request->selection.size = (uint32_t)bytes.size;
    request->connection->server->memory += bytes.size;
    return true;
}

/* Returns the applied index of the node that sent @result to a QUERY_CLUSTER, or 0 if it has none. */
static uint64_t applied_index_of(struct slice result)
{
    struct result_header header;
    struct member_row row;
    struct reader rows;
    if (result_decode(result, &header) != KTH_OK || header.status != KTH_OK) return 0;
    reader_init(&rows, header.body);
    for (uint16_t left = read_u16(&rows); left > 0 && member_row_next(&rows, &row); left--) {
        if (row.is_self) return row.applied_index;
    }
    return 0;
}

/* Sends the query of the step after the current one. Returns false if @link cannot take it. */
static bool send_next(struct forward_link *link, struct request *request)
{
    struct buffer query;
    buffer_init(&query, FRAME_HELLO_BYTES_MAX);
    if (++request->selection.step == STEP_INDEX) {
        command_encode_query_plain(&query, QUERY_CLUSTER);
    } else {
        command_encode_query_page(&query, QUERY_USERS, &(struct query_page){.limit = 1});
    }
    bool is_sent = !query.failed && forward_link_has_capacity(link) &&
                   forward_link_send(link, request, buffer_slice(&query));
    buffer_release(&query);
    return is_sent;
}

/* Returns true if the leader cannot decode a query, although this node could. */
static bool is_unknown_query(const struct frame *response)
{
    struct wire_error error;
    return response->type == FRAME_ERROR &&
           wire_error_decode(response->payload, &error) == KTH_OK && error.status == KTH_ERR_FORMAT;
}

enum old_leader_action old_leader_on_response(struct forward_link *link, struct request *request,
                                              const struct frame *response)
{
    const enum step step = request->selection.step;
    if (request->type != QUERY_SELECT) return OLD_LEADER_RESPOND;
    if (step == STEP_SELECT ? !is_unknown_query(response) : response->type == FRAME_ERROR) {
        return OLD_LEADER_RESPOND;
    }
    if (step == STEP_INDEX) request->selection.read_index = applied_index_of(response->payload);
    if (step != STEP_COMMIT && send_next(link, request)) return OLD_LEADER_HANDLED;
    if (request->selection.read_index != 0) return OLD_LEADER_SERVE;
    request_fail(request, KTH_ERR_UNAVAILABLE, NULL);
    return OLD_LEADER_HANDLED;
}
