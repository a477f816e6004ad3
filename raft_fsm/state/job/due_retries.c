#include "raft_fsm/state/job/due_retries.h"

void due_retries_add(struct fsm *fsm, uint32_t slot, const struct job *job)
{
    struct timer_heap *heap = &queue_side_at(&fsm->queues, job->queue)->due_retries;
    if (heap->count == 0) timer_heap_init(heap, &fsm->jobs.retry_places, 0);
    chunks_ensure(&fsm->jobs.retry_places, slot);
    timer_heap_add(heap, &(struct timer){job_waiting_since_ms(job), job->order, slot});
}

void due_retries_remove(struct fsm *fsm, uint32_t slot, const struct job *job)
{
    struct timer_heap *heap = &queue_side_at(&fsm->queues, job->queue)->due_retries;
    timer_heap_remove(heap, slot);
    if (heap->count == 0) timer_heap_release(heap);
}

uint32_t fsm_due_retries(const struct fsm *fsm, struct slice queue)
{
    uint32_t slot = queue_table_find(&fsm->queues, queue);
    return slot == SLOT_NONE ? 0 : queue_side_at(&fsm->queues, slot)->due_retries.count;
}
