/* batch_table.h - all batches: by slot, by id, and in the order in which they were opened.
 *
 * A job names its batch, and a batch that is gone is nobody's. Which jobs those are is listed beside the records: it
 * follows from them, and is built again after a restore. A batch's number is a log-ordered counter, and never given
 * again. One thread. */
#ifndef KTH_RAFT_FSM_BATCH_BATCH_TABLE_H
#define KTH_RAFT_FSM_BATCH_BATCH_TABLE_H

#include <stddef.h>

#include "raft_fsm/base/containers/blob.h"
#include "raft_fsm/base/containers/hash_index.h"
#include "raft_fsm/base/containers/pages.h"
#include "raft_fsm/base/containers/slot_list.h"
#include "raft_fsm/base/word_hash.h"
#include "raft_fsm/command/types/batch_commands.h"

#define BATCH_WORDS 50u /* see base/word_hash.h */

struct batch {
    struct kth_id id;
    struct kth_id outer; /* zero: none */
    uint64_t number;     /* 0: the slot is not in use */
    /* The last job enqueued before it was opened: an older one that names its id was in another batch, which
     * had the same id before. */
    uint64_t seq;
    uint64_t opened_ms;
    uint64_t closed_ms;
    uint64_t ended_ms;
    uint64_t members;
    uint64_t completed;
    uint64_t cancelled;
    uint64_t discarded;
    uint64_t text_hash;
    uint32_t need; /* 0: all */
    uint8_t depth; /* 1: it is in no other */
    uint8_t state; /* enum batch_state */
    uint8_t failed_count;
    uint8_t note_size;
    uint8_t when;                               /* enum batch_when */
    uint8_t unused[7];                          /* zero: all bytes are hashed */
    struct kth_id failed[KTH_BATCH_FAILED_MAX]; /* oldest first; zeroed behind its end, as below */
    uint8_t failed_state[KTH_BATCH_FAILED_MAX];

    struct blob *text; /* description, and completion job or owner; NULL: nothing */

    /* Since feature level 3; the first two are zero unless it is patient. */
    uint64_t patient; /* 1: it waits for the retry of members that failed */
    uint64_t lost;    /* members that failed and cannot be retried any more */
    uint64_t owned;   /* 1: it has an owner, and no job */
};

_Static_assert(offsetof(struct batch, text) == BATCH_WORDS * 8, "a new field goes to the end");

struct batch_side {
    struct slot_link by_number;
    struct slot_list jobs; /* members that are still kept, by seq */
    uint32_t job_count;
    uint32_t batch_count; /* batches in it that are still kept */
    uint32_t timer_place;
};

struct batch_table {
    struct pages records;     /* struct batch */
    struct hash_index by_id;  /* lookup only, like the next: by the id of the completion job */
    struct hash_index by_job; /* of those that may make one */
    struct slot_list by_number;
    struct chunks side;      /* struct batch_side */
    struct chunks job_links; /* struct slot_link, by the slots of jobs */
};

void batch_table_init(struct batch_table *table, struct cow *cow);

/* Frees the blobs as well. Requires: no snapshot is open. */
void batch_table_release(struct batch_table *table, struct cow *cow);

/* The slot of the batch with that id; SLOT_NONE: there is none. */
uint32_t batch_table_find(const struct batch_table *table, const struct kth_id *id);

/* The slot of the batch whose completion job has, or would have, that id; SLOT_NONE: there is none. */
uint32_t batch_table_find_job(const struct batch_table *table, const struct kth_id *job);

/* Adds @batch, whose blob it takes over. Requires: its id is not there. It is in the list of numbers
 * only after batch_table_link(), which wants rising numbers. */
uint32_t batch_table_add(struct batch_table *table, const struct batch *batch);
void batch_table_link(struct batch_table *table, uint32_t slot);

/* Forgets it and frees its blob. Requires: it is in no heap. */
void batch_table_remove(struct batch_table *table, struct cow *cow, uint32_t slot);

static inline const struct batch *batch_at(const struct batch_table *table, uint32_t slot)
{
    return pages_at(&table->records, slot);
}

static inline struct batch_side *batch_side_at(const struct batch_table *table, uint32_t slot)
{
    return chunks_at(&table->side, slot);
}

static inline struct slot_links batch_number_links(const struct batch_table *table)
{
    return (struct slot_links){&table->side, offsetof(struct batch_side, by_number)};
}

static inline struct slot_links batch_job_links(const struct batch_table *table)
{
    return (struct slot_links){&table->job_links, 0};
}

/* The job at @job is a member of the batch at @slot, the youngest one; or is removed. */
void batch_table_list(struct batch_table *table, uint32_t slot, uint32_t job);
void batch_table_unlist(struct batch_table *table, uint32_t slot, uint32_t job);

struct slice batch_note(const struct batch *batch);
struct slice batch_job(const struct batch *batch);   /* empty: none */
struct slice batch_owner(const struct batch *batch); /* a pattern of queues; likewise */

/* Gives a new batch its text. @more: its job, or its owner if it is owned. */
void batch_set_text(struct batch *batch, const struct cow *cow, struct slice note,
                    struct slice more);

/* Members that have not ended. */
static inline uint64_t batch_pending(const struct batch *batch)
{
    return batch->members - batch->completed - batch->cancelled - batch->discarded;
}

static inline bool batch_has_ended(const struct batch *batch)
{
    return batch->state >= BATCH_SUCCEEDED;
}

bool batch_has_succeeded(const struct batch *batch); /* if no further member ends */

/* True if it is to be judged once it is closed: nothing that it waits for can come any more. */
bool batch_is_decided(const struct batch *batch);

/* True if room for a completion job is kept for it. */
static inline bool batch_reserves(const struct batch *batch)
{
    return !batch_has_ended(batch) && batch_job(batch).size > 0;
}

/* A member ended in @state; or a member that had, in @state, is back. */
void batch_count(struct batch *batch, const struct kth_id *member, uint8_t state);
void batch_uncount(struct batch *batch, const struct kth_id *member, uint8_t state);

/* A hash of all that is true about the batch; of its text only the stored hash is looked at. */
uint64_t batch_hash(const struct batch *batch);
uint64_t batch_text_hash(struct slice text);

/* What it counts for in the size of the state; as long as it runs with the room for its completion job.
 * The second is for one that is not there yet. */
uint64_t batch_cost(const struct batch *batch);
uint64_t batch_cost_of(size_t note_size, size_t job_size, bool runs);

/* What is wrong with the fields by themselves, as fixed text; NULL: nothing. */
const char *batch_invalid_reason(const struct batch *batch);

#endif
