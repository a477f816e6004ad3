/* state.h - the whole state in one struct: what fsm.h hides, for apply, snapshot and view alone.
 *
 * Three kinds of fields: the truth (core and the records of the three tables), what follows from it
 * and is rebuilt after a restore (lists, heaps, indexes, counts, sums), and what no replica has to
 * share (woken queues, when users changed, who listens, steps taken, memory that waits to be freed). */
#ifndef KTH_RAFT_FSM_STATE_STATE_H
#define KTH_RAFT_FSM_STATE_STATE_H

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/containers/cow.h"
#include "raft_fsm/base/containers/timer_heap.h"
#include "raft_fsm/base/word_hash.h"
#include "raft_fsm/batch/batch_table.h"
#include "raft_fsm/chain/chain_table.h"
#include "raft_fsm/event/event_ring.h"
#include "raft_fsm/fsm.h"
#include "raft_fsm/job/job_table.h"
#include "raft_fsm/queue/queue_table.h"
#include "raft_fsm/schedule/schedule_table.h"
#include "raft_fsm/session/session_table.h"
#include "raft_fsm/tombstone/tombstone_table.h"
#include "raft_fsm/user/user_table.h"

#define CORE_WORDS 15u /* see base/word_hash.h */

struct fsm_core {
    uint64_t index;
    uint64_t wall_ms; /* replicated clocks: the highest seen */
    uint64_t lease_ms;
    uint64_t seq; /* the last one given, like those below; counters never go back */
    uint64_t order;
    uint64_t token;
    uint64_t session;
    uint64_t schedule; /* numbers and revisions of schedules */
    uint64_t batch;    /* numbers of batches; also rises when one ends or goes */
    uint64_t event;    /* seq of the newest */
    uint64_t enqueued; /* totals since the cluster began */
    uint64_t completed;
    uint64_t failed; /* attempts that failed, expired or were lost */
    uint64_t expired;
    uint64_t level;      /* of features; see fsm_level() */
    uint64_t room_bytes; /* see fsm_state_max(); 0: none was agreed on, as at level 1 */
};

_Static_assert(OFFSET_AFTER(struct fsm_core, level) == CORE_WORDS * 8,
               "a new field goes to the end");

struct fsm {
    struct fsm_options options;
    struct fsm_core core;
    struct cow cow;
    struct job_table jobs;
    struct queue_table queues;
    struct session_table sessions;
    struct schedule_table schedules;
    struct batch_table batches;
    struct chain_table chains; /* derived */
    struct event_ring events;
    struct tombstone_table tombstones; /* but for those that still have a job's place */
    struct user_table users;

    struct timer_heap due;       /* wall clock: scheduled and retryable jobs that wait */
    struct timer_heap keeps;     /* wall clock: queues with finished jobs */
    struct timer_heap spare;     /* wall clock: queues with completed jobs */
    struct timer_heap retire;    /* wall clock: removed jobs that have a place */
    struct timer_heap ended;     /* wall clock: batches that have ended */
    struct timer_heap leases;    /* lease clock: executing jobs */
    struct timer_heap lifetimes; /* lease clock: sessions */
    struct timer_heap idle;      /* wall clock: queues that nobody uses */
    struct timer_heap rates;     /* lease clock: queues whose rate limit is used up */
    struct timer_heap calendar;  /* wall clock: schedules, as the leader has to look at them */

    uint64_t counts[KTH_JOB_STATE_COUNT];
    uint64_t jobs_gone;   /* removed ones that have a place */
    uint32_t reserved;    /* jobs, and queues, that running batches will make when they end */
    uint64_t hash_sum;    /* of all records, wrapping */
    uint64_t state_bytes; /* what the records count for; the same on each node */

    struct slot_list dead; /* discarded jobs of all queues, by their links of a session's jobs */

    uint64_t users_index;   /* see fsm_users_index() */
    struct slot_list woken; /* queues in which a job became claimable */
    struct buffer discard;  /* takes results that nobody asks for; holds nothing */

    void (*hear)(void *context, const struct fsm_news *news); /* NULL: nobody listens */
    void *hear_context;
    void (*see)(void *context, const struct fsm_move *move); /* NULL: nobody observes */
    void *see_context;
    uint64_t steps_taken;
    uint64_t *steps; /* the same: who only reads the state counts, too */
};

#define FSM_MOVE_STEPS 4u /* of a job out of its place, or into one */

static inline void fsm_step(const struct fsm *fsm, uint64_t count)
{
    *fsm->steps += count;
}

/* True from the feature's level on; else the old way holds. */
static inline bool fsm_has(const struct fsm *fsm, enum feature feature)
{
    return feature_at(fsm->core.level, feature);
}

/* An empty state, or NULL: no memory for it. */
struct fsm *fsm_state_new(const struct fsm_options *options);
void fsm_state_free(struct fsm *fsm);

/* Brings @options within what a state can have: no sum of times wraps, and there is room for an event. */
void fsm_options_bound(struct fsm_options *options);

/* The digest of @core with the sum of the hashes of the records. */
uint64_t fsm_state_digest(const struct fsm *fsm);

/* The heap in which @job belongs, or NULL, and when it is due there. */
struct timer_heap *fsm_heap_of(struct fsm *fsm, const struct job *job);
uint64_t fsm_job_due(const struct fsm *fsm, const struct job *job);

/* The first job to claim in the queue @slot, open or not; SLOT_NONE: there is none. */
uint32_t fsm_claimable_first(const struct fsm *fsm, uint32_t slot);

#endif
