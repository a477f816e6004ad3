/* state_max_command.h - how many bytes the state may take, for the whole cluster; part of command.h.
 *
 * Nodes may have different memories, and state machines must not: so what the smallest voter can hold is agreed on
 * here, and until then the bound that the state began with holds. */
#ifndef KTH_RAFT_FSM_COMMAND_TYPES_STATE_MAX_COMMAND_H
#define KTH_RAFT_FSM_COMMAND_TYPES_STATE_MAX_COMMAND_H

#include <stdint.h>

#include "raft_fsm/base/buffer.h"

/* COMMAND_STATE_MAX. The result has no body. */
struct command_state_max {
    uint64_t bytes; /* from KTH_STATE_MAX_MIN */
};
#define FIELDS_command_state_max(F) F(u64, bytes)

#endif
