/* check_messages.c - Checks the indexes of SQS messages against the job records. */
#include "raft_fsm/check/check_parts.h"
#include "raft_fsm/state/message/messages.h"

struct message_counts {
    uint64_t waiting;
    uint64_t delayed;
    uint64_t expired;
    uint64_t timers;
};

static const char *count_records(const struct fsm *fsm, struct message_counts *counts)
{
    for (uint32_t slot = 0; slot < fsm->jobs.records.slot_count; slot++) {
        const struct job *job = pages_peek(&fsm->jobs.records, slot);
        if (job == NULL || job->state == 0 || !job_may_be_message(job)) continue;
        counts->expired += message_is_expired(job);
        if (!message_is_waiting(job)) continue;
        const struct timer_heap *heap = &queue_side_at(&fsm->queues, job->queue)->messages.by_age;
        const struct timer timer = {.due = message_sent_ms(job), .seq = job->seq, .slot = slot};
        if (heap->count == 0 || !timer_heap_contains(heap, &timer)) {
            return "a message is not in the heap of its queue";
        }
        counts->waiting++;
        counts->delayed += message_is_delayed(job);
    }
    return NULL;
}

static const char *count_indexed(const struct fsm *fsm, uint32_t queue,
                                 struct message_counts *counts)
{
    const struct queue_messages *messages = &queue_side_at(&fsm->queues, queue)->messages;
    const struct timer timer = {.due = messages_queue_due(fsm, queue), .seq = queue, .slot = queue};
    const struct slot_links links = job_session_links(&fsm->jobs);
    uint64_t order = 0;
    for (uint32_t at = messages->delayed.first; at != SLOT_NONE; at = slot_list_next(links, at)) {
        const struct job *job = job_at(&fsm->jobs, at);
        if (job->queue != queue || job->order <= order || !message_is_delayed(job)) {
            return "the list of delayed messages is wrong";
        }
        order = job->order;
        counts->delayed++;
    }
    counts->waiting += messages->by_age.count;
    counts->expired += messages->expired;
    if (timer.due == UINT64_MAX) return NULL;
    counts->timers++;
    return timer_heap_contains(&fsm->messages, &timer) ? NULL : "a queue lacks its message timer";
}

const char *check_messages(const struct fsm *fsm)
{
    struct message_counts records = {.timers = fsm->messages.count};
    struct message_counts indexed = {.timers = 0};
    const char *why = count_records(fsm, &records);
    for (uint32_t slot = 0; why == NULL && slot < fsm->queues.records.slot_count; slot++) {
        if (queue_table_has(&fsm->queues, slot)) why = count_indexed(fsm, slot, &indexed);
    }
    if (why != NULL) return why;
    bool is_same = memcmp(&records, &indexed, sizeof records) == 0;
    return is_same && records.expired == fsm->messages_expired ? NULL : "a message count is wrong";
}
