#include "raft_fsm/view/list_seek.h"

#define STEPS_MAX 20000u
/* The multiples of the golden ratio are spread evenly, however few of them are used. */
#define GOLDEN_RATIO 0x9e3779b9u

uint32_t list_seek(const struct fsm *fsm, const struct slot_list *list, struct list_seek *seek)
{
    const struct job_table *jobs = &fsm->jobs;
    uint32_t found = SLOT_NONE;
    uint32_t next = seek->is_reverse ? list->last : list->first;
    for (uint64_t step = 0; step < STEPS_MAX && next != SLOT_NONE; step++) {
        const struct job *job = job_at(jobs, next);
        if (!seek->is_passed(seek->context, job)) break;
        uint64_t fraction = (step * GOLDEN_RATIO) & UINT32_MAX;
        uint32_t slot = (uint32_t)((fraction * jobs->records.slot_count) >> 32);
        const struct job *sample = pages_peek(&jobs->records, slot);
        bool is_closer = sample != NULL && seek->is_passed(seek->context, sample) &&
                         (sample->order < job->order) == seek->is_reverse;
        found = is_closer ? slot : next;
        const struct slot_link *link = slot_link_at(seek->links, found);
        next = seek->is_reverse ? link->prev : link->next;
        seek->steps += 2;
    }
    return found;
}
