#include "client/cli/users/revocation_check.h"

#include <inttypes.h>
#include <poll.h>

#include "client/cli/cluster/node_views.h"
#include "rpc/client/os.h"

#define WAIT_MS        2000u /* A follower may learn of a commit only with the next heartbeat. */
#define FIRST_PAUSE_MS 20
#define INDEX_UNKNOWN  UINT64_MAX

struct check {
    const struct kth_member_list *members;
    struct node_views *views;
    uint64_t cluster_id;
    uint64_t index; /* The change is in the log up to this index. */
    bool is_own;    /* The caller has removed its own access, so it cannot learn the index. */
    uint32_t timeout_ms;
};

enum progress { APPLIED, BEHIND, UNCHECKED };

static enum progress progress_of(const struct check *check, const struct kth_member *member)
{
    const struct node_view *view = node_views_find(check->views, member, check->cluster_id);
    if (view == NULL) return UNCHECKED;
    if (view->has_rejected_login) return check->is_own ? APPLIED : BEHIND;
    const struct kth_member *self = view->list == NULL ? NULL : member_self(view->list);
    if (self == NULL || self->id != member->id || view->cluster_id != check->cluster_id) {
        return UNCHECKED;
    }
    return self->applied_index >= check->index ? APPLIED : BEHIND;
}

static bool is_any_node_behind(const struct check *check)
{
    for (size_t i = 0; i < check->members->count; i++) {
        if (progress_of(check, &check->members->members[i]) == BEHIND) return true;
    }
    return false;
}

static void warn(const struct check *check)
{
    bool has_warned = false;
    for (size_t i = 0; i < check->members->count; i++) {
        const struct kth_member *member = &check->members->members[i];
        enum progress progress = progress_of(check, member);
        if (progress == APPLIED) continue;
        const struct node_view *view = node_views_find(check->views, member, check->cluster_id);
        if (progress == BEHIND && check->index != INDEX_UNKNOWN) {
            cli_message("warning: node %" PRIu64 " has not applied the change", member->id);
        } else {
            const char *why = view == NULL ? "its address is unknown" : view->error;
            cli_message("warning: node %" PRIu64 " may not have applied the change%s%s", member->id,
                        why[0] == '\0' ? "" : ": ", why);
        }
        has_warned = true;
    }
    if (!has_warned) return;
    cli_message(
        "until such a node catches up, it still serves stale reads and backups to the removed "
        "credentials; if they have leaked, block its client and HTTP ports, or stop that node "
        "if a majority remains (kathikon cluster status shows its progress)");
}

static void wait_for_nodes(const struct cli *cli, const struct kth_member_list *members, bool warns)
{
    struct check check = {.members = members,
                          .cluster_id = cli->client->engine.calls.cluster_id,
                          .index = INDEX_UNKNOWN,
                          .timeout_ms = cli->timeout_ms < WAIT_MS ? cli->timeout_ms : WAIT_MS};
    struct kth_member_list *current = NULL;
    struct kth_stats stats;
    uint64_t end_ms = os_now_ms() + check.timeout_ms;
    kth_client_set_timeout(cli->client, check.timeout_ms);
    kth_client_set_stale(cli->client, false);
    enum kth_status status = kth_stats(cli->client, &stats);
    check.is_own = status == KTH_ERR_REFUSED;
    if (status == KTH_OK) {
        check.index = stats.applied_index;
        /* The first list may have come from a lagging node. */
        if (kth_cluster(cli->client, &current) == KTH_OK) check.members = current;
    }
    if (check.members->count > 1) {
        check.views = node_views_new(cli, 0, check.timeout_ms);
        node_views_add_members(check.views, check.members, check.cluster_id);
        /* A hung node can use up the whole wait, so the others always get a second chance. */
        for (int pause_ms = FIRST_PAUSE_MS; is_any_node_behind(&check);
             pause_ms += FIRST_PAUSE_MS) {
            (void)poll(NULL, 0, pause_ms);
            node_views_refresh(check.views);
            if (os_now_ms() >= end_ms) break;
        }
        if (warns) warn(&check);
        node_views_free(check.views);
    }
    kth_member_list_free(current);
}

void revocation_check(const struct cli *cli, const struct kth_member_list *members)
{
    wait_for_nodes(cli, members, true);
}

void user_change_wait(const struct cli *cli, const struct kth_member_list *members)
{
    wait_for_nodes(cli, members, false);
}
