#include "client/lib/calls/member_lag.h"

#include "raft_fsm/command/types/history_queries.h"

void member_lag_fetch(struct kth_client *client, const struct kth_member_list *list,
                      uint64_t *lag_ms_out)
{
    struct call call;
    struct reader reader;
    struct vitals_row row;
    struct vitals_row leader = {.id = 0};
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    call.any_node = true;
    command_encode_query_plain(&call.command, QUERY_VITALS);
    if (client_request(client, &call) == KTH_OK) {
        reader_init(&reader, call.body);
        uint16_t left = read_u16(&reader);
        for (; left > 0 && vitals_row_next(&reader, &row); left--) {
            vitals_pick_leader(&leader, &row);
        }
    }
    for (size_t i = 0; i < list->count; i++) {
        lag_ms_out[i] = list->members[i].leader ? 0 : LAG_UNKNOWN;
        if (list->members[i].leader) continue;
        (void)vitals_lag_find(&leader, list->members[i].id, &lag_ms_out[i]);
    }
    call_release(&call);
}
