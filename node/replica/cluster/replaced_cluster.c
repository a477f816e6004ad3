#include "node/replica/replica_internal.h"

void replaced_cluster_propose_split(struct replica *r)
{
    if (r->replaced.cluster_id == 0 || fsm_applied_index(r->fsm) > r->replaced.index ||
        !feature_at(fsm_level(r->fsm), FEATURE_SPLITS)) {
        return;
    }
    const struct command_split_point split = {
        .cluster_id = r->replaced.cluster_id,
        .wall_ms = fsm_wall_ms(r->fsm),
        .seq = fsm_job_seq(r->fsm),
    };
    struct buffer command;
    buffer_init(&command, 64);
    command_encode_split(&command, &split);
    if (!command.failed) proposer_append(&r->proposer, buffer_slice(&command), NULL);
    buffer_release(&command);
}
