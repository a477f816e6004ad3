#include "client/cli/cluster/members.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "client/lib/core/cluster_pin.h"

const struct kth_member *member_find(const struct kth_member_list *list, uint64_t id)
{
    for (size_t i = 0; i < list->count; i++) {
        if (list->members[i].id == id) return &list->members[i];
    }
    return NULL;
}

const struct kth_member *member_leader(const struct kth_member_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        if (list->members[i].leader) return &list->members[i];
    }
    return NULL;
}

const struct kth_member *member_self(const struct kth_member_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        if (list->members[i].self) return &list->members[i];
    }
    return NULL;
}

const struct kth_member *member_missing_voter(const struct kth_member_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct kth_member *member = &list->members[i];
        if (!member->voter || member->leader) continue;
        if (!member->connected || strcmp(member_role_text(member), "voter") != 0) return member;
    }
    return NULL;
}

bool member_is_out_of_service(const struct kth_member *member)
{
    return strcmp(member->state, "emptied") == 0 || strcmp(member->state, "left behind") == 0 ||
           strcmp(member->state, "diverged") == 0 || strcmp(member->state, "removed") == 0;
}

const char *member_role_text(const struct kth_member *member)
{
    if (member->leader) return "leader";
    if (member_is_out_of_service(member)) return member->state;
    return member->voter ? "voter" : member->standby ? "standby" : "joining";
}

void members_warn_even(const struct kth_member_list *list)
{
    size_t voters = 0;
    for (size_t i = 0; i < list->count; i++) {
        voters += !list->members[i].standby; /* A joining node is about to vote. */
    }
    if (voters == 0 || voters % 2 == 1) return;
    cli_message("warning: the cluster has an even number of voters (%zu), so it stops if half of "
                "them fail. Add another voter, or run kathikon cluster role NODE standby",
                voters);
}

void members_warn_no_spare(const struct kth_member_list *list, const struct health_report *leader)
{
    if (leader->knows_spare) {
        if (leader->no_spare[0] != '\0') {
            cli_message("warning: do not stop another voter: %s", leader->no_spare);
        }
        return;
    }
    size_t voters = 0;
    size_t reachable = 0;
    for (size_t i = 0; i < list->count; i++) {
        const struct kth_member *member = &list->members[i];
        if (!member->voter) continue;
        voters++;
        reachable += member->connected && strcmp(member->state, "emptied") != 0;
    }
    if (reachable == voters || reachable > voters / 2 + 1) return;
    cli_message(
        "warning: the responding node reaches only %zu of %zu voters, so do not stop "
        "another voter. Start the missing nodes, or remove them with kathikon cluster remove",
        reachable, voters);
}

int members_exit_code(int code, bool has_begun)
{
    if (code != CLI_UNKNOWN && (code != CLI_UNREACHABLE || !has_begun)) return code;
    cli_message("the outcome is unknown: the change may have been made, or may still take effect. "
                "Check with kathikon cluster status, or repeat this command");
    return CLI_UNKNOWN;
}

/* Only the leader knows whether the other voters still store entries. Fewer than three voters can
 * never lose one, so that is not a problem. */
void members_fetch_health(struct kth_client *client, const struct kth_member_list *list,
                          struct health_report *health_out)
{
    const struct kth_member *self = member_self(list);
    size_t voters = 0;
    for (size_t i = 0; i < list->count; i++) {
        voters += !list->members[i].standby; /* A voter has no vote while it is rebuilt. */
    }
    node_report_health(client, health_out);
    if (self != NULL && self->leader && voters >= 3 && health_out->problem[0] == '\0') {
        node_report_spare(client, health_out);
    }
}

enum kth_status members_fetch(const struct node_probe *probe, struct kth_member_list **list_out,
                              struct health_report *health_out, char why_out[WHY_SIZE])
{
    struct kth_client *client = NULL;
    struct kth_member_list *list = NULL;
    const char *why = "";
    enum kth_status status =
        cli_open(probe->address, probe->timeout_ms, probe->name, &client, &why);
    if (status == KTH_OK) {
        pin_set(client, 0); /* Also accept a node that is not in a cluster yet. */
        status = kth_cluster(client, &list);
        why = kth_client_error(client);
    }
    uint64_t found = status == KTH_OK ? pin_get(client) : 0;
    if (status != KTH_OK) {
        (void)snprintf(why_out, WHY_SIZE, "%s", why);
    } else if (found != 0 && found != probe->cluster_id) {
        (void)snprintf(why_out, WHY_SIZE,
                       "it belongs to cluster %016" PRIx64 ", not to cluster %016" PRIx64, found,
                       probe->cluster_id);
        kth_member_list_free(list);
        status = KTH_ERR_CONFLICT;
    } else {
        if (health_out != NULL) members_fetch_health(client, list, health_out);
        *list_out = list;
    }
    kth_client_close(client, 0);
    return status;
}

static bool level_fetch(const struct kth_member *member, uint32_t timeout_ms, uint32_t *level_out,
                        uint32_t *hold_out, char why_out[WHY_SIZE])
{
    struct kth_client *client = NULL;
    struct kth_stats stats;
    const char *why = "its client address is unknown";
    enum kth_status status = KTH_ERR_UNAVAILABLE;
    if (member->client_address[0] != '\0') {
        status = cli_open(member->client_address, timeout_ms, "kathikon upgrade", &client, &why);
    }
    if (status == KTH_OK) {
        /* A stale read keeps the node from forwarding the request to the leader. */
        kth_client_set_stale(client, true);
        status = kth_stats(client, &stats);
        why = kth_client_error(client);
    }
    if (status == KTH_OK) {
        *level_out = stats.level_known;
        *hold_out = node_report_hold(client);
    } else {
        (void)snprintf(why_out, WHY_SIZE, "cannot read the feature level of node %" PRIu64 ": %s",
                       member->id, why);
    }
    if (client != NULL) kth_client_close(client, 0);
    return status == KTH_OK;
}

bool members_levels(const struct kth_member_list *members, uint32_t timeout_ms,
                    struct member_levels *levels_out, char why_out[WHY_SIZE])
{
    struct member_levels levels = {.common = UINT32_MAX, .hold = UINT32_MAX};
    for (size_t i = 0; i < members->count; i++) {
        uint32_t level = 0;
        uint32_t hold = 0;
        if (!level_fetch(&members->members[i], timeout_ms, &level, &hold, why_out)) return false;
        if (hold != 0 && hold < levels.hold) {
            levels.hold = hold;
            levels.holder = members->members[i].id;
        }
        if (level > levels.highest) levels.highest = level;
        if (level > levels.common) continue;
        size_t used = level < levels.common ? 0 : strlen(levels.oldest);
        levels.common = level;
        (void)snprintf(levels.oldest + used, sizeof(levels.oldest) - used, "%s%" PRIu64,
                       used > 0 ? ", " : "", members->members[i].id);
    }
    *levels_out = levels;
    return true;
}
