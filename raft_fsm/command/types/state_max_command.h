/* state_max_command.h - The command that sets the cluster-wide limit on the state size. Included by
 * command.h.
 *
 * Nodes can have different amounts of memory, but their state machines must enforce the same limit.
 * The leader therefore replicates the limit that the voter with the least memory can support. Until
 * the first such command is applied, the state machine uses its initial limit. */
#ifndef KTH_RAFT_FSM_COMMAND_TYPES_STATE_MAX_COMMAND_H
#define KTH_RAFT_FSM_COMMAND_TYPES_STATE_MAX_COMMAND_H

#include <stdint.h>

#include "raft_fsm/base/buffer.h"

/* COMMAND_STATE_MAX. The result has no body. */
struct command_state_max {
    uint64_t bytes; /* At least KTH_STATE_MAX_MIN. */
};
#define FIELDS_command_state_max(F) F(u64, bytes)

/* COMMAND_PAYLOAD_MAX sets the limit on the total size of the args that are stored on disk. The
 * leader chooses the limit in the same way. The result has no body. */
struct command_payload_max {
    uint64_t bytes; /* At most PAYLOAD_ADDRESS_MAX. With 0, new args stay in memory. */
};
#define FIELDS_command_payload_max(F) F(u64, bytes)

/* COMMAND_DISK_SPACE says how large the state and the payloads can become before the disks are full.
 * These sizes reject no job, and only make eviction start earlier. A size of 0 means that there is
 * plenty of space. The result has no body. */
struct disk_space {
    uint64_t state_bytes;
    uint64_t payload_bytes;
};
#define FIELDS_disk_space(F) F(u64, state_bytes), F(u64, payload_bytes)

#endif
