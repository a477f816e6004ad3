#include "raft_fsm/schedule/schedule_table.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "raft_fsm/base/text.h"
#include "raft_fsm/command/command.h"

/* What each schedule adds to the state size, excluding its text. This is the memory that a schedule
 * and its timer used in release 0.1.0. */
#define SCHEDULE_COST 876u

void schedule_table_init(struct schedule_table *table, struct cow *cow)
{
    pages_init(&table->records, cow, sizeof(struct schedule));
    chunks_init(&table->side, sizeof(struct schedule_side));
    table->names = (struct name_order){.block = NULL};
}

void schedule_table_release(struct schedule_table *table, struct cow *cow)
{
    struct name_place place = {.block = 0};
    uint32_t slot;
    while ((slot = name_order_next(&table->names, &place)) != SLOT_NONE) {
        blob_free(cow, schedule_at(table, slot)->text);
    }
    pages_release(&table->records);
    chunks_release(&table->side);
    name_order_release(&table->names);
}

struct slice schedule_name(const struct schedule *schedule)
{
    return slice_of(schedule->name, schedule->name_size);
}

static struct slice name_of(const void *context, uint32_t slot)
{
    return schedule_name(schedule_at(context, slot));
}

uint32_t schedule_table_find(const struct schedule_table *table, struct slice name)
{
    return name_order_find(&table->names, name, name_of, table);
}

struct name_place schedule_table_after(const struct schedule_table *table, struct slice after)
{
    return name_order_after(&table->names, after, name_of, table);
}

uint32_t schedule_table_add(struct schedule_table *table, const struct schedule *schedule)
{
    KTH_ASSERT(schedule->number != 0);
    KTH_ASSERT(table->records.used < KTH_SCHEDULES_MAX);
    uint32_t slot = pages_take_slot(&table->records);
    struct schedule *record = pages_edit(&table->records, slot);
    *record = *schedule;
    chunks_ensure(&table->side, slot);
    name_order_insert(&table->names, slot, name_of, table);
    return slot;
}

void schedule_table_remove(struct schedule_table *table, struct cow *cow, uint32_t slot)
{
    const struct schedule_side *side = chunks_at(&table->side, slot);
    KTH_ASSERT(side->timer_place == 0);
    name_order_remove(&table->names, slot, name_of, table);
    blob_free(cow, schedule_at(table, slot)->text);
    pages_free_slot(&table->records, slot);
}

struct slice schedule_cron(const struct schedule *schedule)
{
    return slice_of(schedule->text->data, schedule->cron_size);
}

struct slice schedule_zone(const struct schedule *schedule)
{
    return slice_of(schedule->text->data + schedule->cron_size, schedule->zone_size);
}

struct slice schedule_job(const struct schedule *schedule)
{
    uint32_t before = (uint32_t)schedule->cron_size + schedule->zone_size;
    return slice_of(schedule->text->data + before, schedule->text->size - before);
}

void schedule_set_text(struct schedule *schedule, struct cow *cow,
                       const struct command_schedule_set *set)
{
    size_t size = set->cron.size + set->zone.size + set->job.size;
    struct blob *text = blob_new(cow, (uint32_t)size);
    memcpy(text->data, set->cron.data, set->cron.size);
    uint8_t *at = text->data + set->cron.size;
    if (set->zone.size > 0) memcpy(at, set->zone.data, set->zone.size);
    memcpy(at + set->zone.size, set->job.data, set->job.size);
    blob_free(cow, schedule->text);
    schedule->text = text;
    schedule->text_hash = schedule_text_hash(blob_slice(text));
    schedule->cron_size = (uint16_t)set->cron.size;
    schedule->zone_size = (uint16_t)set->zone.size;
}

void schedule_add_outcome(struct schedule *schedule, const struct schedule_past *past)
{
    if (schedule->past_count == KTH_SCHEDULE_PAST_MAX) {
        memmove(&schedule->past[0], &schedule->past[1],
                (KTH_SCHEDULE_PAST_MAX - 1) * sizeof(*past));
        schedule->past_count--;
    }
    schedule->past[schedule->past_count++] = *past;
}

uint64_t schedule_hash(const struct schedule *schedule)
{
    return word_hash_added(XXH3_64bits(schedule, SCHEDULE_WORDS * 8), schedule,
                           OFFSET_AFTER(struct schedule, text), sizeof(*schedule));
}

uint64_t schedule_text_hash(struct slice text)
{
    return XXH3_64bits(text.data, text.size);
}

uint64_t schedule_cost(const struct schedule *schedule)
{
    return schedule_cost_of(schedule->text->size);
}

uint64_t schedule_cost_of(size_t text_size)
{
    return SCHEDULE_COST + 16 + text_size;
}

static bool past_is_valid(const struct schedule *schedule)
{
    static const struct schedule_past none = {.occurrence_ms = 0};
    static const uint8_t zero[3] = {0};
    if (schedule->past_count > KTH_SCHEDULE_PAST_MAX) return false;
    for (uint32_t i = 0; i < KTH_SCHEDULE_PAST_MAX; i++) {
        const struct schedule_past *past = &schedule->past[i];
        if (i >= schedule->past_count) {
            if (memcmp(past, &none, sizeof(none)) != 0) return false;
            continue;
        }
        if (past->outcome < SCHEDULE_OUTCOME_RAN || past->outcome > SCHEDULE_OUTCOME_DEFERRED) {
            return false;
        }
        if (memcmp(past->zero, zero, sizeof(zero)) != 0 || past->at_ms > KTH_TIME_MS_MAX) {
            return false;
        }
    }
    return true;
}

const char *schedule_invalid_reason(const struct schedule *schedule)
{
    if (schedule->number == 0 || schedule->revision < schedule->number) {
        return "a schedule has an invalid number or revision";
    }
    if (!text_is_queue_name(schedule_name(schedule))) return "a schedule has an invalid name";
    if (schedule->missed > SCHEDULE_MISSED_ALL || schedule->overlap > SCHEDULE_OVERLAP_SKIP ||
        schedule->paused > 1) {
        return "a schedule has an unknown policy";
    }
    if (schedule->created_ms > schedule->changed_ms || schedule->changed_ms > KTH_TIME_MS_MAX) {
        return "the times of a schedule are out of order";
    }
    bool never = schedule->due_ms == SCHEDULE_NEVER;
    if (!never && schedule->due_ms > KTH_TIME_MS_MAX) {
        return "the due time of a schedule is out of range";
    }
    if (schedule->evaluate_ms < schedule->due_ms) return "a schedule is evaluated before it is due";
    if (schedule->cron_size < 1 || schedule->cron_size > KTH_CRON_MAX ||
        schedule->zone_size > KTH_ZONE_MAX) {
        return "the text of a schedule is out of bounds";
    }
    return past_is_valid(schedule) ? NULL : "a schedule has an invalid list of outcomes";
}
