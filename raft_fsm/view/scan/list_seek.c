#include "raft_fsm/view/scan/list_seek.h"

#include "raft_fsm/state/transition_batch.h"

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

uint32_t list_seek_member(const struct fsm *fsm, uint32_t batch, uint64_t seq, uint32_t hint)
{
    struct slot_links links = batch_job_links(&fsm->batches);
    uint32_t at = batch_side_at(&fsm->batches, batch)->jobs.first;
    if (seq == 0) return at;
    const struct job *next =
        hint < fsm->jobs.records.slot_count ? pages_peek(&fsm->jobs.records, hint) : NULL;
    if (next != NULL && next->seq > seq && (next->flags & JOB_FLAG_MEMBER) != 0 &&
        transition_batch_of_any(fsm, next) == batch && hint != at &&
        job_at(&fsm->jobs, slot_link_at(links, hint)->prev)->seq <= seq) {
        return hint;
    }
    for (; at != SLOT_NONE && job_at(&fsm->jobs, at)->seq <= seq; at = slot_list_next(links, at)) {
        fsm_step(fsm, 1);
    }
    return at;
}
