#include "raft_fsm/state/job/dead_letter.h"

#include "raft_fsm/state/transition.h"
#include "raft_fsm/state/transition_queue.h"

bool dead_letter_is_due(const struct fsm *fsm, const struct job *job, uint32_t attempts)
{
    const struct queue_attributes rule = queue_attributes_of(queue_at(&fsm->queues, job->queue));
    return rule.dead_letter_after != 0 && attempts >= rule.dead_letter_after &&
           (job->flags & JOB_FLAG_MEMBER) == 0 &&
           !queue_is_closed(fsm, queue_table_find(&fsm->queues, rule.dead_letter_queue));
}

void dead_letter_on_failure(struct fsm *fsm, uint32_t slot)
{
    const struct job *job = job_at(&fsm->jobs, slot);
    if (!dead_letter_is_due(fsm, job, job->attempts)) return;
    struct slice name = queue_attributes_of(queue_at(&fsm->queues, job->queue)).dead_letter_queue;
    struct job_change change = {
        .queue = queue_table_find(&fsm->queues, name),
        .priority = job->priority,
        .is_dead_letter = true,
    };
    if (change.queue == SLOT_NONE) {
        if (queue_table_count(&fsm->queues) + fsm->reserved >= KTH_QUEUES_MAX) return;
        change.queue = transition_queue_add(fsm, name);
    }
    transition_change(fsm, slot, &change);
}
