/* cluster.c - Cluster administration. Any node accepts a change, and the leader carries it out. */
#include "client/lib/calls/cluster.h"

#include <string.h>

#include "rpc/client/os.h"

static enum kth_status request_change(struct kth_client *client, enum cluster_action action,
                                      uint64_t id, const char *address,
                                      enum change_outcome *outcome_out)
{
    struct query_change query = {
        .action = (uint8_t)action, .id = id, .address = slice_text(address)};
    struct call call;
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    command_encode_query_change(&call.command, &query);
    enum kth_status status = client_request(client, &call);
    if (status == KTH_OK && change_result_decode(call.body, outcome_out) != KTH_OK) {
        status = client_fail_format(client, "a cluster change");
    }
    call_release(&call);
    return status;
}

/* Requests a cluster change, and polls for as long as the leader reports that the change is in
 * progress. Taking a snapshot, for example, can be slow. */
static enum kth_status change(struct kth_client *client, enum cluster_action action, uint64_t id,
                              const char *address, bool *changed_out)
{
    enum change_outcome outcome = CHANGE_NONE;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    uint64_t end_ms = os_now_ms() + CLIENT_SNAPSHOT_MS_MAX;
    enum kth_status status = request_change(client, action, id, address, &outcome);
    while (status == KTH_OK && outcome == CHANGE_UNDER_WAY) {
        if (os_now_ms() >= end_ms) {
            return client_fail(client, KTH_ERR_TIMEOUT,
                               "the leader did not finish its snapshot within an hour; check that "
                               "node's disk and log");
        }
        status = request_change(client, action, id, address, &outcome);
    }
    if (status == KTH_OK && changed_out != NULL) *changed_out = outcome == CHANGE_MADE;
    return status;
}

static enum kth_status change_at(struct kth_client *client, enum cluster_action action, uint64_t id,
                                 const char *address, bool *changed_out)
{
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (address == NULL) return client_fail(client, KTH_ERR_MISUSE, "address is NULL");
    if (strlen(address) > KTH_MEMBER_ADDRESS_MAX) {
        return client_fail(client, KTH_ERR_INVALID, "address is longer than %u bytes",
                           KTH_MEMBER_ADDRESS_MAX);
    }
    return change(client, action, id, address, changed_out);
}

enum kth_status kth_cluster_add(struct kth_client *client, uint64_t id, const char *address,
                                bool *changed_out)
{
    return change_at(client, CLUSTER_ADD, id, address, changed_out);
}

enum kth_status client_add_standby(struct kth_client *client, uint64_t id, const char *address,
                                   bool *changed_out)
{
    return change_at(client, CLUSTER_ADD_STANDBY, id, address, changed_out);
}

enum kth_status kth_cluster_replace(struct kth_client *client, uint64_t id, const char *address,
                                    bool *changed_out)
{
    return change_at(client, CLUSTER_REPLACE, id, address, changed_out);
}

enum kth_status kth_cluster_remove(struct kth_client *client, uint64_t id, bool *changed_out)
{
    return change(client, CLUSTER_REMOVE, id, "", changed_out);
}

enum kth_status kth_cluster_role(struct kth_client *client, uint64_t id, bool voter,
                                 bool *changed_out)
{
    return change(client, voter ? CLUSTER_VOTER : CLUSTER_STANDBY, id, "", changed_out);
}

enum kth_status kth_cluster_transfer(struct kth_client *client, uint64_t id, bool *changed_out)
{
    return change(client, CLUSTER_TRANSFER, id, "", changed_out);
}

enum kth_status kth_cluster_snapshot(struct kth_client *client, bool *changed_out)
{
    return change(client, CLUSTER_SNAPSHOT, 0, "", changed_out);
}
