#include "raft_fsm/base/cluster_id.h"

/* Two standbys that are forced at once get different ids, and sixteen steps on it is still known where one comes
 * from. A stranger's id is so near by chance once in 16 million. */
#define AFTER_STEP_MAX ((uint64_t)1 << 36)
#define AFTER_MAX      (16 * AFTER_STEP_MAX)

uint64_t cluster_id_after(uint64_t cluster_id, uint64_t random)
{
    uint64_t id = cluster_id + 1 + random % (AFTER_STEP_MAX - 1);
    /* cppcheck-suppress knownConditionTrueFalse ; it has begun anew at 0 */
    return id == 0 ? 1 : id;
}

bool cluster_id_is_after(uint64_t id, uint64_t older)
{
    return id != older && id - older < AFTER_MAX;
}
