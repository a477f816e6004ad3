#include "raft_fsm/state/message/messages.h"

#include "raft_fsm/command/job_label.h"
#include "raft_fsm/command/job_rules.h"
#include "raft_fsm/job/job_history.h"

static struct queue_messages *messages_of(const struct fsm *fsm, uint32_t queue)
{
    return &queue_side_at(&fsm->queues, queue)->messages;
}

bool job_is_message(const struct job *job)
{
    return job_options_are_message(job_payload(job).options);
}

bool message_is_waiting(const struct job *job)
{
    return job->state != KTH_JOB_EXECUTING && !job_is_finished(job) && job_is_message(job);
}

/* A message that was snoozed or rescheduled has a history, and keeps the time that it was given. */
static bool is_new_in_fifo(const struct job *job)
{
    return job->history_total == 0 &&
           (job->flags & (JOB_FLAG_GROUP | JOB_FLAG_WAITS)) == JOB_FLAG_GROUP &&
           job_is_message(job) && job_options_are_ordered(job_payload(job).options);
}

bool message_is_delayed(const struct job *job)
{
    return job->state == KTH_JOB_SCHEDULED && is_new_in_fifo(job);
}

bool message_is_expired(const struct job *job)
{
    uint32_t count = job->state == KTH_JOB_CANCELLED ? job_history_count(job) : 0;
    return count > 0 && job_history_at(job, count - 1)->event == KTH_EVENT_EXPIRED &&
           job_is_message(job);
}

uint64_t message_sent_ms(const struct job *job)
{
    uint64_t called_ms = job_called_at_ms(job_payload(job).options);
    return called_ms != 0 ? called_ms : job->inserted_ms;
}

uint64_t message_expiry_ms(const struct fsm *fsm, const struct job *job)
{
    uint64_t period_s = messages_of(fsm, job->queue)->retention_s;
    if (period_s == 0 || !fsm_has(fsm, FEATURE_MESSAGE_RETENTION) || !job_is_message(job)) return 0;
    return message_sent_ms(job) + period_s * 1000;
}

uint32_t messages_receive_limit(const struct fsm *fsm, uint32_t queue)
{
    uint32_t limit = queue == SLOT_NONE ? 0 : queue_at(&fsm->queues, queue)->settings.max_attempts;
    if (limit == 0) return KTH_ATTEMPTS_MAX;
    return limit > KTH_ATTEMPTS_DEFAULT ? limit : KTH_ATTEMPTS_DEFAULT;
}

uint32_t messages_first_delayed(const struct fsm *fsm, const struct job *job)
{
    uint32_t first = messages_of(fsm, job->queue)->delayed.first;
    bool applies = first != SLOT_NONE && fsm_has(fsm, FEATURE_MESSAGE_ORDER) && is_new_in_fifo(job);
    return applies ? first : SLOT_NONE;
}

uint64_t messages_queue_due(const struct fsm *fsm, uint32_t queue)
{
    const struct queue_messages *messages = messages_of(fsm, queue);
    if (messages->retention_s == 0 || messages->by_age.count == 0) return UINT64_MAX;
    return timer_heap_due(&messages->by_age) + (uint64_t)messages->retention_s * 1000;
}

void messages_set_timer(struct fsm *fsm, uint32_t queue)
{
    timer_heap_set(&fsm->messages, queue, messages_queue_due(fsm, queue));
}

void messages_add(struct fsm *fsm, uint32_t slot, const struct job *job)
{
    struct queue_messages *messages = messages_of(fsm, job->queue);
    if (message_is_expired(job)) {
        messages->expired++;
        fsm->messages_expired++;
    }
    if (!message_is_waiting(job)) return;
    if (messages->by_age.count == 0) {
        timer_heap_init(&messages->by_age, &fsm->jobs.side, offsetof(struct job_side, age_place));
    }
    const struct timer timer = {.due = message_sent_ms(job), .seq = job->seq, .slot = slot};
    job_side_at(&fsm->jobs, slot)->age_place = 0;
    timer_heap_add(&messages->by_age, &timer);
    messages_set_timer(fsm, job->queue);
    if (message_is_delayed(job)) {
        slot_list_append(&messages->delayed, job_session_links(&fsm->jobs), slot);
    }
}

void messages_remove(struct fsm *fsm, uint32_t slot, const struct job *job)
{
    struct queue_messages *messages = messages_of(fsm, job->queue);
    if (message_is_expired(job)) {
        messages->expired--;
        fsm->messages_expired--;
    }
    if (messages->by_age.count == 0 || !message_is_waiting(job)) return;
    timer_heap_remove(&messages->by_age, slot);
    job_side_at(&fsm->jobs, slot)->age_place = SLOT_NONE;
    if (messages->by_age.count == 0) timer_heap_release(&messages->by_age);
    messages_set_timer(fsm, job->queue);
    if (message_is_delayed(job)) {
        slot_list_remove(&messages->delayed, job_session_links(&fsm->jobs), slot);
    }
}

uint32_t fsm_expired_messages(const struct fsm *fsm, struct slice queue)
{
    if (queue.size == 0) return fsm->messages_expired;
    uint32_t slot = queue_table_find(&fsm->queues, queue);
    return slot == SLOT_NONE ? 0 : messages_of(fsm, slot)->expired;
}

bool fsm_message_can_return(const struct fsm *fsm, const struct kth_id *id,
                            struct fsm_message *message_out)
{
    uint32_t slot = job_table_find(&fsm->jobs, id);
    if (slot == SLOT_NONE) return false;
    const struct job *job = job_at(&fsm->jobs, slot);
    if (job->token == 0 || job->state == KTH_JOB_COMPLETED || job->state == KTH_JOB_CANCELLED ||
        !job_is_message(job)) {
        return false;
    }
    /* The task name of a message is its first queue, unless an attribute has set the name. */
    const struct job_payload payload = job_payload(job);
    bool is_named = slice_contains(payload.options, slice_text("\"kathikon.worker\""));
    *message_out = (struct fsm_message){job->token, is_named ? slice_text("") : payload.worker};
    return true;
}
