/* schedule_table.h - all schedules: by slot, and in the order of their names.
 *
 * A schedule's number is a log-ordered counter, and never given again. One thread. */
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

#define SCHEDULE_WORDS 108u /* see base/word_hash.h */

struct schedule {
    uint64_t number;   /* 0: the slot is not in use */
    uint64_t revision; /* new with each change of what it does; from the counter of numbers */
    uint64_t created_ms;
    uint64_t changed_ms; /* what is due is due after this */
    uint64_t due_ms;     /* 0: the leader has to plan it; SCHEDULE_NEVER */
    uint64_t look_ms;    /* when the leader has to look: due_ms, or later if it was deferred */
    uint64_t jobs;       /* made so far */
    uint64_t text_hash;
    struct kth_id last_job; /* zero: none */
    uint16_t cron_size;
    uint16_t zone_size;
    uint8_t missed; /* enum schedule_missed */
    uint8_t overlap;
    uint8_t paused;
    uint8_t past_count;
    uint8_t name_size;
    uint8_t zero[7];
    uint8_t name[KTH_QUEUE_NAME_MAX];                 /* zeroed behind its end */
    struct schedule_past past[KTH_SCHEDULE_PAST_MAX]; /* oldest first; zeroed behind its end */

    struct blob *text; /* cron, zone, job */
};

_Static_assert(sizeof(struct schedule_past) == 40, "the words of a schedule have it in them");
_Static_assert(offsetof(struct schedule, text) == SCHEDULE_WORDS * 8,
               "a new field goes to the end");

struct schedule_side {
    uint32_t timer_place;
};

struct schedule_table {
    struct pages records; /* struct schedule */
    struct chunks side;   /* struct schedule_side */
    struct name_order names;
};

void schedule_table_init(struct schedule_table *table, struct cow *cow);

/* Frees the blobs as well. Requires: no snapshot is open. */
void schedule_table_release(struct schedule_table *table, struct cow *cow);

/* The slot of the schedule called @name; SLOT_NONE: there is none. */
uint32_t schedule_table_find(const struct schedule_table *table, struct slice name);

/* The place, in the order of names, of the first one after @after; for name_order_next(). */
struct name_place schedule_table_after(const struct schedule_table *table, struct slice after);

/* Adds @schedule, whose blob it takes over. Requires: no other has its name. */
uint32_t schedule_table_add(struct schedule_table *table, const struct schedule *schedule);

/* Forgets it and frees its blob. Requires: it is in no heap. */
void schedule_table_remove(struct schedule_table *table, struct cow *cow, uint32_t slot);

static inline const struct schedule *schedule_at(const struct schedule_table *table, uint32_t slot)
{
    return pages_at(&table->records, slot);
}

struct slice schedule_name(const struct schedule *schedule);
struct slice schedule_cron(const struct schedule *schedule);
struct slice schedule_zone(const struct schedule *schedule);
struct slice schedule_job(const struct schedule *schedule);

/* Replaces cron, zone and job. */
void schedule_set_text(struct schedule *schedule, struct cow *cow,
                       const struct command_schedule_set *set);

/* Notes what became of an occurrence; the oldest note goes if there are KTH_SCHEDULE_PAST_MAX. */
void schedule_note(struct schedule *schedule, const struct schedule_past *past);

/* A hash of all that is true about the schedule; of its text only the stored hash is looked at. */
uint64_t schedule_hash(const struct schedule *schedule);
uint64_t schedule_text_hash(struct slice text);

/* What it counts for in the size of the state. The second is for one that is not there yet, with so many
 * bytes of text. */
uint64_t schedule_cost(const struct schedule *schedule);
uint64_t schedule_cost_of(size_t text_size);

/* What is wrong with the fields by themselves, as fixed text; NULL: nothing. */
const char *schedule_invalid_reason(const struct schedule *schedule);

#endif
