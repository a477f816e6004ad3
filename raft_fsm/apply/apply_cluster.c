/* apply_cluster.c - what the whole cluster has agreed on: its feature level, and the bound of the state's size.
 *
 * A node that does not know the new level applies it like all others, and then has to end (see fsm_level()): its state
 * would part from theirs. */
#include "raft_fsm/apply/commands.h"

void apply_level(struct fsm *fsm, const struct command *command, struct buffer *out)
{
    if (command->level.level > fsm->core.level) fsm->core.level = command->level.level;
    size_t begin = result_begin(out, COMMAND_LEVEL);
    buffer_put_u32(out, (uint32_t)fsm->core.level);
    result_end(out, begin);
}

uint64_t fsm_state_max(const struct fsm *fsm)
{
    return fsm->core.room_bytes != 0 ? fsm->core.room_bytes : fsm->options.state_bytes_max;
}

const char *room_fault(const struct fsm *fsm, uint64_t cost)
{
    uint64_t most = fsm_state_max(fsm);
    bool fits = fsm->state_bytes < most && cost <= most - fsm->state_bytes;
    return fits ? NULL : "state_bytes_max is reached";
}

void apply_room(struct fsm *fsm, const struct command *command, struct buffer *out)
{
    if (!fsm_has(fsm, FEATURE_STATE_MAX)) { /* nodes of the release before do not know it */
        result_encode_status(out, command->type, KTH_ERR_VERSION, "the feature level is below 2");
        return;
    }
    fsm->core.room_bytes = command->state_max.bytes;
    result_encode_status(out, command->type, KTH_OK, NULL);
}
