/* i12_schedules.c - I12: the leader handles each occurrence of a schedule once, in order and
 * promptly, and follows the policy for missed occurrences. I26 checks the resulting job. */
#include "tests/sim/calendar.h"
#include "tests/sim/sim.h"

#define LATE_MS 2000u

struct dealt {
    uint64_t ms[BOOK_SCHEDULES_MAX]; /* when an occurrence was, by the simulator's clock */
};

/* The first occurrence that nobody has dealt with. */
static uint64_t next_of(const struct schedule_row *schedule)
{
    if (schedule->due_ms != 0) return schedule->due_ms;
    return calendar_next(schedule->cron, schedule->changed_ms);
}

/* What is wrong with @fire; NULL: nothing. */
static const char *fault_of(const struct schedule_row *schedule,
                            const struct command_schedule_fire *fire, uint64_t wall_ms)
{
    struct slice cron = schedule->cron;
    uint64_t next_ms = next_of(schedule);
    if (fire->what == SCHEDULE_FIRE_PLAN) {
        return fire->next_ms == next_ms ? NULL : "is planned for another time";
    }
    bool runs = fire->what == SCHEDULE_FIRE_RUN;
    uint64_t to_ms = runs ? fire->run_ms : fire->next_ms;
    if (to_ms < next_ms || calendar_count(cron, next_ms, to_ms) != fire->missed) {
        return "forgets occurrences";
    }
    if (runs) {
        if (fire->next_ms != calendar_next(cron, fire->run_ms)) return "passes over a time";
        bool all = schedule->missed == SCHEDULE_MISSED_ALL;
        return all && fire->missed > 0 ? "runs too few" : NULL;
    }
    bool many = calendar_count(cron, next_ms, wall_ms + 1) > KTH_SCHEDULE_CATCH_UP_MAX;
    bool late = schedule->missed == SCHEDULE_MISSED_SKIP &&
                wall_ms > calendar_last(cron, fire->next_ms) + KTH_SCHEDULE_LATE_MS;
    return many || late ? NULL : "skips what it is to run";
}

static void fact_seen(struct sim *sim, void *self, const struct fact *fact)
{
    struct dealt *dealt = self;
    const struct command_schedule_fire *fire = &fact->command.schedule_fire;
    if (fact->command.type != COMMAND_SCHEDULE_FIRE || fact->result.status != KTH_OK) return;
    const struct schedule_row *schedule = witness_schedule(&sim->witness, fire->name);
    const char *why = schedule == NULL ? "is not there" : fault_of(schedule, fire, fact->wall_ms);
    if (why != NULL) {
        sim_fail(sim, "I12", "schedule %.*s %s (entry %llu)", (int)fire->name.size,
                 (const char *)fire->name.data, why, (unsigned long long)fact->index);
    }
    for (unsigned i = 0; i < BOOK_SCHEDULES_MAX; i++) {
        if (slice_equal(fire->name, book_schedule_name(i))) dealt->ms[i] = sim_now_ms(sim);
    }
}

/* What was missed is caught up with one by one. */
static void watch(struct sim *sim, void *self)
{
    const struct dealt *dealt = self;
    uint64_t wall_ms = fsm_wall_ms(sim->witness.whole);
    if (!sim_is_settled(sim)) return;
    for (unsigned i = 0; i < BOOK_SCHEDULES_MAX; i++) {
        const struct schedule_row *schedule =
            witness_schedule(&sim->witness, book_schedule_name(i));
        if (schedule == NULL || schedule->paused != 0) continue;
        if (next_of(schedule) + LATE_MS >= wall_ms) continue;
        if (dealt->ms[i] + LATE_MS >= sim_now_ms(sim)) continue;
        sim_fail(sim, "I12", "schedule %u was due at %llu, and it is %llu now", i,
                 (unsigned long long)next_of(schedule), (unsigned long long)wall_ms);
    }
}

const struct checker check_i12_schedules = {
    .name = "I12", .bytes = sizeof(struct dealt), .fact = fact_seen, .watch = watch};
