/* move.h - Plans the steps of `cluster move`, which makes another set of nodes the voters.
 *
 * Old voters that are down become standbys first. The remaining voters are then swapped one at a
 * time, so that the cluster always has enough voters. Each step is
 * derived from the current member list, so an interrupted move resumes where it stopped. This
 * module makes no requests. */
#ifndef KTH_CLIENT_CLI_CLUSTER_MOVE_H
#define KTH_CLIENT_CLI_CLUSTER_MOVE_H

#include "client/cli/cluster/members.h"

#define MOVE_NODES_MAX   16u
#define MOVE_TEXT_SIZE   400u
#define MOVE_ENTRIES_MAX 1000u /* Maximum replication lag of a new voter, in log entries. */

/* The desired set of voters. */
struct move {
    size_t count;
    uint64_t nodes[MOVE_NODES_MAX];
};

enum move_step {
    MOVE_DONE,
    MOVE_VOTE,    /* Promote the node to voter. */
    MOVE_LEAD,    /* Transfer leadership to the node. */
    MOVE_STANDBY, /* Demote the node to standby. */
};

/* Parses a node list such as "4,5,6". Prints an error and returns false if it is invalid. */
bool move_read(const char *text, struct move *move_out);

/* Checks that every node in @move can become a voter now. @list must come from the leader, which
 * alone knows each node's progress. Returns KTH_OK, or writes the reason to @why_out and returns:
 *
 * - KTH_ERR_NOT_FOUND if a node is not a member.
 * - KTH_ERR_STATE if a node has lost its data or lags too far behind.
 * - KTH_ERR_UNAVAILABLE if a node is unreachable. */
enum kth_status move_check(const struct move *move, const struct kth_member_list *list,
                           char why_out[WHY_SIZE]);

/* Describes the effect of @move for the confirmation prompt. */
void move_describe(const struct move *move, const struct kth_member_list *list,
                   char text_out[MOVE_TEXT_SIZE]);

/* Returns the next step and stores its node in @id_out. Nodes that are not members are skipped, so
 * call move_check() first. */
enum move_step move_next(const struct move *move, const struct kth_member_list *list,
                         uint64_t *id_out);

#endif
