/* reset_after_restore.c - Prepares a restored backup to be the initial state of a new cluster.
 *
 * The old cluster may still be running, and its workers may connect to the new cluster. Their
 * sessions and lease tokens must not be valid in the new cluster. The reset therefore ends all
 * sessions, and advances the lease token counter past any lease token that the old cluster could
 * issue. */
#include "raft_fsm/state/transition.h"
#include "raft_fsm/state/transition_session.h"

/* How far a restore advances the lease token counter. A cluster needs years to issue this many
 * lease tokens. Even after a few thousand restores, lease tokens stay below 2^53, so JSON parsers
 * read them exactly. */
#define TOKEN_GAP (1ull << 40)

void fsm_reset_after_restore(struct fsm *fsm)
{
    while (fsm->sessions.by_number.first != SLOT_NONE) {
        uint32_t session = fsm->sessions.by_number.first;
        const struct session_side *side = session_side_at(&fsm->sessions, session);
        while (side->jobs.first != SLOT_NONE) {
            transition_release(fsm, side->jobs.first, JOB_END_LOST);
        }
        transition_session_remove(fsm, session);
    }
    fsm->core.token += TOKEN_GAP;
    fsm->core.disk = (struct disk_space){0, 0}; /* The new cluster has other disks. */
    while (fsm->lost.count > 0) { /* A copy must not claim the machines of the original. */
        fsm_set_lost_member(fsm, fsm->lost.at[0].id, slice_of(NULL, 0));
    }
}
