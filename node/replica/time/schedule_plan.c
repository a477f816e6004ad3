#include "node/replica/time/schedule_plan.h"

#include "raft_fsm/base/assert.h"

struct occurrences { /* The occurrences of a schedule that are due. */
    uint64_t due[PLAN_OCCURRENCES_MAX];
    uint64_t interval_ms; /* If this is not 0, the array holds only the first occurrence. */
    uint32_t count;
    uint64_t next_ms; /* The first occurrence that is not counted, or 0 if there is none. */
};

/* Returns the time of the occurrence at index @place, which is at most the count. */
static uint64_t time_at(const struct occurrences *occurrences, uint32_t place)
{
    if (place == occurrences->count) return occurrences->next_ms;
    if (occurrences->interval_ms == 0) return occurrences->due[place];
    return occurrences->due[0] + place * occurrences->interval_ms;
}

/* Stores the first occurrence after @after_ms in *@next_ms_out, or 0 if there is none. Returns
 * false if the planner cannot compute it. */
static bool find_next(struct schedule_planner *planner, const struct fsm_schedule *schedule,
                      uint64_t after_ms, uint64_t *next_ms_out)
{
    struct error err;
    uint64_t next_ms = 0;
    enum kth_status status =
        planner->next(planner->context, schedule->cron, schedule->zone, after_ms, &next_ms, &err);
    if (status != KTH_OK && status != KTH_ERR_NOT_FOUND) return false;
    *next_ms_out = status == KTH_OK ? next_ms : 0;
    return true;
}

static bool find_due(struct schedule_planner *planner, const struct fsm_schedule *schedule,
                     uint64_t wall_ms, struct occurrences *found_out)
{
    found_out->interval_ms =
        planner->interval_ms == NULL ? 0 : planner->interval_ms(schedule->cron);
    if (found_out->interval_ms !=
        0) { /* A scan could take 86,400 steps for each day of an outage. */
        uint64_t count = (wall_ms - schedule->due_ms) / found_out->interval_ms + 1;
        found_out->count = count < UINT32_MAX ? (uint32_t)count : UINT32_MAX;
        found_out->due[0] = schedule->due_ms;
        return find_next(planner, schedule, time_at(found_out, found_out->count - 1),
                         &found_out->next_ms);
    }
    found_out->count = 0;
    found_out->next_ms = schedule->due_ms;
    while (found_out->count < PLAN_OCCURRENCES_MAX) {
        uint64_t at = found_out->next_ms;
        found_out->due[found_out->count++] = at;
        if (!find_next(planner, schedule, at, &found_out->next_ms)) return false;
        if (found_out->next_ms == 0 || found_out->next_ms > wall_ms) break;
    }
    return true;
}

/* Returns true if a change to the time zone's rules has moved the planned occurrence to a later
 * time. The caller then reschedules the occurrence without counting it as missed. An occurrence
 * that moved to an earlier time simply runs now. */
static bool has_moved(struct schedule_planner *planner, const struct fsm_schedule *schedule,
                      uint64_t *next_ms_out)
{
    return find_next(planner, schedule, schedule->due_ms - 1, next_ms_out) &&
           *next_ms_out > schedule->due_ms && *next_ms_out - schedule->due_ms <= PLAN_MOVED_MS;
}

/* Skips the first @count occurrences. */
static void skip(const struct occurrences *occurrences, uint32_t count,
                 struct command_schedule_fire *fire)
{
    fire->what = SCHEDULE_FIRE_SKIP;
    fire->missed = count;
    fire->next_ms = time_at(occurrences, count);
}

/* Runs the occurrence at index @place and skips those before it. */
static void run(const struct occurrences *occurrences, uint32_t place,
                struct command_schedule_fire *fire)
{
    fire->what = SCHEDULE_FIRE_RUN;
    fire->run_ms = time_at(occurrences, place);
    fire->missed = place;
    fire->next_ms = time_at(occurrences, place + 1);
}

uint32_t schedule_plan(struct schedule_planner *planner, const struct fsm_schedule *schedule,
                       uint64_t wall_ms, struct command_schedule_fire *fire_out)
{
    KTH_ASSERT(schedule->due_ms <= wall_ms);
    struct occurrences found = {.count = 0};
    struct command_schedule_fire fire = {
        .name = schedule->name,
        .revision = schedule->revision,
        .due_ms = schedule->due_ms,
    };
    bool computed = schedule->due_ms == 0
                        ? find_next(planner, schedule, schedule->changed_ms, &fire.next_ms)
                        : find_due(planner, schedule, wall_ms, &found);
    if (!computed) {
        fire.what = SCHEDULE_FIRE_DEFER;
        fire.next_ms = wall_ms + PLAN_DEFER_MS;
    } else if (schedule->due_ms == 0) {
        fire.what = SCHEDULE_FIRE_PLAN;
    } else if (has_moved(planner, schedule, &fire.next_ms)) {
        fire.what = SCHEDULE_FIRE_SKIP;
        /* More occurrences are due than one scan can hold. */
    } else if (found.next_ms != 0 && found.next_ms <= wall_ms) {
        skip(&found, found.count - KTH_SCHEDULE_CATCH_UP_MAX, &fire);
    } else if (schedule->missed == SCHEDULE_MISSED_ALL) {
        if (found.count <= KTH_SCHEDULE_CATCH_UP_MAX) {
            run(&found, 0, &fire);
        } else if (found.interval_ms == 0) {
            skip(&found, found.count - KTH_SCHEDULE_CATCH_UP_MAX, &fire);
        } else { /* A leader that is slower than the interval would otherwise skip forever. */
            run(&found, found.count - KTH_SCHEDULE_CATCH_UP_MAX, &fire);
        }
    } else if (schedule->missed == SCHEDULE_MISSED_SKIP &&
               wall_ms - time_at(&found, found.count - 1) > KTH_SCHEDULE_LATE_MS) {
        skip(&found, found.count, &fire);
    } else {
        run(&found, found.count - 1, &fire);
    }
    *fire_out = fire;
    return (found.interval_ms == 0 ? found.count : 1) + 1;
}
