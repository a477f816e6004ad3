/* command_cost.c - Estimates the cost of a command before it is applied. */
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/layout.h"

#define MOVE_STEPS        8u     /* The cost of moving one job. */
#define LONG_STEPS        16384u /* The cost of scanning thousands of jobs, or of a full tick. */
#define IMPORT_ITEM_BYTES 256u   /* The typical size of a small job in an import. */
#define ACTION_BYTES      25u    /* The size of the smallest command in a list of actions. */
#define TASK_BYTES        32u    /* The typical size of a task name. */

uint32_t command_steps(struct slice command)
{
    const uint8_t *body = command.data + COMMAND_HEADER_BYTES;
    uint16_t type = command_type_peek(command);
    switch (type) {
    case COMMAND_ENQUEUE:
    case COMMAND_COMPLETE: return get_u16(body) * MOVE_STEPS;
    case COMMAND_BATCH_ADD:
        return get_u16(body + MEMBER_LEASE_BYTES + COMMAND_HEADER_BYTES) * MOVE_STEPS;
    case COMMAND_CLAIM:
        return ((uint32_t)get_u16(body + CLAIM_COUNT_MAX) + get_u16(body + CLAIM_PREFETCH)) *
               MOVE_STEPS;
    case COMMAND_IMPORT: return (uint32_t)(command.size / IMPORT_ITEM_BYTES + 1) * MOVE_STEPS;
    case COMMAND_ACTIONS: return (uint32_t)(command.size / ACTION_BYTES) * MOVE_STEPS;
    case COMMAND_SESSION_TASKS: return MOVE_STEPS + (uint32_t)(command.size / TASK_BYTES);
    case COMMAND_TICK: return LONG_STEPS;
    default: return command_info(type)->kind == COMMAND_KIND_LONG ? LONG_STEPS : MOVE_STEPS;
    }
}
