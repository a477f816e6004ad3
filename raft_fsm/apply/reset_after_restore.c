/* reset_after_restore.c - the state of one cluster becomes the first state of another, which was founded from a backup.
 *
 * The old cluster may go on, and its workers may find the new one. Nothing that the old one gave them may
 * count here: their sessions are not open, and the tokens that it has given since, and will give, are
 * below all that this cluster gives. */
#include "raft_fsm/state/transition.h"
#include "raft_fsm/state/transition_session.h"

/* More claims than a cluster makes in years; a few thousand such steps stay exact in JSON numbers. */
#define TOKENS_APART (1ull << 40)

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
    fsm->core.token += TOKENS_APART;
}
