#include "rpc/client/call_sequence.h"

#include <stdio.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/command.h"
#include "rpc/client/call_jobs.h"

#define BLOCKED_GROUPS_MAX 65536u

void call_sequence_init(struct call_sequence *sequence, uint32_t timeout_ms)
{
    *sequence = (struct call_sequence){.timeout_ms = timeout_ms};
    ring_init(&sequence->calls);
    buffer_init(&sequence->blocked, BLOCKED_GROUPS_MAX * sizeof(uint64_t));
}

void call_sequence_release(struct call_sequence *sequence)
{
    KTH_ASSERT(ring_is_empty(&sequence->calls));
    buffer_release(&sequence->blocked);
}

void call_sequence_add(struct call_sequence *sequence, struct call *call)
{
    call->order = (struct call_order){.sequence = sequence, .position = ++sequence->length};
}

void call_sequence_add_action(struct call_sequence *sequence, struct call *call, uint64_t group,
                              uint32_t wave)
{
    call->order.sequence = NULL;
    if ((group == 0 && wave == 0) || !call_sequence_sets_order(buffer_slice(&call->command))) {
        return;
    }
    call_sequence_add(sequence, call);
    call->order.group = group;
    call->order.wave = wave;
}

uint64_t call_sequence_group(const struct kth_job *job)
{
    return call_jobs_group(slice_of(job->queue.data, job->queue.size),
                           slice_of(job->options.data, job->options.size));
}

bool call_sequence_sets_order(struct slice command)
{
    struct command decoded;
    if (command_decode(command, &decoded, NULL) != KTH_OK) return false;
    if (decoded.type == COMMAND_CHANGE) return decoded.change.mask != CHANGE_PRIORITY;
    return decoded.type == COMMAND_RETRY || decoded.type == COMMAND_RERUN ||
           decoded.type == COMMAND_CANCEL;
}

static struct call *call_at(struct ring *link)
{
    return RING_OWNER(link, struct call, order.link);
}

bool call_sequence_enter(struct call *call)
{
    struct call_order *order = &call->order;
    struct ring *calls = &order->sequence->calls;
    struct ring *next = calls;
    while (next->previous != calls && call_at(next->previous)->order.position > order->position) {
        next = next->previous;
    }
    ring_add(next, &order->link);
    order->is_admitted = false;
    return call_jobs_read_keys(call);
}

static bool is_action(const struct call_order *order)
{
    return order->group != 0 || order->wave != 0;
}

static bool must_wait(const struct call_order *order)
{
    for (struct ring *at = order->link.previous; at != &order->sequence->calls; at = at->previous) {
        const struct call_order *earlier = &call_at(at)->order;
        if (is_action(order)) {
            if (order->group != 0 && order->group == earlier->group) return true;
            if (earlier->wave != 0 && earlier->wave < order->wave) return true;
            continue;
        }
        /* No bulk command passes a held one, so that without faults all jobs keep their order. */
        if (!earlier->is_admitted || order->has_dependencies) return true;
        if (call_jobs_keys_overlap(&order->keys, &earlier->keys)) return true;
    }
    return false;
}

enum call_admission call_sequence_admit(struct open_calls *open, struct call *call)
{
    struct call_order *order = &call->order;
    const struct call_sequence *sequence = order->sequence;
    if (order->is_admitted) return CALL_ADMITTED;
    bool order_matters = is_action(order) || order->keys.size > 0 || order->has_dependencies;
    if (order_matters && sequence->failure != KTH_OK) {
        call->status = sequence->failure;
        (void)snprintf(call->message, sizeof call->message,
                       "this part of the request was not sent, because an earlier part failed");
        return CALL_DECIDED;
    }
    if (must_wait(order)) {
        open_calls_return(open, call, UINT64_MAX);
        return CALL_HELD;
    }
    order->is_admitted = true;
    if (sequence->blocked_status == KTH_OK) return CALL_ADMITTED;
    return call_jobs_withhold(call, &sequence->blocked) ? CALL_ADMITTED : CALL_DECIDED;
}

static void record_outcome(struct call_sequence *sequence, const struct call *call)
{
    enum kth_status status = call->status;
    if (status == KTH_OK && call->order.keys.size > 0) {
        call_jobs_block_groups(call, &sequence->blocked, &sequence->blocked_status);
    } else if (call_jobs_is_full(status)) {
        sequence->failure = status;
    } else if (status == KTH_ERR_TIMEOUT || status == KTH_ERR_UNKNOWN || status == KTH_ERR_NOMEM ||
               status == KTH_ERR_UNAVAILABLE) {
        sequence->failure = KTH_ERR_TIMEOUT; /* An unsent call definitely has no effect. */
    }
}

void call_sequence_leave(struct open_calls *open, struct call *call, uint64_t now_ms)
{
    struct call_sequence *sequence = call->order.sequence;
    call_jobs_restore(call, sequence->blocked_status);
    record_outcome(sequence, call);
    buffer_release(&call->order.keys);
    ring_remove(&call->order.link);
    for (struct ring *at = sequence->calls.next; at != &sequence->calls; at = at->next) {
        struct call *held = call_at(at);
        if (held->order.is_admitted || held->state != CALL_PAUSED) continue;
        open_calls_return(open, held, 0);
        if (sequence->timeout_ms == 0) continue;
        open_calls_set_deadline(open, held, now_ms + sequence->timeout_ms);
    }
}
