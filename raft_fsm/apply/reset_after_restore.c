/* reset_after_restore.c - Prepares a restored backup to be the initial state of a new cluster.
 *
 * The old cluster may still be running, and its workers may connect to the new one. Their sessions
 * and lease tokens must not be valid here. The reset therefore ends all sessions, and the lease
 * token counter jumps past any token that the old cluster could issue. */
#include "raft_fsm/state/transition.h"
#include "raft_fsm/state/transition_session.h"

/* More lease tokens than a cluster issues in years. Tokens still fit exactly in a JSON number after
 * a few thousand restores. */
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
}
