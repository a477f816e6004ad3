/* members.h - Helpers for member lists, and queries sent directly to individual nodes. */
#ifndef KTH_CLIENT_CLI_CLUSTER_MEMBERS_H
#define KTH_CLIENT_CLI_CLUSTER_MEMBERS_H

#include "client/cli/cli.h"
#include "client/lib/calls/node_reports.h"

#define WHY_SIZE 640u /* Buffer size for an error message about a node or the cluster. */

/* These three functions look up a member in @list: the member with @id, the leader, or the node
 * that sent the list. Each returns NULL if there is no such member. */
const struct kth_member *member_find(const struct kth_member_list *list, uint64_t id);
const struct kth_member *member_leader(const struct kth_member_list *list);
const struct kth_member *member_self(const struct kth_member_list *list);

/* Returns the first voter that is disconnected, has lost its data or is fenced off, or NULL. */
const struct kth_member *member_missing_voter(const struct kth_member_list *list);

/* Returns true if the state of @member shows that it has lost its data, is fenced off or was removed. */
bool member_is_out_of_service(const struct kth_member *member);

/* Returns "leader", "voter", "standby", "joining", "emptied", "left behind", "diverged" or
 * "removed". */
const char *member_role_text(const struct kth_member *member);

/* Prints a warning if the cluster has an even number of voters. */
void members_warn_even(const struct kth_member_list *list);

/* Prints a warning if no voter should stop, according to the report of the @leader. If that report
 * has no verdict, counts the connected voters in @list instead. */
void members_warn_no_spare(const struct kth_member_list *list, const struct health_report *leader);

/* Returns the exit code of a cluster change that failed with the exit code @code. Set @has_begun if
 * an earlier request of the command may have changed the cluster. CLI_UNREACHABLE, which means that
 * nothing was changed, then becomes CLI_UNKNOWN. Prints an explanation for CLI_UNKNOWN. */
int members_exit_code(int code, bool has_begun);

/* A request to one node. It uses a new connection, because the node may have restarted. */
struct node_probe {
    const char *address;
    /* The request fails if the node belongs to a cluster with a different id. */
    uint64_t cluster_id;
    uint32_t timeout_ms;
    const char *name; /* The client name for the node's log. */
};

/* Fetches the node's member list. Returns KTH_ERR_CONFLICT if the node belongs to another cluster.
 * On any error, writes the reason to @why_out. Unless @health_out is NULL, also asks the node for
 * its readiness. */
enum kth_status members_fetch(const struct node_probe *probe, struct kth_member_list **list_out,
                              struct health_report *health_out, char why_out[WHY_SIZE]);

/* Fetches the judgement of the node that has sent @list to @client. */
void members_fetch_health(struct kth_client *client, const struct kth_member_list *list,
                          struct health_report *health_out);

/* The feature levels that the members support. */
struct member_levels {
    uint32_t common;       /* The highest level that all members support. */
    uint32_t highest;      /* The highest level that any member supports. */
    char oldest[WHY_SIZE]; /* The ids of the members that support only `common`, such as "4, 5". */
    uint32_t hold;         /* The lowest hold_level of any member, or UINT32_MAX. */
    uint64_t holder;       /* The first member with that setting. */
};

/* Queries each member with a timeout of @timeout_ms. If a member does not respond, writes the
 * reason to @why_out and returns false. */
bool members_levels(const struct kth_member_list *members, uint32_t timeout_ms,
                    struct member_levels *levels_out, char why_out[WHY_SIZE]);

#endif
