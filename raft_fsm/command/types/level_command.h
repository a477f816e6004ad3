/* level_command.h - The command that raises the cluster's feature level. Included by command.h.
 *
 * If a release adds something to the log or the state that earlier releases cannot read, it defines
 * a new feature level (FSM_LEVEL). The addition stays disabled until the leader raises the cluster
 * to that level. Until then, nodes of both releases can run together and any node can be
 * downgraded. The level never decreases. */
#ifndef KTH_RAFT_FSM_COMMAND_TYPES_LEVEL_COMMAND_H
#define KTH_RAFT_FSM_COMMAND_TYPES_LEVEL_COMMAND_H

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/status.h"

/* COMMAND_LEVEL. The result is the cluster's u32 level after the command. */
struct command_level {
    /* At least 1. If the cluster is already at a higher level, the command changes nothing and
     * returns that level. */
    uint32_t level;
};
#define FIELDS_command_level(F) F(u32, level)

enum kth_status level_result_decode(struct slice body, uint32_t *level_out);

#endif
