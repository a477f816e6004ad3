#include "raft_fsm/base/cluster_id.h"

/* Each forced recovery adds a random step to the id, so two standbys that are forced at the same
 * time get different ids. A successor is still recognized after 16 recoveries. An unrelated id
 * falls into that range with a probability of 1 in 16 million. */
#define AFTER_STEP_MAX ((uint64_t)1 << 36)
#define AFTER_MAX      (16 * AFTER_STEP_MAX)

uint64_t cluster_id_after(uint64_t cluster_id, uint64_t random)
{
    uint64_t id = cluster_id + 1 + random % (AFTER_STEP_MAX - 1);
    /* cppcheck-suppress knownConditionTrueFalse ; the sum can wrap around to 0 */
    return id == 0 ? 1 : id;
}

bool cluster_id_is_after(uint64_t id, uint64_t older)
{
    return id != older && id - older < AFTER_MAX;
}
