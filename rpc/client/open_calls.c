#include "rpc/client/open_calls.h"

#include "raft_fsm/base/assert.h"
#include "rpc/net/ring.h"

void open_calls_init(struct open_calls *open)
{
    *open = (struct open_calls){0};
    ordered_set_init(&open->queued);
    ordered_set_init(&open->queued_slow);
    ordered_set_init(&open->paused);
    ordered_set_init(&open->deadlines);
    request_ids_init(&open->sent);
}

void open_calls_release(struct open_calls *open)
{
    ordered_set_release(&open->queued);
    ordered_set_release(&open->queued_slow);
    ordered_set_release(&open->paused);
    ordered_set_release(&open->deadlines);
    request_ids_release(&open->sent);
}

static void forget(struct ordered_set *order)
{
    order->count = 0;
    ordered_set_release(order);
}

void open_calls_drop(struct open_calls *open)
{
    forget(&open->queued);
    forget(&open->queued_slow);
    forget(&open->paused);
    forget(&open->deadlines);
    open->sent.count = 0;
    request_ids_release(&open->sent);
}

static bool is_slow(const struct call *call)
{
    return call->prepare != NULL;
}

static struct ordered_set *queue_of(struct open_calls *open, const struct call *call)
{
    return is_slow(call) ? &open->queued_slow : &open->queued;
}

static struct call *first_in(const struct ordered_set *order)
{
    struct ordered_set_node *node = ordered_set_first(order);
    return node == NULL ? NULL : RING_OWNER(node, struct call, queue_node);
}

static void enqueue(struct open_calls *open, struct call *call)
{
    call->state = CALL_QUEUED;
    ordered_set_add(queue_of(open, call), &call->queue_node, call->number, 0);
}

bool open_calls_add(struct open_calls *open, struct call *call)
{
    KTH_ASSERT(call->state == CALL_NEW || call->state == CALL_DONE);
    size_t count = open_calls_count(open) + 1;
    /* Reserve capacity in the paused set too, because requeuing a call must not fail. */
    if (!ordered_set_reserve(&open->deadlines, count) ||
        !ordered_set_reserve(&open->paused, count) ||
        !ordered_set_reserve(queue_of(open, call), count)) {
        return false;
    }
    call->number = ++open->number;
    if (!call->any_node) open->leader_count++;
    ordered_set_add(&open->deadlines, &call->by_deadline, call->deadline_ms, call->number);
    enqueue(open, call);
    return true;
}

/* Unlinks @call from the container for its state. The call remains open. */
static void unlink_call(struct open_calls *open, struct call *call)
{
    if (call->state == CALL_QUEUED) {
        ordered_set_remove(queue_of(open, call), &call->queue_node);
    } else if (call->state == CALL_PAUSED) {
        ordered_set_remove(&open->paused, &call->queue_node);
    } else {
        KTH_ASSERT(call->state == CALL_SENT);
        request_ids_remove(&open->sent, call->request_id);
        if (is_slow(call)) open->sent_slow_count--;
    }
}

void open_calls_remove(struct open_calls *open, struct call *call)
{
    unlink_call(open, call);
    ordered_set_remove(&open->deadlines, &call->by_deadline);
    if (!call->any_node) open->leader_count--;
    call->state = CALL_NEW;
}

/* Requeues the calls whose backoff has ended. */
static void end_pauses(struct open_calls *open, uint64_t now_ms)
{
    struct call *call = first_in(&open->paused);
    while (call != NULL && open_calls_pause_ms(open) <= now_ms) {
        ordered_set_remove(&open->paused, &call->queue_node);
        enqueue(open, call);
        call = first_in(&open->paused);
    }
}

struct call *open_calls_next(struct open_calls *open, size_t sent_max, uint64_t now_ms)
{
    if (open->sent.count >= sent_max) return NULL;
    end_pauses(open, now_ms);
    struct call *call = first_in(&open->queued);
    struct call *slow = first_in(&open->queued_slow);
    if (open->sent_slow_count >= sent_max - sent_max / 4) slow = NULL;
    if (call == NULL || slow == NULL) return call != NULL ? call : slow;
    return call->number < slow->number ? call : slow;
}

bool open_calls_send(struct open_calls *open, struct call *call)
{
    uint64_t request_id = 0;
    KTH_ASSERT(call->state == CALL_QUEUED);
    if (!request_ids_assign(&open->sent, call, &request_id)) return false;
    unlink_call(open, call);
    call->state = CALL_SENT;
    call->request_id = request_id;
    if (is_slow(call)) open->sent_slow_count++;
    return true;
}

struct call *open_calls_find(const struct open_calls *open, uint64_t request_id)
{
    return request_ids_find(&open->sent, request_id);
}

void open_calls_return(struct open_calls *open, struct call *call, uint64_t not_before_ms)
{
    unlink_call(open, call);
    if (not_before_ms == 0) {
        enqueue(open, call);
        return;
    }
    call->state = CALL_PAUSED;
    ordered_set_add(&open->paused, &call->queue_node, not_before_ms, call->number);
}

void open_calls_return_all(struct open_calls *open)
{
    for (size_t i = 0; i < open->sent.capacity && open->sent.count > 0; i++) {
        struct call *call = open->sent.slots[i].value;
        if (call == NULL) continue;
        call->maybe_applied = true;
        open_calls_return(open, call, 0);
    }
}

void open_calls_set_deadline(struct open_calls *open, struct call *call, uint64_t deadline_ms)
{
    ordered_set_remove(&open->deadlines, &call->by_deadline);
    call->deadline_ms = deadline_ms;
    ordered_set_add(&open->deadlines, &call->by_deadline, deadline_ms, call->number);
}

struct call *open_calls_overdue(const struct open_calls *open, uint64_t now_ms)
{
    if (open_calls_deadline_ms(open) > now_ms) return NULL;
    struct ordered_set_node *first = ordered_set_first(&open->deadlines);
    return first == NULL ? NULL : RING_OWNER(first, struct call, by_deadline);
}

uint64_t open_calls_deadline_ms(const struct open_calls *open)
{
    return ordered_set_first_key(&open->deadlines);
}

uint64_t open_calls_pause_ms(const struct open_calls *open)
{
    return ordered_set_first_key(&open->paused);
}

uint64_t open_calls_left_ms(const struct open_calls *open, uint64_t now_ms, uint64_t enough_ms)
{
    uint64_t last_ms = ordered_set_last_key(&open->deadlines, now_ms + enough_ms);
    uint64_t left_ms = last_ms > now_ms ? last_ms - now_ms : 0;
    return left_ms < enough_ms ? left_ms : enough_ms;
}
