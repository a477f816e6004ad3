/* test_schedule_plan.c - Tests what a leader proposes for a due schedule: on time, late and very
 * late. */

#include "node/replica/time/schedule_plan.h"
#include "tests/support/test.h"

#define MINUTE_MS 60000u
#define START_MS  (1000u * MINUTE_MS)
#define END_MS    (1u << 30)

/* Every minute; "end" ends after END_MS, "broken" cannot be told. */
static enum kth_status next(void *context, struct slice cron, struct slice zone, uint64_t after_ms,
                            uint64_t *next_ms_out, struct error *err)
{
    (void)context;
    (void)zone;
    if (slice_equal(cron, slice_text("broken"))) return error_set(err, KTH_ERR_IO, "no file");
    uint64_t at = after_ms / MINUTE_MS * MINUTE_MS + MINUTE_MS;
    if (slice_equal(cron, slice_text("end")) && at > END_MS) {
        return error_set(err, KTH_ERR_NOT_FOUND, "never again");
    }
    *next_ms_out = at;
    return KTH_OK;
}

static uint64_t interval_ms(struct slice cron)
{
    return slice_equal(cron, slice_text("interval")) ? MINUTE_MS : 0;
}

static struct schedule_planner calendar = {.next = next, .interval_ms = interval_ms};

static struct command_schedule_fire plan(const char *cron, uint8_t missed, uint64_t due_ms,
                                         uint64_t now_ms)
{
    struct fsm_schedule schedule = {
        .name = slice_text("s"),
        .cron = slice_text(cron),
        .revision = 7,
        .due_ms = due_ms,
        .changed_ms = START_MS + 1,
        .missed = missed,
    };
    struct command_schedule_fire fire;
    schedule_plan(&calendar, &schedule, now_ms, &fire);
    assert_true(fire.revision == 7 && fire.due_ms == due_ms);
    return fire;
}

TEST(a_new_schedule_gets_its_first_time)
{
    struct command_schedule_fire fire = plan("", 0, 0, START_MS + 10 * MINUTE_MS);
    assert_int_equal(fire.what, SCHEDULE_FIRE_PLAN);
    assert_true(fire.next_ms == START_MS + MINUTE_MS); /* after it was set, not after now */
}

TEST(what_is_on_time_runs_whatever_the_rule)
{
    for (uint8_t missed = 0; missed < 3; missed++) {
        struct command_schedule_fire fire = plan("", missed, START_MS, START_MS + 3);
        assert_int_equal(fire.what, SCHEDULE_FIRE_RUN);
        assert_true(fire.run_ms == START_MS && fire.next_ms == START_MS + MINUTE_MS);
        assert_int_equal(fire.missed, 0);
    }
}

TEST(c24_a_clock_that_jumps_follows_the_rule)
{
    uint64_t now_ms = START_MS + 60 * MINUTE_MS + 5;
    struct command_schedule_fire fire = plan("", SCHEDULE_MISSED_ONCE, START_MS, now_ms);
    assert_int_equal(fire.what, SCHEDULE_FIRE_RUN);
    assert_true(fire.run_ms == START_MS + 60 * MINUTE_MS);
    assert_int_equal(fire.missed, 60);
    fire = plan("", SCHEDULE_MISSED_ALL, START_MS, now_ms);
    assert_true(fire.run_ms == START_MS && fire.next_ms == START_MS + MINUTE_MS);
    fire = plan("", SCHEDULE_MISSED_SKIP, START_MS, now_ms); /* the latest is on time */
    assert_int_equal(fire.what, SCHEDULE_FIRE_RUN);
    assert_true(fire.run_ms == START_MS + 60 * MINUTE_MS);
    assert_int_equal(fire.missed, 60);
}

TEST(what_is_late_and_not_wanted_is_passed_over)
{
    uint64_t last_ms = END_MS / MINUTE_MS * MINUTE_MS;
    struct command_schedule_fire fire =
        plan("end", SCHEDULE_MISSED_SKIP, last_ms - MINUTE_MS, last_ms + 10 * MINUTE_MS);
    assert_int_equal(fire.what, SCHEDULE_FIRE_SKIP);
    assert_int_equal(fire.missed, 2);
    assert_true(fire.next_ms == 0);
    fire = plan("end", SCHEDULE_MISSED_SKIP, last_ms, last_ms + KTH_SCHEDULE_LATE_MS);
    assert_int_equal(fire.what, SCHEDULE_FIRE_RUN);
    fire = plan("end", SCHEDULE_MISSED_ONCE, last_ms, last_ms + 1000ull * MINUTE_MS);
    assert_int_equal(fire.what, SCHEDULE_FIRE_RUN);
    assert_true(fire.next_ms == 0);
}

/* Plays fires against a clock until nothing is due; returns how many ran. */
static uint32_t play(uint8_t missed, uint64_t due_ms, uint64_t now_ms, uint32_t *steps_out)
{
    uint32_t ran = 0;
    uint32_t steps = 0;
    uint64_t run_last_ms = 0;
    while (due_ms <= now_ms) {
        struct command_schedule_fire fire = plan("", missed, due_ms, now_ms);
        steps++;
        if (fire.what == SCHEDULE_FIRE_RUN) {
            assert_true(fire.run_ms > run_last_ms && fire.run_ms <= now_ms);
            run_last_ms = fire.run_ms;
            ran++;
        } else {
            assert_int_equal(fire.what, SCHEDULE_FIRE_SKIP);
        }
        assert_true(fire.next_ms > due_ms);
        due_ms = fire.next_ms;
    }
    assert_true(run_last_ms == now_ms / MINUTE_MS * MINUTE_MS);
    *steps_out = steps;
    return ran;
}

TEST(a_week_without_a_leader_is_caught_up_with_in_bounds)
{
    uint32_t steps = 0;
    uint64_t now_ms = START_MS + 7ull * 24 * 60 * MINUTE_MS;
    assert_int_equal(play(SCHEDULE_MISSED_ALL, START_MS, now_ms, &steps),
                     KTH_SCHEDULE_CATCH_UP_MAX);
    assert_true(steps < 200);
    assert_int_equal(play(SCHEDULE_MISSED_ONCE, START_MS, now_ms, &steps), 1);
    assert_true(steps < 20);
    assert_int_equal(play(SCHEDULE_MISSED_SKIP, START_MS, now_ms, &steps), 1);
    for (uint32_t count = 98; count < 103; count++) {
        uint32_t wanted = count < KTH_SCHEDULE_CATCH_UP_MAX ? count : KTH_SCHEDULE_CATCH_UP_MAX;
        assert_int_equal(play(SCHEDULE_MISSED_ALL, START_MS,
                              START_MS + (count - 1) * (uint64_t)MINUTE_MS, &steps),
                         wanted);
    }
}

TEST(an_interval_has_the_same_rules_for_missed_runs)
{
    for (uint8_t missed = 0; missed < 3; missed++) {
        for (uint64_t late_ms = 0; late_ms < KTH_SCHEDULE_CATCH_UP_MAX * MINUTE_MS;
             late_ms += MINUTE_MS / 2) {
            struct command_schedule_fire scanned = plan("", missed, START_MS, START_MS + late_ms);
            struct command_schedule_fire fire =
                plan("interval", missed, START_MS, START_MS + late_ms);
            assert_int_equal(fire.what, scanned.what);
            assert_int_equal(fire.run_ms, scanned.run_ms);
            assert_int_equal(fire.next_ms, scanned.next_ms);
            assert_int_equal(fire.missed, scanned.missed);
        }
    }
}

TEST(an_interval_runs_with_the_first_command_after_a_long_outage)
{
    const uint64_t count = 30000000;
    const uint64_t now_ms = START_MS + (count - 1) * MINUTE_MS;
    struct command_schedule_fire fire = plan("interval", SCHEDULE_MISSED_ONCE, START_MS, now_ms);
    assert_int_equal(fire.run_ms, now_ms);
    assert_int_equal(fire.missed, count - 1);
    fire = plan("interval", SCHEDULE_MISSED_ALL, START_MS, now_ms);
    assert_int_equal(fire.what, SCHEDULE_FIRE_RUN);
    assert_int_equal(fire.missed, count - KTH_SCHEDULE_CATCH_UP_MAX);
}

/* Planned months ago; since then the country has put off the change of its clocks. */
TEST(c28_an_occurrence_that_new_zone_rules_moved_waits_for_its_time)
{
    struct command_schedule_fire fire = plan("", 0, START_MS - 1000, START_MS - 900);
    assert_int_equal(fire.what, SCHEDULE_FIRE_SKIP);
    assert_int_equal(fire.missed, 0);
    assert_true(fire.next_ms == START_MS);
}

TEST(who_cannot_tell_puts_it_off)
{
    struct command_schedule_fire fire = plan("broken", 0, START_MS, START_MS + 9);
    assert_int_equal(fire.what, SCHEDULE_FIRE_DEFER);
    assert_true(fire.next_ms == START_MS + 9 + PLAN_DEFER_MS);
    fire = plan("broken", 0, 0, START_MS + 9);
    assert_int_equal(fire.what, SCHEDULE_FIRE_DEFER);
}
