/* move.h - which step is next when other nodes are to vote: one for another, so that there are always enough voters. What was done
 * already follows from how things are, so that a move which broke off goes on where it was. Pure. */
#ifndef KTH_CLIENT_CLI_CLUSTER_MOVE_H
#define KTH_CLIENT_CLI_CLUSTER_MOVE_H

#include "client/cli/cluster/members.h"

#define MOVE_NODES_MAX   16u
#define MOVE_TEXT_SIZE   400u
#define MOVE_ENTRIES_MAX 1000u /* that a node may lack when it is to vote */

/* The nodes that are to vote, and no others. */
struct move {
    size_t count;
    uint64_t nodes[MOVE_NODES_MAX];
};

enum move_step {
    MOVE_DONE,
    MOVE_VOTE,    /* the node gets its vote */
    MOVE_LEAD,    /* the node gets the lead */
    MOVE_STANDBY, /* the node becomes a standby */
};

/* "4,5,6". False: it said what is wrong. */
bool move_read(const char *text, struct move *move_out);

/* @list is the leader's: no other node knows how far the rest is. KTH_OK: each of the nodes may vote now. KTH_ERR_NOT_FOUND: one is
 * no member. KTH_ERR_STATE: one has lost its data, or lacks too much. KTH_ERR_UNAVAILABLE: one is away. @why_out has the words. */
enum kth_status move_check(const struct move *move, const struct kth_member_list *list,
                           char why_out[WHY_SIZE]);

/* What a move does to these members, in words: who votes then, and who stands by. */
void move_describe(const struct move *move, const struct kth_member_list *list,
                   char text_out[MOVE_TEXT_SIZE]);

/* Whoever is no member is passed over: see move_check(). */
enum move_step move_next(const struct move *move, const struct kth_member_list *list,
                         uint64_t *id_out);

#endif
