#include "raft_fsm/check/check_parts.h"

static const char *check_schedule(const struct fsm *fsm, uint32_t slot)
{
    const struct schedule *schedule = schedule_at(&fsm->schedules, slot);
    const struct schedule_side *side = chunks_at(&fsm->schedules.side, slot);
    const char *why = schedule_invalid_reason(schedule);
    if (why != NULL) return why;
    if (schedule_text_hash(blob_slice(schedule->text)) != schedule->text_hash) {
        return "the text of a schedule has changed";
    }
    if (schedule_job_check(schedule_job(schedule), &why) != KTH_OK) {
        return "the job of a schedule is invalid";
    }
    if (schedule->revision > fsm->core.schedule) {
        return "a schedule has a revision that was never issued";
    }
    if (schedule_table_find(&fsm->schedules, schedule_name(schedule)) != slot) {
        return "a schedule is not found by its name";
    }
    if (schedule->paused != 0 || schedule->evaluate_ms == SCHEDULE_NEVER) {
        return side->timer_place == 0 ? NULL : "an inactive schedule has a timer";
    }
    struct timer timer = {.due = schedule->evaluate_ms, .seq = schedule->number, .slot = slot};
    return timer_heap_contains(&fsm->calendar, &timer)
               ? NULL
               : "a schedule is missing from the schedule heap";
}

const char *check_schedules(const struct fsm *fsm, uint64_t *hash_sum, uint64_t *state_bytes)
{
    struct slice before = slice_of(NULL, 0);
    uint32_t timers = 0;
    struct name_place place = {.block = 0};
    uint32_t count = 0;
    uint32_t slot;
    while ((slot = name_order_next(&fsm->schedules.names, &place)) != SLOT_NONE) {
        const struct schedule *schedule = schedule_at(&fsm->schedules, slot);
        const struct schedule_side *side = chunks_at(&fsm->schedules.side, slot);
        if (slice_compare(before, schedule_name(schedule)) >= 0) {
            return "schedules are out of order";
        }
        const char *why = check_schedule(fsm, slot);
        if (why != NULL) return why;
        *hash_sum += schedule_hash(schedule);
        *state_bytes += schedule_cost(schedule);
        if (side->timer_place != 0) timers++;
        before = schedule_name(schedule);
        count++;
    }
    if (count != fsm->schedules.records.used) return "a schedule is missing from the name index";
    return timers == fsm->calendar.count ? NULL : "the schedule heap has extra entries";
}
