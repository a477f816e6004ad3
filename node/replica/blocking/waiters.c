#include "node/replica/blocking/waiters.h"

#include <stdlib.h>
#include <xxhash.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/memory.h"

#define BUCKETS_MIN 64u

void waiters_init(struct waiters *waiters, uint32_t count_max, uint64_t hash_seed)
{
    *waiters = (struct waiters){.count_max = count_max, .hash_seed = hash_seed};
    TAILQ_INIT(&waiters->idle);
    TAILQ_INIT(&waiters->rechecks);
    STAILQ_INIT(&waiters->hots);
}

void waiters_release(struct waiters *waiters)
{
    KTH_ASSERT(waiters->count == 0);
    KTH_ASSERT(waiters->queue_count == 0);
    due_heap_release(&waiters->deadlines);
    free(waiters->buckets);
    waiters_init(waiters, waiters->count_max, waiters->hash_seed);
}

/* ---- Deadlines ---- */

void waiters_arm(struct waiters *waiters, struct waiter *waiter)
{
    KTH_ASSERT(!waiter->proposed);
    if (waiter->deadline.place == 0) due_heap_add(&waiters->deadlines, &waiter->deadline);
}

struct waiter *waiters_expired(const struct waiters *waiters, uint64_t now_ms)
{
    const struct due *first = due_heap_first(&waiters->deadlines, now_ms);
    return first == NULL ? NULL : first->owner;
}

uint64_t waiters_deadline_ms(const struct waiters *waiters)
{
    return due_heap_ms(&waiters->deadlines);
}

/* ---- Queues by name ---- */

static struct waiter_queue **bucket_of(const struct waiters *waiters, uint64_t hash)
{
    return &waiters->buckets[hash & (waiters->bucket_count - 1)];
}

static void buckets_grow(struct waiters *waiters)
{
    uint32_t old_count = waiters->bucket_count;
    struct waiter_queue **old = waiters->buckets;
    waiters->bucket_count = old_count == 0 ? BUCKETS_MIN : old_count * 2;
    waiters->buckets = memory_require(calloc(waiters->bucket_count, sizeof(struct waiter_queue *)));
    for (uint32_t i = 0; i < old_count; i++) {
        while (old[i] != NULL) {
            struct waiter_queue *queue = old[i];
            old[i] = queue->bucket_next;
            struct waiter_queue **bucket = bucket_of(waiters, queue->hash);
            queue->bucket_next = *bucket;
            *bucket = queue;
        }
    }
    free(old);
}

static struct waiter_queue *queue_find(const struct waiters *waiters, struct slice name,
                                       uint64_t hash)
{
    if (waiters->bucket_count == 0) return NULL;
    struct waiter_queue *queue = *bucket_of(waiters, hash);
    while (queue != NULL && !slice_equal(slice_of(queue->name, queue->name_size), name)) {
        queue = queue->bucket_next;
    }
    return queue;
}

uint64_t waiters_name_hash(const struct waiters *waiters, struct slice name)
{
    return XXH3_64bits_withSeed(name.data, name.size, waiters->hash_seed);
}

struct waiter_queue *waiters_queue_find(const struct waiters *waiters, struct slice name)
{
    if (waiters->queue_count == 0) return NULL;
    return queue_find(waiters, name, waiters_name_hash(waiters, name));
}

static struct waiter_queue *queue_get(struct waiters *waiters, struct slice name)
{
    KTH_ASSERT(name.size <= KTH_QUEUE_NAME_MAX);
    uint64_t hash = waiters_name_hash(waiters, name);
    struct waiter_queue *queue = queue_find(waiters, name, hash);
    if (queue != NULL) return queue;
    if (waiters->queue_count >= waiters->bucket_count) buckets_grow(waiters);
    queue = memory_require(calloc(1, sizeof(*queue)));
    LIST_INIT(&queue->lists);
    queue->hash = hash;
    queue->burst = 1;
    queue->name_size = (uint8_t)name.size;
    if (name.size > 0) memcpy(queue->name, name.data, name.size);
    struct waiter_queue **bucket = bucket_of(waiters, hash);
    queue->bucket_next = *bucket;
    *bucket = queue;
    waiters->queue_count++;
    return queue;
}

/* Frees @queue if it is no longer in use. */
static void queue_settle(struct waiters *waiters, struct waiter_queue *queue)
{
    if (!LIST_EMPTY(&queue->lists) || queue->outstanding > 0 || queue->hot) return;
    struct waiter_queue **at = bucket_of(waiters, queue->hash);
    while (*at != queue) {
        at = &(*at)->bucket_next;
    }
    *at = queue->bucket_next;
    waiters->queue_count--;
    free(queue);
}

void waiters_wake(struct waiters *waiters, struct slice name)
{
    struct waiter_queue *queue = waiters_queue_find(waiters, name);
    if (queue != NULL && !queue->hot) waiters_put_hot(waiters, queue);
}

struct waiter_queue *waiters_take_hot(struct waiters *waiters)
{
    struct waiter_queue *queue = STAILQ_FIRST(&waiters->hots);
    if (queue == NULL) return NULL;
    STAILQ_REMOVE_HEAD(&waiters->hots, hots);
    waiters->hot_count--;
    return queue; /* The hot flag stays set, so the queue is not freed while the caller uses it. */
}

void waiters_put_hot(struct waiters *waiters, struct waiter_queue *queue)
{
    queue->hot = true;
    STAILQ_INSERT_TAIL(&waiters->hots, queue, hots);
    waiters->hot_count++;
}

void waiters_clear_hot(struct waiters *waiters, struct waiter_queue *queue)
{
    queue->hot = false;
    queue->burst = 1;
    queue_settle(waiters, queue);
}

/* ---- Wait lists ---- */

struct wait_list *waiters_list_find(const struct waiter_queue *queue, uint64_t tasks)
{
    struct wait_list *list = queue == NULL ? NULL : LIST_FIRST(&queue->lists);
    while (list != NULL && list->tasks != tasks) {
        list = LIST_NEXT(list, in_queue);
    }
    return list;
}

static struct wait_list *list_get(struct waiter_queue *queue, uint64_t tasks)
{
    struct wait_list *list = waiters_list_find(queue, tasks);
    if (list != NULL) return list;
    list = memory_alloc(sizeof(*list));
    *list = (struct wait_list){.queue = queue, .tasks = tasks};
    TAILQ_INIT(&list->links);
    LIST_INSERT_HEAD(&queue->lists, list, in_queue);
    return list;
}

/* Inserts @link into the wait list in order of arrival. A new waiter belongs at the end. A
 * waiter whose proposed claim got no job was near the front, so the search for its position
 * starts there. */
static void wait_list_insert(struct wait_list *list, struct waiter_link *link)
{
    uint64_t number = link->waiter->deadline.number;
    const struct waiter_link *last = TAILQ_LAST(&list->links, waiter_links);
    link->list = list;
    if (last == NULL || last->waiter->deadline.number < number) {
        TAILQ_INSERT_TAIL(&list->links, link, place);
        return;
    }
    struct waiter_link *successor = TAILQ_FIRST(&list->links);
    while (successor->waiter->deadline.number < number) {
        successor = TAILQ_NEXT(successor, place);
    }
    TAILQ_INSERT_BEFORE(successor, link, place);
}

static void wait_list_remove(struct waiters *waiters, struct waiter_link *link)
{
    struct wait_list *list = link->list;
    struct waiter_queue *queue = list->queue;
    TAILQ_REMOVE(&list->links, link, place);
    link->list = NULL;
    if (!TAILQ_EMPTY(&list->links)) return;
    LIST_REMOVE(list, in_queue);
    free(list);
    queue_settle(waiters, queue);
}

static void recheck_clear(struct waiters *waiters, struct waiter *waiter)
{
    if (waiter->recheck == 0) return;
    waiter->recheck = 0;
    TAILQ_REMOVE(&waiters->rechecks, waiter, rechecks);
}

void waiters_recheck_after(struct waiters *waiters, struct waiter *waiter, uint64_t entry_number)
{
    const struct waiter *last = TAILQ_LAST(&waiters->rechecks, waiter_rechecks);
    KTH_ASSERT(entry_number > 0);
    KTH_ASSERT(last == NULL || last->recheck <= entry_number);
    due_heap_remove(&waiters->deadlines, &waiter->deadline);
    recheck_clear(waiters, waiter);
    waiter->recheck = entry_number;
    TAILQ_INSERT_TAIL(&waiters->rechecks, waiter, rechecks);
}

struct waiter *waiters_take_recheck(struct waiters *waiters, uint64_t entry_number)
{
    struct waiter *waiter = TAILQ_FIRST(&waiters->rechecks);
    if (waiter == NULL || waiter->recheck > entry_number) return NULL;
    recheck_clear(waiters, waiter);
    return waiter;
}

/* ---- Copies of a claim ---- */

static size_t claim_bucket(const struct waiters *waiters, const struct command_claim *claim)
{
    uint64_t seed = waiters->hash_seed ^ claim->claim_no;
    return XXH3_64bits_withSeed(&claim->session, sizeof claim->session, seed) %
           WAITERS_CLAIM_BUCKETS;
}

static struct waiter *find_copy(struct waiter *from, const struct command_claim *claim)
{
    while (from != NULL && (from->claim.claim_no != claim->claim_no ||
                            !kth_id_equal(&from->claim.session, &claim->session))) {
        from = LIST_NEXT(from, by_claim);
    }
    return from;
}

struct waiter *waiters_newest_copy(const struct waiters *waiters, const struct command_claim *claim)
{
    return find_copy(LIST_FIRST(&waiters->by_claim[claim_bucket(waiters, claim)]), claim);
}

struct waiter *waiters_older_copy(const struct waiter *waiter)
{
    return find_copy(LIST_NEXT(waiter, by_claim), &waiter->claim);
}

/* ---- The waiters of a session ---- */

static size_t session_bucket(const struct waiters *waiters, const struct kth_id *session)
{
    return waiters_name_hash(waiters, slice_of(session->bytes, KTH_ID_BYTES)) %
           WAITERS_CLAIM_BUCKETS;
}

struct waiter *waiters_of_session(const struct waiters *waiters, const struct kth_id *session,
                                  const struct waiter *after)
{
    struct waiter *waiter = after == NULL
                                ? LIST_FIRST(&waiters->by_session[session_bucket(waiters, session)])
                                : LIST_NEXT(after, by_session);
    while (waiter != NULL && !kth_id_equal(&waiter->claim.session, session)) {
        waiter = LIST_NEXT(waiter, by_session);
    }
    return waiter;
}

/* ---- Waiter lifecycle ---- */

struct waiter *waiters_add(struct waiters *waiters, struct proposal *proposal, struct slice command,
                           const struct command_claim *claim, uint64_t deadline_ms)
{
    KTH_ASSERT(!waiters_is_full(waiters));
    size_t links = claim->queue_count * sizeof(struct waiter_link);
    struct waiter *waiter = memory_require(malloc(sizeof(*waiter) + links + command.size));
    *waiter = (struct waiter){
        .proposal = proposal,
        .deadline = {.due_ms = deadline_ms, .number = ++waiters->number_last, .owner = waiter},
        .proposed = true,
    };
    uint8_t *copy = (uint8_t *)waiter->links + links;
    memcpy(copy, command.data, command.size);
    waiter->command = slice_of(copy, command.size);
    waiter->claim = *claim;
    for (uint16_t i = 0; i < claim->queue_count; i++) {
        size_t offset = (size_t)(claim->queues[i].data - command.data);
        waiter->claim.queues[i].data = copy + offset;
        waiter->links[i] = (struct waiter_link){.waiter = waiter};
    }
    struct waiter_bucket *bucket = &waiters->by_claim[claim_bucket(waiters, claim)];
    LIST_INSERT_HEAD(bucket, waiter, by_claim);
    waiters->count++;
    return waiter;
}

static void woken_by_clear(struct waiters *waiters, struct waiter *waiter)
{
    struct waiter_queue *queue = waiter->woken_by;
    if (queue == NULL) return;
    waiter->woken_by = NULL;
    KTH_ASSERT(queue->outstanding > 0);
    queue->outstanding--;
    queue_settle(waiters, queue);
}

void waiters_idle(struct waiters *waiters, struct waiter *waiter, uint64_t tasks)
{
    KTH_ASSERT(waiter->proposed);
    waiter->proposed = false;
    for (uint16_t i = 0; i < waiter->claim.queue_count; i++) {
        struct waiter_queue *queue = queue_get(waiters, waiter->claim.queues[i]);
        wait_list_insert(list_get(queue, tasks), &waiter->links[i]);
    }
    waiter->tasks = tasks;
    struct waiter_bucket *bucket =
        &waiters->by_session[session_bucket(waiters, &waiter->claim.session)];
    LIST_INSERT_HEAD(bucket, waiter, by_session);
    woken_by_clear(waiters, waiter);
    TAILQ_INSERT_TAIL(&waiters->idle, waiter, idle);
}

/* Removes an idle waiter from its wait lists, the deadline heap, and the idle and recheck lists. */
static void leave(struct waiters *waiters, struct waiter *waiter)
{
    due_heap_remove(&waiters->deadlines, &waiter->deadline);
    recheck_clear(waiters, waiter);
    for (uint16_t i = 0; i < waiter->claim.queue_count; i++) {
        wait_list_remove(waiters, &waiter->links[i]);
    }
    TAILQ_REMOVE(&waiters->idle, waiter, idle);
    LIST_REMOVE(waiter, by_session);
    waiter->proposed = true;
}

void waiters_propose(struct waiters *waiters, struct waiter *waiter, struct waiter_queue *queue)
{
    KTH_ASSERT(!waiter->proposed);
    if (queue != NULL) queue->outstanding++;
    leave(waiters, waiter);
    waiter->woken_by = queue;
}

struct waiter *waiters_first_idle(const struct waiters *waiters)
{
    return TAILQ_FIRST(&waiters->idle);
}

void waiters_remove(struct waiters *waiters, struct waiter *waiter)
{
    if (!waiter->proposed) leave(waiters, waiter);
    woken_by_clear(waiters, waiter);
    LIST_REMOVE(waiter, by_claim);
    KTH_ASSERT(waiters->count > 0);
    waiters->count--;
    free(waiter);
}
