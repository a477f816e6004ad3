/* waiters.h - Wait lists for claims that block on the leader until a job arrives or they time out.
 *
 * A waiter is either idle (its claim is not in the log) or proposed (its claim is in a log entry).
 * An idle waiter is in a wait list of every queue that its claim names, in order of arrival. A queue
 * has one wait list for each task list, so a job costs nothing for the waiters of other tasks. If a
 * proposed claim gets no job, the waiter returns to its original position. A queue is woken, or
 * "hot", when jobs become claimable in it while it has waiters.
 *
 * A claim and its retries have the same session and claim number, and are called copies.
 *
 * Deadlines are monotonic milliseconds. Use only on the event-loop thread. This module does not
 * depend on the log or the state machine. The process aborts if allocation fails. */
#ifndef KTH_NODE_REPLICA_BLOCKING_WAITERS_H
#define KTH_NODE_REPLICA_BLOCKING_WAITERS_H

#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "node/replica/blocking/due_heap.h"
#include "node/replica/replica.h"
#include "raft_fsm/command/command.h"

#define WAITERS_CLAIM_BUCKETS 4096u

struct wait_list;
struct waiter_queue;

struct waiter_link { /* Links one waiter into the wait list of one queue. */
    struct waiter *waiter;
    struct wait_list *list; /* NULL if the link is not in a wait list. */
    TAILQ_ENTRY(waiter_link) place;
};

struct waiter {
    struct proposal *proposal;
    struct due deadline; /* In the deadline heap after waiters_arm() has been called. */
    /* Check the claim again after the entry with this sequence number is applied. 0 means that no
     * check is scheduled. */
    uint64_t recheck;
    uint64_t tasks; /* The id of the session's task list when the waiter became idle. */
    bool proposed;
    bool had_copy; /* Another copy of the claim was proposed while this waiter existed. */
    /* The queue whose wakeup caused this claim to be proposed, or NULL. */
    struct waiter_queue *woken_by;
    TAILQ_ENTRY(waiter) idle;
    TAILQ_ENTRY(waiter) rechecks;
    LIST_ENTRY(waiter) by_claim;
    LIST_ENTRY(waiter) by_session;
    struct slice command;       /* A copy of the encoded claim, stored after the links. */
    struct command_claim claim; /* The decoded claim. Its slices point into the field above. */
    struct waiter_link links[]; /* One link for each queue of the claim. */
};

/* The idle waiters of one queue whose sessions share a task list. Never empty. */
struct wait_list {
    struct waiter_queue *queue;
    LIST_ENTRY(wait_list) in_queue;
    TAILQ_HEAD(waiter_links, waiter_link) links; /* In order of arrival. */
    uint64_t tasks;
    /* Set by the caller while it chooses waiters: how well the next job suits them (enum fsm_fit),
     * and how many more jobs they can probably get. */
    uint8_t fit;
    int64_t jobs;
};

/* The waiters of one job queue. This struct exists while the queue has idle waiters, has claims in
 * flight from a wakeup, or is in the list of woken queues. */
struct waiter_queue {
    struct waiter_queue *bucket_next;
    LIST_HEAD(wait_lists, wait_list) lists;
    uint32_t outstanding; /* Claims in flight that were proposed because this queue was woken. */
    uint32_t burst;       /* Minimum number of claims to propose in the next round. */
    bool hot;             /* The queue is in the list of woken queues. */
    STAILQ_ENTRY(waiter_queue) hots;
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
    struct waiter_queue **buckets; /* Hash table by queue name, used only for lookups. */
    uint32_t bucket_count;         /* A power of two. */
    uint32_t queue_count;
    /* Hash table of all waiters by session and claim number, used only for lookups. */
    LIST_HEAD(waiter_bucket, waiter) by_claim[WAITERS_CLAIM_BUCKETS];
    struct waiter_bucket by_session[WAITERS_CLAIM_BUCKETS]; /* The same for the idle waiters. */
};

void waiters_init(struct waiters *waiters, uint32_t count_max, uint64_t hash_seed);

/* Frees all memory. There must be no waiters left. */
void waiters_release(struct waiters *waiters);

static inline bool waiters_is_full(const struct waiters *waiters)
{
    return waiters->count >= waiters->count_max;
}

/* Returns a new waiter in the proposed state. Copies @command, which is the encoding of @claim. */
struct waiter *waiters_add(struct waiters *waiters, struct proposal *proposal, struct slice command,
                           const struct command_claim *claim, uint64_t deadline_ms);
void waiters_remove(struct waiters *waiters, struct waiter *waiter);

/* These iterate over the waiters for @claim, from the newest to the oldest, and end with NULL. */
struct waiter *waiters_newest_copy(const struct waiters *waiters,
                                   const struct command_claim *claim);
struct waiter *waiters_older_copy(const struct waiter *waiter);

/* Makes a proposed waiter idle and inserts it into the wait lists for @tasks, in order of arrival. */
void waiters_idle(struct waiters *waiters, struct waiter *waiter, uint64_t tasks);

/* Returns the idle waiter of @session that follows @after, which is NULL for the first. Returns NULL
 * at the end. */
struct waiter *waiters_of_session(const struct waiters *waiters, const struct kth_id *session,
                                  const struct waiter *after);

/* Starts tracking the deadline of an idle waiter, so that waiters_expired() can return it. */
void waiters_arm(struct waiters *waiters, struct waiter *waiter);

/* Marks an idle waiter as proposed and removes it from its wait lists. @queue is the woken queue
 * that caused the proposal, or NULL. */
void waiters_propose(struct waiters *waiters, struct waiter *waiter, struct waiter_queue *queue);

/* Returns the waiter that has been idle the longest, or NULL. */
struct waiter *waiters_first_idle(const struct waiters *waiters);

/* Returns a waiter whose deadline has passed, or NULL. Considers only waiters that were passed to
 * waiters_arm(). Does not remove the waiter. */
struct waiter *waiters_expired(const struct waiters *waiters, uint64_t now_ms);
/* Returns the earliest deadline that is being tracked, or UINT64_MAX if there is none. */
uint64_t waiters_deadline_ms(const struct waiters *waiters);

/* Schedules @waiter to be checked again once the entry with sequence number @entry_number is
 * applied, and stops tracking its deadline. This replaces an earlier check. The number must not
 * decrease from one call to the next. */
void waiters_recheck_after(struct waiters *waiters, struct waiter *waiter, uint64_t entry_number);

/* Returns a waiter that was scheduled to be checked after entry @entry_number or an earlier entry,
 * and cancels that scheduled check. Returns NULL if there is no such waiter. */
struct waiter *waiters_take_recheck(struct waiters *waiters, uint64_t entry_number);

/* ---- Wait lists ---- */

/* Returns the seeded hash of the queue name @name. */
uint64_t waiters_name_hash(const struct waiters *waiters, struct slice name);

/* Returns the waiters of queue @name, or NULL if there is none. The pointer is valid until a
 * waiter is removed, proposed or made idle. */
struct waiter_queue *waiters_queue_find(const struct waiters *waiters, struct slice name);
/* Returns the wait list of @queue for @tasks, or NULL. @queue may be NULL. */
struct wait_list *waiters_list_find(const struct waiter_queue *queue, uint64_t tasks);

static inline struct waiter *waiters_list_first(const struct wait_list *list)
{
    return TAILQ_FIRST(&list->links)->waiter;
}

/* Adds queue @name to the list of woken queues if it has waiters. Call when jobs become
 * claimable. */
void waiters_wake(struct waiters *waiters, struct slice name);

/* Removes and returns the first woken queue, or NULL if there is none. The caller must pass the
 * queue to waiters_put_hot() or waiters_clear_hot(). */
struct waiter_queue *waiters_take_hot(struct waiters *waiters);
void waiters_put_hot(struct waiters *waiters, struct waiter_queue *queue);
void waiters_clear_hot(struct waiters *waiters, struct waiter_queue *queue);

#endif
