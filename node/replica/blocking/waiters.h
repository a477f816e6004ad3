/* waiters.h - claims that wait at the leader until there is something to claim, or their time is over.
 *
 * A waiter is idle (nothing of it is in the log) or proposed (its claim is in an entry). Idle ones stand
 * in the line of each queue that they name, by arrival; one whose claim came back empty stands in
 * its old place again. Deadlines are monotonic milliseconds. Loop thread only; knows neither the log
 * nor the state machine. Memory running out ends the process. */
#ifndef KTH_NODE_REPLICA_BLOCKING_WAITERS_H
#define KTH_NODE_REPLICA_BLOCKING_WAITERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "node/replica/blocking/due_heap.h"
#include "node/replica/replica.h"
#include "raft_fsm/command/command.h"

struct waiter_queue;

struct waiter_link { /* one waiter in the line of one queue */
    struct waiter *waiter;
    struct waiter_queue *queue; /* NULL: it stands in no line */
    TAILQ_ENTRY(waiter_link) place;
};

struct waiter {
    struct proposal *proposal;
    struct due deadline; /* in the heap once it is armed */
    uint64_t recheck;    /* the entry after which it is to be looked at once more; 0: none */
    bool proposed;
    struct waiter_queue *woken_by; /* proposed because of that queue; NULL: for another reason */
    TAILQ_ENTRY(waiter) idle;
    TAILQ_ENTRY(waiter) rechecks;
    struct slice command;       /* its encoding, a copy behind the links */
    struct command_claim claim; /* its slices point into the copy */
    struct waiter_link links[]; /* claim.queue_count of them */
};

struct waiter_queue { /* there while waiters stand in its line, or claims are out because of it */
    struct waiter_queue *bucket_next;
    TAILQ_HEAD(waiter_line, waiter_link) line; /* idle waiters by arrival */
    uint32_t outstanding;                      /* claims that were proposed because of it */
    uint32_t burst;                            /* how many to propose when it is looked at next */
    bool hot;                                  /* in the list of woken queues */
    STAILQ_ENTRY(waiter_queue) hots;
    uint64_t enqueue; /* the last enqueue that gave jobs to this line, ... */
    uint64_t room;    /* ... and how many more of them the claims behind it can take */
    uint64_t hash;
    uint8_t name_size;
    uint8_t name[KTH_QUEUE_NAME_MAX];
};

struct waiters {
    uint32_t count;
    uint32_t count_max;
    uint64_t number_last;
    uint64_t hash_seed;
    struct due_heap deadlines;
    TAILQ_HEAD(waiter_idle, waiter) idle;
    TAILQ_HEAD(waiter_rechecks, waiter) rechecks;
    STAILQ_HEAD(waiter_hots, waiter_queue) hots;
    uint32_t hot_count;
    struct waiter_queue **buckets; /* by hash of the name; for finding only */
    uint32_t bucket_count;         /* a power of two */
    uint32_t queue_count;
};

void waiters_init(struct waiters *waiters, uint32_t count_max, uint64_t hash_seed);

/* Requires: there is none left. */
void waiters_release(struct waiters *waiters);

static inline bool waiters_is_full(const struct waiters *waiters)
{
    return waiters->count >= waiters->count_max;
}

/* A new one, as good as proposed. @command is copied; it is a claim that decodes as @claim. */
struct waiter *waiters_add(struct waiters *waiters, struct proposal *proposal, struct slice command,
                           const struct command_claim *claim, uint64_t deadline_ms);
void waiters_remove(struct waiters *waiters, struct waiter *waiter);

/* Puts it into its lines, in its place by arrival. Requires: it is proposed. */
void waiters_idle(struct waiters *waiters, struct waiter *waiter);

/* From now on waiters_expired() gives it once its time is over. Requires: it is idle. */
void waiters_arm(struct waiters *waiters, struct waiter *waiter);

/* Its claim is appended to an entry now: takes it out of its lines. @queue: the woken queue that is the
 * reason, or NULL. Requires: it is idle. */
void waiters_propose(struct waiters *waiters, struct waiter *waiter, struct waiter_queue *queue);

/* The idle one that has been so the longest, or NULL. */
struct waiter *waiters_first_idle(const struct waiters *waiters);

/* An armed one whose time is over, or NULL. It stays until it is removed. */
struct waiter *waiters_expired(const struct waiters *waiters, uint64_t now_ms);
uint64_t waiters_deadline_ms(const struct waiters *waiters); /* UINT64_MAX: none is armed */

/* It is to be looked at again once entry @batch is applied (numbers never fall). */
void waiters_recheck_after(struct waiters *waiters, struct waiter *waiter, uint64_t batch);

/* Takes the mark from one whose entry is @batch or earlier, and returns it; NULL: none. */
struct waiter *waiters_take_recheck(struct waiters *waiters, uint64_t batch);

/* --- lines --- */

/* NULL: nobody waits for it. Valid until a waiter is removed, proposed or made idle. */
struct waiter_queue *waiters_queue_find(const struct waiters *waiters, struct slice name);
struct waiter *waiters_queue_first(const struct waiter_queue *queue); /* NULL: nobody is idle */

/* The queue got claimable jobs: puts it into the list of woken ones, if anybody waits for it. */
void waiters_wake(struct waiters *waiters, struct slice name);

/* Takes the first woken queue out of the list; it has to be put back or let go. NULL: none. */
struct waiter_queue *waiters_take_hot(struct waiters *waiters);
void waiters_put_hot(struct waiters *waiters, struct waiter_queue *queue);
void waiters_let_go(struct waiters *waiters, struct waiter_queue *queue);

#endif
