/* cmd_upgrade.c - `kathikon cluster upgrade`: raises the feature level after a rolling upgrade. */
#include <inttypes.h>
#include <stdio.h>

#include "client/cli/cluster/members.h"
#include "client/cli/commands.h"
#include "client/cli/output.h"

static int level_print(const struct cli *cli, uint32_t before, uint32_t level,
                       const struct member_levels *levels)
{
    if (levels->highest > levels->common) {
        cli_message("feature level %" PRIu32 " is held back by these nodes, which run an older "
                    "release: %s. Upgrade them, including standbys, and run this command again",
                    levels->highest, levels->oldest);
    }
    if (cli->json) {
        output_open();
        output_number("before", before);
        output_number("level", level);
        return output_close() ? CLI_OK : CLI_REFUSED;
    }
    if (level == before) {
        (void)printf("feature level %" PRIu32
                     ", unchanged: this is the highest level that all nodes support\n",
                     level);
    } else {
        (void)printf("feature level %" PRIu32 ", was %" PRIu32 "\n", level, before);
    }
    return CLI_OK;
}

static int upgrade_run(struct cli *cli)
{
    struct kth_member_list *list = NULL;
    struct kth_stats stats;
    char why[WHY_SIZE];
    struct member_levels levels;
    if (!cli_begin(cli)) return CLI_USAGE;
    enum kth_status status = kth_stats(cli->client, &stats);
    if (status == KTH_OK) status = kth_cluster(cli->client, &list);
    if (status != KTH_OK) return cli_failed(cli, "cluster upgrade", status);
    bool known = members_levels(list, cli->timeout_ms, &levels, why);
    kth_member_list_free(list);
    if (!known) {
        cli_message("%s", why);
        cli_message("cluster upgrade: nothing was changed, because every node must confirm that it "
                    "supports the new features; try again when all nodes are up");
        return CLI_REFUSED;
    }
    uint32_t level = levels.common;
    if (levels.hold <= stats.level && stats.level < levels.highest) {
        cli_message(
            "cluster upgrade: the feature level stays at %" PRIu32 ", because hold_level or "
            "KATHIKON_HOLD_LEVEL is set on node %" PRIu64 ". To allow the raise, remove the "
            "setting and restart each node that had it",
            stats.level, levels.holder);
        return CLI_REFUSED;
    }
    if (level > stats.level) {
        int code = cli_confirm(cli,
                               "this will raise the feature level from %" PRIu32 " to %" PRIu32
                               ", after which no node can be downgraded to an earlier release",
                               stats.level, level);
        if (code != CLI_OK) return code;
        status = kth_upgrade(cli->client, level, &level);
        if (status != KTH_OK) return cli_failed(cli, "cluster upgrade", status);
    }
    return level_print(cli, stats.level, level, &levels);
}

const struct cli_command command_cluster_upgrade = {
    "cluster upgrade", "",
    "enable new features now, once all nodes run the new release\n"
    "This raises the cluster's feature level, which the leader otherwise does an hour after the\n"
    "last node was upgraded. Until then, the cluster behaves like the earlier release, and each\n"
    "node can still be rolled back. The command fails if a node is down or has hold_level set.\n",
    NULL, upgrade_run};
