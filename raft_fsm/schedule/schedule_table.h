/* schedule_table.h - The table of all cron schedules, indexed by slot and sorted by name.
 *
 * Schedule numbers increase in log order and are never reused. Not thread-safe. */
#ifndef KTH_RAFT_FSM_SCHEDULE_SCHEDULE_TABLE_H
#define KTH_RAFT_FSM_SCHEDULE_SCHEDULE_TABLE_H

#include <stddef.h>

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/containers/blob.h"
#include "raft_fsm/base/containers/name_order.h"
#include "raft_fsm/base/containers/pages.h"
#include "raft_fsm/base/containers/slot_list.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/word_hash.h"
#include "raft_fsm/command/types/schedule_commands.h"

/* The number of 8-byte words of struct schedule that release 0.1.0 hashed. See base/word_hash.h. */
#define SCHEDULE_WORDS 108u

struct schedule {
    uint64_t number;   /* 0 for an unused slot. */
    uint64_t revision; /* Changes on each edit. Uses the same counter as `number`. */
    uint64_t created_ms;
    /* When the schedule last changed. Occurrences at or before this time do not run. */
    uint64_t changed_ms;
    uint64_t due_ms; /* The next occurrence, SCHEDULE_NEVER, or 0 if not planned yet. */
    /* When the leader next evaluates the schedule: due_ms, or later if the occurrence was
     * deferred. */
    uint64_t evaluate_ms;
    uint64_t jobs; /* Number of jobs created so far. */
    uint64_t text_hash;
    struct kth_id last_job; /* Zero if there is none. */
    uint16_t cron_size;
    uint16_t zone_size;
    uint8_t missed; /* enum schedule_missed */
    uint8_t overlap;
    uint8_t paused;
    uint8_t past_count;
    uint8_t name_size;
    uint8_t zero[7];
    uint8_t name[KTH_QUEUE_NAME_MAX];                 /* Zero-padded. */
    struct schedule_past past[KTH_SCHEDULE_PAST_MAX]; /* Oldest first, zero-padded. */

    struct blob *text; /* The cron expression, the time zone and the job template. */
};

static_assert(sizeof(struct schedule_past) == 40,
              "this struct is part of the digest, so it must not change");
static_assert(offsetof(struct schedule, text) == SCHEDULE_WORDS * 8,
              "new fields must be added at the end");

struct schedule_side {
    uint32_t timer_place;
};

struct schedule_table {
    struct pages records; /* struct schedule */
    struct chunks side;   /* struct schedule_side */
    struct name_order names;
};

void schedule_table_init(struct schedule_table *table, struct cow *cow);

/* Frees the table and the schedules' blobs. No snapshot may be open. */
void schedule_table_release(struct schedule_table *table, struct cow *cow);

/* Returns the slot of the schedule called @name, or SLOT_NONE. */
uint32_t schedule_table_find(const struct schedule_table *table, struct slice name);

/* Returns an iterator for name_order_next() that starts at the first name after @after. */
struct name_place schedule_table_after(const struct schedule_table *table, struct slice after);

/* Adds @schedule, whose name must be new, takes ownership of its blob, and returns its slot. */
uint32_t schedule_table_add(struct schedule_table *table, const struct schedule *schedule);

/* Removes the schedule and frees its blob. The schedule must not be in a heap. */
void schedule_table_remove(struct schedule_table *table, struct cow *cow, uint32_t slot);

static inline const struct schedule *schedule_at(const struct schedule_table *table, uint32_t slot)
{
    return pages_at(&table->records, slot);
}

struct slice schedule_name(const struct schedule *schedule);
struct slice schedule_cron(const struct schedule *schedule);
struct slice schedule_zone(const struct schedule *schedule);
struct slice schedule_job(const struct schedule *schedule);

/* Replaces the cron expression, the time zone and the job template. */
void schedule_set_text(struct schedule *schedule, struct cow *cow,
                       const struct command_schedule_set *set);

/* Records the outcome of an occurrence. Drops the oldest outcome if the schedule already has
 * KTH_SCHEDULE_PAST_MAX. */
void schedule_add_outcome(struct schedule *schedule, const struct schedule_past *past);

/* Returns a hash of the schedule's replicated data. Uses text_hash instead of rehashing the
 * text. */
uint64_t schedule_hash(const struct schedule *schedule);
uint64_t schedule_text_hash(struct slice text);

/* Returns the schedule's contribution to the state size. schedule_cost_of() computes the same value
 * for a new schedule with @text_size bytes of text. */
uint64_t schedule_cost(const struct schedule *schedule);
uint64_t schedule_cost_of(size_t text_size);

/* Validates the record on its own. Returns a static description of the first problem, or NULL. */
const char *schedule_invalid_reason(const struct schedule *schedule);

#endif
