/* cmd_upgrade.c - `kathikon cluster upgrade`: raises the feature level after a rolling upgrade. */
#include <inttypes.h>
#include <stdio.h>

#include "client/cli/cluster/members.h"
#include "client/cli/commands.h"
#include "client/cli/output.h"

static int level_print(const struct tool *tool, uint32_t before, uint32_t level)
{
    if (tool->json) {
        output_open();
        output_number("before", before);
        output_number("level", level);
        return output_close() ? TOOL_OK : TOOL_REFUSED;
    }
    if (level == before) {
        (void)printf("feature level %" PRIu32
                     ", unchanged: this is the highest level that all nodes support\n",
                     level);
    } else {
        (void)printf("feature level %" PRIu32 ", was %" PRIu32 "\n", level, before);
    }
    return TOOL_OK;
}

static int upgrade_run(struct tool *tool)
{
    struct kth_member_list *list = NULL;
    struct kth_stats stats;
    char why[WHY_SIZE];
    uint32_t level = 0;
    if (!tool_begin(tool)) return TOOL_USAGE;
    enum kth_status status = kth_stats(tool->client, &stats);
    if (status == KTH_OK) status = kth_cluster(tool->client, &list);
    if (status != KTH_OK) return tool_failed(tool, "cluster upgrade", status);
    bool known = members_common_level(list, tool->timeout_ms, &level, why);
    kth_member_list_free(list);
    if (!known) {
        tool_message("%s", why);
        tool_message("cluster upgrade: all nodes must be up; nothing was changed");
        return TOOL_REFUSED;
    }
    if (level > stats.level) {
        int code = tool_confirm(tool,
                                "this will raise the feature level from %" PRIu32 " to %" PRIu32
                                ", after which no node can be downgraded to an earlier release",
                                stats.level, level);
        if (code != TOOL_OK) return code;
        status = kth_upgrade(tool->client, level, &level);
        if (status != KTH_OK) return tool_failed(tool, "cluster upgrade", status);
    }
    return level_print(tool, stats.level, level);
}

const struct tool_command command_cluster_upgrade = {
    "cluster upgrade", "",
    "enable new features once all nodes run the new release\n"
    "This raises the cluster's feature level. Until then, the cluster behaves like the earlier\n"
    "release, and each node can still be rolled back.\n",
    NULL, upgrade_run};
