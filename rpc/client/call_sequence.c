#include "rpc/client/call_sequence.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "rpc/client/call_jobs.h"
#include "rpc/client/values/safe_text.h"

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

/* Returns true if the jobs of a bulk command may only be stored after those of @earlier. */
static bool follows(const struct call_order *order, const struct call_order *earlier)
{
    return order->has_dependencies || call_jobs_keys_overlap(&order->keys, &earlier->keys);
}

bool call_sequence_is_independent(const struct call_sequence *sequence, struct call *call)
{
    const struct ring *calls = &sequence->calls;
    if (ring_is_empty(calls)) return true;
    bool is_independent = call_jobs_read_keys(call);
    for (struct ring *at = calls->next; is_independent && at != calls; at = at->next) {
        is_independent = !follows(&call->order, &call_at(at)->order);
    }
    buffer_release(&call->order.keys);
    return is_independent;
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
        if (!earlier->is_admitted || follows(order, earlier)) return true;
    }
    return false;
}

/* ---- Lists of actions ---- */

/* Returns the call after @call in its sequence, or NULL. */
static struct call *call_after(const struct call *call)
{
    struct ring *next = call->order.link.next;
    return next == &call->order.sequence->calls ? NULL : call_at(next);
}

static bool is_listable(const struct call *call)
{
    return actions_allow(call->type) && !call->order.sequence->sends_singly;
}

/* Returns true if @call can join the list that starts at @first. A list names each job once, because
 * two moves of one job would take effect again if the list were resent. */
static bool can_join(const struct call *first, const struct call *call)
{
    if (!is_listable(call) || !call_is_open(call)) return false;
    const uint8_t *id = call->command.data + COMMAND_HEADER_BYTES;
    for (; first != NULL && first != call; first = call_after(first)) {
        if (memcmp(first->command.data + COMMAND_HEADER_BYTES, id, KTH_ID_BYTES) == 0) return false;
    }
    return true;
}

/* Lets @carrier carry the commands of the calls after it. Those calls pause without a deadline,
 * because they end with the carrier. If memory runs out, the carrier is sent alone. */
static void begin_list(struct open_calls *open, struct call *carrier)
{
    struct buffer commands;
    struct buffer list;
    uint16_t count = 0;
    buffer_init(&commands, KTH_COMMAND_BYTES_MAX);
    buffer_init(&list, KTH_COMMAND_BYTES_MAX);
    struct call *call = carrier;
    for (; call != NULL && count < ACTIONS_MAX && can_join(carrier, call); count++) {
        buffer_put(&commands, call->command.data, call->command.size);
        call = call_after(call);
    }
    command_encode_actions(&list, &(struct command_actions){.commands = buffer_slice(&commands)});
    bool is_alone = count < 2 || commands.failed || list.failed;
    buffer_release(&commands);
    if (is_alone) {
        buffer_release(&list);
        return;
    }
    carrier->order.sequence->own_command = carrier->command;
    carrier->command = list;
    carrier->type = COMMAND_ACTIONS;
    carrier->order.place = 1;
    call = call_after(carrier);
    for (uint16_t place = 2; call != NULL && place <= count; place++) {
        call->order.place = place;
        open_calls_return(open, call, UINT64_MAX);
        open_calls_set_deadline(open, call, UINT64_MAX);
        call = call_after(call);
    }
}

static void leave_list(struct call *call)
{
    if (call_carries_list(call)) {
        buffer_release(&call->command);
        call->command = call->order.sequence->own_command;
        call->type = command_type_peek(buffer_slice(&call->command));
    }
    call->order.place = 0;
}

static void set_result(struct call *call, struct result_header result)
{
    if (result.status == KTH_OK) {
        call->answer = result.body.size > 0 ? malloc(result.body.size) : NULL;
        if (call->answer != NULL) {
            memcpy(call->answer, result.body.data, result.body.size);
            call->body = slice_of(call->answer, result.body.size);
        } else {
            result.status = KTH_ERR_UNKNOWN;
        }
    }
    call->status = result.status;
    if (result.status == KTH_OK) return;
    safe_text_set(call->message, sizeof call->message, result.text, kth_status_text(result.status));
}

void call_sequence_end_list(struct open_calls *open, struct call *carrier, enum kth_status status,
                            struct call_list *over)
{
    const struct call list = *carrier;
    const struct result_header failure = {.status = status, .text = slice_text(list.message)};
    /* A user may lack the permission for only some of the commands. */
    bool is_rejected = status == KTH_ERR_REFUSED;
    struct reader results;
    reader_init(&results, list.body);
    carrier->answer = NULL;
    carrier->body = slice_of(NULL, 0);
    carrier->message[0] = '\0';
    carrier->order.sequence->sends_singly = is_rejected;
    for (struct call *call = carrier; call != NULL && call->order.place != 0;
         call = call_after(call)) {
        leave_list(call);
        call->maybe_applied = list.maybe_applied;
        call->answered_by = list.answered_by;
        if (is_rejected) {
            open_calls_return(open, call, 0);
            open_calls_set_deadline(open, call, list.deadline_ms);
            continue;
        }
        set_result(call, status == KTH_OK ? action_result_next(&results) : failure);
        open_calls_remove(open, call);
        call->state = CALL_OVER;
        call_list_add(over, call);
    }
    free(list.answer);
}

/* ---- Admitting and finishing calls ---- */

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
    if (is_listable(call) ? order->link.previous != &sequence->calls : must_wait(order)) {
        open_calls_return(open, call, UINT64_MAX);
        return CALL_HELD;
    }
    order->is_admitted = true;
    if (is_listable(call)) begin_list(open, call);
    if (sequence->blocked_status == KTH_OK) return CALL_ADMITTED;
    return call_jobs_withhold(call, &sequence->blocked) ? CALL_ADMITTED : CALL_DECIDED;
}

static void record_outcome(struct call_sequence *sequence, const struct call *call)
{
    enum kth_status status = call->status;
    if (status == KTH_OK && call->order.keys.size > 0) {
        call_jobs_block_groups(call, &sequence->blocked, &sequence->blocked_status);
    } else if (call_jobs_is_full(status) ||
               (status == KTH_ERR_CONFLICT && call->type == COMMAND_CHANGE)) {
        sequence->failure = status; /* A queue is full or closed, which can end at any time. */
    } else if (status == KTH_ERR_TIMEOUT || status == KTH_ERR_UNKNOWN || status == KTH_ERR_NOMEM ||
               status == KTH_ERR_UNAVAILABLE) {
        sequence->failure = KTH_ERR_TIMEOUT; /* An unsent call definitely has no effect. */
    }
}

void call_sequence_leave(struct open_calls *open, struct call *call, uint64_t now_ms)
{
    struct call_sequence *sequence = call->order.sequence;
    leave_list(call);
    call_jobs_restore(call, sequence->blocked_status);
    record_outcome(sequence, call);
    buffer_release(&call->order.keys);
    ring_remove(&call->order.link);
    for (struct ring *at = sequence->calls.next; at != &sequence->calls; at = at->next) {
        struct call *held = call_at(at);
        if (held->order.is_admitted || held->order.place != 0 || held->state != CALL_PAUSED) {
            continue;
        }
        open_calls_return(open, held, 0);
        if (sequence->timeout_ms == 0) continue;
        open_calls_set_deadline(open, held, now_ms + sequence->timeout_ms);
    }
}
