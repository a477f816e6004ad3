/* overview.h - Collects the members and each node's health for `status` and `cluster status`. */
#ifndef KTH_CLIENT_CLI_CLUSTER_OVERVIEW_H
#define KTH_CLIENT_CLI_CLUSTER_OVERVIEW_H

#include "client/cli/cluster/node_views.h"
#include "client/cli/cluster/usage_output.h"

#define PROBLEM_SIZE (WHY_SIZE + 256u)

struct overview {
    struct node_views *views;
    struct kth_client *client; /* Connected to the node that sent `list`. */
    struct kth_member_list *list;
    uint64_t cluster_id;
    struct member_report *reports;
    /* The cluster's feature level, and the highest level that all nodes support. Both are 0 if the
     * responding node does not report a feature level. */
    uint32_t level;
    uint32_t level_possible;
    struct level_report level_report;
    const struct usage_result *usage; /* NULL if the responding node does not report it. */
    struct lost_report lost[LOST_REPORTS_MAX];
    size_t lost_count;
    struct usage_result usage_storage;
    struct kth_member_list *first_list; /* From the node that responded first. */
};

/* Asks the nodes, and returns an exit code. After CLI_OK, the overview must not move, and the caller must
 * release it. May enable stale reads on cli->client. */
int overview_fetch(const struct cli *cli, struct overview *overview_out);
void overview_release(struct overview *overview);

/* Describes what is wrong with @member, and the next step. Writes "" if nothing is wrong. */
void member_problem(const struct overview *overview, const struct kth_member *member,
                    char problem_out[PROBLEM_SIZE]);

/* Describes the problem of a listed node that is not in the table. Returns false if there is none. */
bool other_problem(const struct overview *overview, const struct node_view *view,
                   char problem_out[PROBLEM_SIZE]);

/* Describes the second cluster at the address of @lost. Returns false if there is none. */
bool lost_problem(const struct lost_report *lost, char problem_out[PROBLEM_SIZE]);

/* Calls @warn for the problem of each node, for a full disk, and for a fast cluster clock. */
void overview_problems(const struct overview *overview, problem_fn *warn);

/* Prints those problems as warnings, followed by advice about the voters and the leader. */
void overview_warn(const struct overview *overview);

#endif
