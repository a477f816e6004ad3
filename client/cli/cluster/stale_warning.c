#include "client/cli/cluster/stale_warning.h"

#include <inttypes.h>

#include "client/cli/cluster/members.h"

void stale_warn(const struct cli *cli)
{
    struct kth_member_list *list = NULL;
    if (cli->lists_old_cluster) {
        cli_message("warning: this command reads from the new cluster that --force-new-cluster "
                    "created. To read a node "
                    "of the old cluster, list only that node in --nodes");
    }
    /* Print nothing on failure, because the dump or backup reports the error itself. */
    if (kth_cluster(cli->client, &list) != KTH_OK) return;
    const struct kth_member *node = member_self(list);
    if (node != NULL && member_leader(list) == NULL && node->applied_index < node->last_index) {
        cli_message("warning: node %" PRIu64
                    " cannot reach a leader, so it has loaded its log only up to change %" PRIu64
                    " of %" PRIu64
                    ". Newer jobs are missing from this output, so keep the node's data directory",
                    node->id, node->applied_index, node->last_index);
    }
    kth_member_list_free(list);
}
