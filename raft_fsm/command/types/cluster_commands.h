/* cluster_commands.h - what operators ask of the cluster itself; part of command.h.
 *
 * Shaped like a query, since it changes no state machine: the leader's node carries it out. Each may be
 * sent again: what is done already is answered with changed = 0. No I/O, any thread. */
#ifndef KTH_RAFT_FSM_COMMAND_TYPES_CLUSTER_COMMANDS_H
#define KTH_RAFT_FSM_COMMAND_TYPES_CLUSTER_COMMANDS_H

#include <stdbool.h>
#include <stdint.h>

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/status.h"

enum cluster_action {
    CLUSTER_ADD = 1,      /* node id at address becomes a member */
    CLUSTER_REMOVE = 2,   /* node id is none any more */
    CLUSTER_REPLACE = 3,  /* member id has an empty folder: it is removed and added again */
    CLUSTER_TRANSFER = 4, /* node id leads; 0: whichever other voter has the most */
    CLUSTER_SNAPSHOT = 5, /* the leader takes a snapshot now */
    CLUSTER_STANDBY = 6,  /* member id has no vote, and gets none by itself */
    CLUSTER_VOTER = 7,    /* member id gets its vote once it has the log */
};

/* QUERY_CHANGE. */
struct query_change {
    uint8_t action;       /* enum cluster_action */
    uint64_t id;          /* a node's; 0 for a snapshot */
    struct slice address; /* where the other nodes reach it; replace: empty means as before */
};
#define FIELDS_query_change(F) F(u8, action), F(u64, id), F(slice16, address)

enum change_outcome {
    CHANGE_NONE = 0,      /* it was so already */
    CHANGE_MADE = 1,      /* it is so now */
    CHANGE_UNDER_WAY = 2, /* a snapshot takes long: ask again to go on waiting for it */
};

/* The result of QUERY_CHANGE: u8, the outcome. */
void change_result_encode(struct buffer *to, enum change_outcome outcome);
enum kth_status change_result_decode(struct slice body, enum change_outcome *outcome_out);

#endif
