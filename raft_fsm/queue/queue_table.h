/* queue_table.h - all queues: by slot, by name, in the order of names.
 *
 * A queue exists from the first command that stores something in it until it is deleted, or lapses for
 * want of use (apply/idle.h). A new one gets the lowest free slot, which is its number: the same on each
 * node, after a restore too. Of a lapsed one name and number are left, as long as events with that number
 * are kept; who asks for the name again gets it back under that number. One thread. */
#ifndef KTH_RAFT_FSM_QUEUE_QUEUE_TABLE_H
#define KTH_RAFT_FSM_QUEUE_QUEUE_TABLE_H

#include <stddef.h>

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/containers/blob.h"
#include "raft_fsm/base/containers/hash_index.h"
#include "raft_fsm/base/containers/name_order.h"
#include "raft_fsm/base/containers/pages.h"
#include "raft_fsm/base/containers/slot_list.h"
#include "raft_fsm/base/containers/timer_heap.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/word_hash.h"
#include "raft_fsm/command/job.h"
#include "raft_fsm/queue/claimable.h"
#include "raft_fsm/queue/rate.h"

#define QUEUE_WORDS 30u /* see base/word_hash.h */

struct queue {
    uint8_t name_size; /* 0: the slot is not in use */
    uint8_t zero[7];
    struct kth_queue_settings settings;
    struct rate rate;
    uint64_t served;                  /* how far weighted claims have served it: see weights.h */
    uint8_t name[KTH_QUEUE_NAME_MAX]; /* zeroed behind its end */

    /* Since feature level 2. */
    uint64_t lapse_ms; /* wall clock: when it may lapse if nobody uses it; 0: not known yet */
    uint64_t lapsed;   /* 1: only name and number are left, and all else is zero */

    /* Since feature level 3. */
    /* Who paused it, and why: an encoded pause_result, sealed. NULL: nobody said. */
    struct blob *pause;
};

struct queue_side {
    /* Lists of the states in which a job does not wait to be claimed; [RETRYABLE] has those whose
     * time has not come. [0] and [AVAILABLE] are unused. */
    struct slot_list in_state[KTH_JOB_STATE_COUNT];
    struct claimable claimable;
    uint32_t counts[KTH_JOB_STATE_COUNT];
    uint64_t retention_due; /* when its next finished job is to be removed; UINT64_MAX: never */
    uint64_t spare_since;   /* when its oldest completed one ended; UINT64_MAX: it has none */
    struct slot_link woken; /* the list of queues to wake, see fsm_take_woken() */
    bool is_woken;
    uint32_t rate_place;  /* in the heap of queues that wait for their rate limit */
    uint32_t keep_place;  /* in the heap of queues with finished jobs */
    uint32_t spare_place; /* in that of queues with completed jobs */
    uint32_t idle_place;  /* in that of queues without jobs and settings */
    uint32_t free_place;  /* in that of free slots */
    uint32_t events;      /* kept ones with its number, be they of a queue that had it before */
};

struct queue_table {
    struct pages records;      /* struct queue */
    struct hash_index by_name; /* lookup only */
    struct name_order names;
    struct chunks side;           /* struct queue_side */
    struct timer_heap free_slots; /* the lowest first */
    uint32_t lapsed_count;
};

/* All numbers lie below: each lapsed queue has an event. */
#define QUEUE_SLOTS_MAX (KTH_QUEUES_MAX + KTH_EVENTS_MAX)

_Static_assert(sizeof(struct kth_queue_settings) == 80,
               "programs of users and the words of a queue have it in them: it stays as it is");
_Static_assert(OFFSET_AFTER(struct queue, name) == QUEUE_WORDS * 8, "a new field goes to the end");

/* What a queue counts for in the size of the state. */
#define QUEUE_COST 768u

void queue_table_init(struct queue_table *table, struct cow *cow);
/* Frees the blobs as well. Requires: no snapshot is open. */
void queue_table_release(struct queue_table *table, struct cow *cow);

/* The slot of the queue called @name; SLOT_NONE: there is none. */
uint32_t queue_table_find(const struct queue_table *table, struct slice name);

/* The same, and it may have lapsed. */
uint32_t queue_table_find_any(const struct queue_table *table, struct slice name);

/* Requires: there is none of that name, lapsed or not, which has 1 to KTH_QUEUE_NAME_MAX bytes. */
uint32_t queue_table_add(struct queue_table *table, struct slice name);

/* The same at @slot, for a restore. Requires: no slot at or above it was ever in use. */
void queue_table_add_at(struct queue_table *table, uint32_t slot, struct slice name);

/* Takes note of the free slots below @slot_count, for a restore. */
void queue_table_reach(struct queue_table *table, uint32_t slot_count);

/* The queue lapses, or a lapsed one is a new queue again. Requires: it has no jobs and no note of a pause, is in no heap and
 * not woken. */
void queue_table_expire(struct queue_table *table, uint32_t slot);
void queue_table_renew(struct queue_table *table, uint32_t slot);

/* Requires the same. The queue may have lapsed. */
void queue_table_remove(struct queue_table *table, uint32_t slot);

/* How many queues there are, lapsed ones left out. */
static inline uint32_t queue_table_count(const struct queue_table *table)
{
    return table->records.used - table->lapsed_count;
}

/* True if @slot is that of a queue, and of a lapsed one. */
bool queue_table_has(const struct queue_table *table, uint32_t slot);
bool queue_table_has_expired(const struct queue_table *table, uint32_t slot);

static inline const struct queue *queue_at(const struct queue_table *table, uint32_t slot)
{
    return pages_at(&table->records, slot);
}

static inline struct queue_side *queue_side_at(const struct queue_table *table, uint32_t slot)
{
    return chunks_at(&table->side, slot);
}

static inline struct slot_links queue_woken_links(const struct queue_table *table)
{
    return (struct slot_links){&table->side, offsetof(struct queue_side, woken)};
}

static inline bool queue_side_has_jobs(const struct queue_side *side)
{
    uint32_t jobs = 0;
    for (uint32_t state = 0; state < KTH_JOB_STATE_COUNT; state++) {
        jobs |= side->counts[state];
    }
    return jobs != 0;
}

struct slice queue_name(const struct queue_table *table, uint32_t slot);

/* The place of the first queue whose name is after @after, for queue_table_next(). */
struct name_place queue_table_after(const struct queue_table *table, struct slice after);
uint32_t queue_table_next(const struct queue_table *table, struct name_place *place);

/* A hash of all that is true about the queue. */
uint64_t queue_hash(const struct queue *queue, uint32_t slot);

#endif
