#include "raft_fsm/command/types/cluster_commands.h"

#include "raft_fsm/command/decode.h"
#include "raft_fsm/command/fields.h"
#include "raft_fsm/command/result.h"

static_assert(KTH_MEMBER_ADDRESS_MAX == 238, "texts");

static bool is_printable(struct slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] <= ' ' || text.data[i] > '~') return false;
    }
    return true;
}

static const char *change_error(const struct query_change *query)
{
    bool of_node = (query->action >= CLUSTER_ADD && query->action <= CLUSTER_REPLACE) ||
                   query->action >= CLUSTER_STANDBY;
    bool adds = query->action == CLUSTER_ADD || query->action == CLUSTER_ADD_STANDBY;
    bool has_address = adds || query->action == CLUSTER_REPLACE;
    if (query->action < CLUSTER_ADD || query->action > CLUSTER_ADD_STANDBY) {
        return "the value of 'action' is unknown; it must be 1 to 8";
    }
    if (of_node && query->id == 0) return "id is 0; a node id must be at least 1";
    if (query->id > INT64_MAX) return "id is out of range; it must be below 2^63";
    if (query->action == CLUSTER_SNAPSHOT && query->id != 0) return "id must be 0 for a snapshot";
    if (query->address.size > KTH_MEMBER_ADDRESS_MAX) return "address is longer than 238 bytes";
    if (!is_printable(query->address)) return "address must be host:port, without spaces";
    if (adds && query->address.size == 0) return "address is missing";
    if (!has_address && query->address.size > 0) {
        return "address is allowed only for add and replace";
    }
    return NULL;
}

enum kth_status validate_query_change(const struct query_change *query, const char **why)
{
    const char *fault = change_error(query);
    if (fault != NULL) return reject(fault, why);
    return KTH_OK;
}

void change_result_encode(struct buffer *to, enum change_outcome outcome)
{
    size_t begin = result_begin(to, QUERY_CHANGE);
    buffer_put_u8(to, (uint8_t)outcome);
    result_end(to, begin);
}

enum kth_status change_result_decode(struct slice body, enum change_outcome *outcome_out)
{
    if (body.size != 1 || body.data[0] > CHANGE_UNDER_WAY) return KTH_ERR_FORMAT;
    *outcome_out = (enum change_outcome)body.data[0];
    return KTH_OK;
}

bool lost_member_is_valid(uint64_t id, struct slice address)
{
    return id != 0 && address.size <= KTH_MEMBER_ADDRESS_MAX && is_printable(address);
}

enum kth_status validate_lost_member(const struct command_lost_member *member, const char **why)
{
    if (lost_member_is_valid(member->id, member->address)) return KTH_OK;
    return reject("id must be at least 1, and address at most 238 printable bytes", why);
}

enum kth_status validate_clock_lead(const struct command_clock_lead *lead, const char **why)
{
    if (lead->end_ms >= 1 && lead->end_ms <= CLOCK_LEAD_END_MS_MAX) return KTH_OK;
    return reject("end_ms is out of range; it must be 1 to 4054436812799984", why);
}

ROW_CODEC(lost_member_row, lost_member_is_valid(it->id, it->address))
