#include "raft_fsm/base/cluster_id.h"

/* Each forced recovery adds a random amount below AFTER_STEP_MAX to the cluster id. Two standbys
 * that are recovered at the same time therefore get different ids. An id less than AFTER_MAX above
 * an older id counts as its successor, which covers at least 16 recoveries. The id of an unrelated
 * cluster falls into that range with a probability of 1 in 16 million. */
#define AFTER_STEP_MAX ((uint64_t)1 << 36)
#define AFTER_MAX      (16 * AFTER_STEP_MAX)

uint64_t cluster_id_after(uint64_t cluster_id, uint64_t random)
{
    uint64_t id = cluster_id + 1 + random % (AFTER_STEP_MAX - 1);
    return id == 0 ? 1 : id;
}

bool cluster_id_is_after(uint64_t id, uint64_t older)
{
    return id != older && id - older < AFTER_MAX;
}
