#include "raft_fsm/state/transition_event.h"

#include "raft_fsm/state/transition_queue.h"

/* Accounts for an event of queue @slot that was overwritten in the ring. */
static void on_overwritten(struct fsm *fsm, uint32_t slot)
{
    struct queue_side *side = queue_side_at(&fsm->queues, slot);
    KTH_ASSERT(side->events > 0);
    side->events--;
    if (side->events == 0) transition_queue_unreferenced(fsm, slot);
}

static inline void put(struct fsm *fsm, const struct event *event)
{
    uint32_t before = SLOT_NONE;
    fsm->hash_sum += event_ring_put(&fsm->events, event, &before);
    queue_side_at(&fsm->queues, event->queue)->events++;
    if (before != SLOT_NONE) on_overwritten(fsm, before);
}

void transition_event_put(struct fsm *fsm, const struct event *event)
{
    put(fsm, event);
}

void transition_event(struct fsm *fsm, const struct job *job, uint8_t what, uint8_t from,
                      uint8_t to)
{
    struct event event = {
        .seq = ++fsm->core.event,
        .at_ms = fsm->core.wall_ms,
        .job = job->id,
        .queue = job->queue,
        .event = what,
        .from = from,
        .to = to,
    };
    put(fsm, &event);
    if (fsm->listener == NULL) return;
    struct fsm_notification notification = {
        .id = job->id,
        .queue = queue_name(&fsm->queues, job->queue),
        .seq = event.seq,
        .state = to,
    };
    fsm->listener(fsm->listener_context, &notification);
}
