#include "node/replica/replica_internal.h"

void replaced_cluster_on_change(struct replica *r, uint64_t index)
{
    if (r->replaced.cluster_id == 0) return;
    if (r->configuration_index <= r->replaced.index && index > r->replaced.index) {
        r->replaced.members = r->committed;
    }
}

bool replaced_cluster_is_pending(const struct replica *r)
{
    return r->replaced.members.count > 0 && fsm_applied_index(r->fsm) <= r->replaced.index;
}

void replaced_cluster_propose_split(struct replica *r)
{
    if (r->replaced.cluster_id == 0 || fsm_applied_index(r->fsm) > r->replaced.index) return;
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
    if (!replaced_cluster_is_pending(r)) return;
    for (uint32_t i = 0; i < r->replaced.members.count; i++) {
        const struct member *member = &r->replaced.members.at[i];
        if (member->id != r->options.id) lost_members_propose(r, member->id, member->address);
    }
}
