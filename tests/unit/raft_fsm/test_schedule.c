/* test_schedule.c - Tests that each occurrence creates one job, however many leaders propose it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

#define DUE_MS  (START_MS + 60000)
#define STEP_MS 60000u

static void set_encode(struct fixture *fx, const char *name, const char *cron, uint8_t overlap,
                       const char *worker)
{
    struct buffer job;
    struct job_spec spec = {.worker = slice_text(worker), .args = slice_text("[1]")};
    if (strcmp(worker, "keyed") == 0) { /* unique until done: "k" */
        spec.options = slice_of("\3\0\13\0\2\0\0\0\0\0\0\0\0\0k", 15);
    }
    buffer_init(&job, KTH_COMMAND_BYTES_MAX);
    schedule_job_encode(&job, &spec);
    struct command_schedule_set set = {
        .name = slice_text(name),
        .cron = slice_text(cron),
        .zone = slice_text("Europe/Berlin"),
        .missed = SCHEDULE_MISSED_ONCE,
        .overlap = overlap,
        .job = buffer_slice(&job),
    };
    command_encode_schedule_set(fx_next(fx), &set);
    buffer_release(&job);
}

static struct schedule_set_result set_as(struct fixture *fx, const char *name, const char *cron,
                                         uint8_t overlap, const char *worker)
{
    struct schedule_set_result result;
    set_encode(fx, name, cron, overlap, worker);
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(schedule_set_result_decode(fx->result.body, &result), KTH_OK);
    return result;
}

static struct schedule_set_result set(struct fixture *fx, const char *name)
{
    return set_as(fx, name, "* * * * *", SCHEDULE_OVERLAP_ALLOW, "tick");
}

static struct schedule_row row_of(struct fixture *fx, const char *name)
{
    struct slice bytes;
    struct reader body;
    struct schedule_row row;
    command_encode_schedule_name(fx_query(fx), QUERY_SCHEDULE, slice_text(name));
    assert_int_equal(fx_ask(fx, &bytes), KTH_OK);
    reader_init(&body, bytes);
    assert_true(schedule_row_next(&body, &row));
    assert_true(reader_done(&body));
    return row;
}

static enum kth_status fire_with(struct fixture *fx, const struct command_schedule_fire *fire)
{
    command_encode_schedule_fire(fx_next(fx), fire);
    return fx_apply(fx);
}

static struct command_schedule_fire fire_of(struct fixture *fx, const char *name, uint64_t run_ms)
{
    struct schedule_row row = row_of(fx, name);
    return (struct command_schedule_fire){
        .name = slice_text(name),
        .revision = row.revision,
        .due_ms = row.due_ms,
        .run_ms = run_ms,
        .next_ms = run_ms + STEP_MS,
        .what = SCHEDULE_FIRE_RUN,
    };
}

static void plan(struct fixture *fx, const char *name, uint64_t due_ms)
{
    struct command_schedule_fire fire = {
        .name = slice_text(name),
        .revision = row_of(fx, name).revision,
        .next_ms = due_ms,
        .what = SCHEDULE_FIRE_PLAN,
    };
    assert_int_equal(fire_with(fx, &fire), KTH_OK);
    assert_true(row_of(fx, name).due_ms == due_ms);
}

/* A planned schedule whose first occurrence has come. */
static void make_due(struct fixture *fx, const char *name, uint8_t overlap)
{
    (void)set_as(fx, name, "* * * * *", overlap, "tick");
    plan(fx, name, DUE_MS);
    if (fx->wall_ms < DUE_MS) fx_pass(fx, DUE_MS - fx->wall_ms);
}

TEST(setting_it_again_changes_nothing)
{
    struct fixture *fx = *state;
    struct schedule_set_result first = set(fx, "s");
    assert_int_equal(first.what, SCHEDULE_CREATED);
    uint64_t digest = fsm_digest(fx->fsm);
    struct schedule_set_result again = set(fx, "s");
    assert_int_equal(again.what, SCHEDULE_SAME);
    assert_true(again.revision == first.revision);
    assert_true(fsm_digest(fx->fsm) != digest); /* the index is part of it */
    plan(fx, "s", DUE_MS);
    struct schedule_set_result other = set_as(fx, "s", "* * * * *", 0, "another");
    assert_int_equal(other.what, SCHEDULE_CHANGED);
    assert_true(other.revision > first.revision);
    assert_true(row_of(fx, "s").due_ms == DUE_MS); /* the times are the same */
    other = set_as(fx, "s", "@daily", 0, "another");
    assert_true(row_of(fx, "s").due_ms == 0);
    assert_true(fsm_due_schedule_ms(fx->fsm) == 0);
}

TEST(an_occurrence_makes_one_job_with_an_id_of_its_own)
{
    struct fixture *fx = *state;
    make_due(fx, "s", SCHEDULE_OVERLAP_ALLOW);
    assert_true(fsm_due_schedule_ms(fx->fsm) == DUE_MS);
    struct command_schedule_fire fire = fire_of(fx, "s", DUE_MS);
    assert_int_equal(fire_with(fx, &fire), KTH_OK);
    assert_true(fx_stats(fx).counts[KTH_JOB_AVAILABLE] == 1);
    struct schedule_row row = row_of(fx, "s");
    assert_int_equal(row.past_count, 1);
    assert_int_equal(row.past[0].outcome, SCHEDULE_OUTCOME_RAN);
    assert_true(row.past[0].occurrence_ms == DUE_MS);
    assert_true(row.due_ms == DUE_MS + STEP_MS);
    assert_true(row.jobs == 1);
    assert_int_equal(row.past[0].job.bytes[6] >> 4, 8); /* UUIDv8 */
}

TEST(c26_a_second_leader_fires_into_the_void)
{
    struct fixture *fx = *state;
    make_due(fx, "s", SCHEDULE_OVERLAP_ALLOW);
    struct command_schedule_fire fire = fire_of(fx, "s", DUE_MS);
    for (uint32_t i = 0; i < 3; i++) { /* In one entry, as a partitioned leader might. */
        command_encode_schedule_fire(fx_next(fx), &fire);
    }
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(fx_result(fx, 1).status, KTH_ERR_STATE);
    assert_int_equal(fx_result(fx, 2).status, KTH_ERR_STATE);
    assert_int_equal(fire_with(fx, &fire), KTH_ERR_STATE);
    assert_true(fx_stats(fx).enqueued == 1);
    /* This holds even if the schedule is deleted and recreated in between. */
    command_encode_schedule_name(fx_next(fx), COMMAND_SCHEDULE_DELETE, slice_text("s"));
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(fire_with(fx, &fire), KTH_ERR_STATE);
    make_due(fx, "s", SCHEDULE_OVERLAP_ALLOW);
    fire = fire_of(fx, "s", DUE_MS);
    assert_int_equal(fire_with(fx, &fire), KTH_OK);
    assert_true(fx_stats(fx).enqueued == 1);
}

TEST(a_stale_fire_changes_nothing)
{
    struct fixture *fx = *state;
    make_due(fx, "s", SCHEDULE_OVERLAP_ALLOW);
    struct command_schedule_fire fire = fire_of(fx, "s", DUE_MS);
    struct command_schedule_fire wrong = fire;
    wrong.revision++;
    assert_int_equal(fire_with(fx, &wrong), KTH_ERR_STATE);
    wrong = fire;
    wrong.due_ms--;
    assert_int_equal(fire_with(fx, &wrong), KTH_ERR_STATE);
    wrong = fire;
    wrong.run_ms = fx->wall_ms + 1;
    wrong.next_ms = fx->wall_ms + 2;
    assert_int_equal(fire_with(fx, &wrong), KTH_ERR_STATE);
    wrong = fire;
    wrong.next_ms = wrong.run_ms;
    assert_int_equal(fire_with(fx, &wrong), KTH_ERR_INVALID);
    assert_true(fx_stats(fx).enqueued == 0);
    command_encode_schedule_name(fx_next(fx), COMMAND_SCHEDULE_PAUSE, slice_text("s"));
    assert_int_equal(fx_apply(fx), KTH_OK);
    fire.revision = row_of(fx, "s").revision;
    fire.due_ms = 0;
    fire.run_ms = 0;
    fire.what = SCHEDULE_FIRE_PLAN;
    assert_int_equal(fire_with(fx, &fire), KTH_ERR_STATE);
    assert_true(fsm_due_schedule_ms(fx->fsm) == UINT64_MAX);
}

TEST(an_occurrence_is_skipped_while_the_last_one_runs)
{
    struct fixture *fx = *state;
    struct claimed claimed;
    make_due(fx, "s", SCHEDULE_OVERLAP_SKIP);
    struct command_schedule_fire fire = fire_of(fx, "s", DUE_MS);
    assert_int_equal(fire_with(fx, &fire), KTH_OK);
    for (uint32_t i = 1; i <= 2; i++) {
        fx_pass(fx, STEP_MS);
        fire = fire_of(fx, "s", DUE_MS + i * STEP_MS);
        assert_int_equal(fire_with(fx, &fire), KTH_OK);
        assert_int_equal(row_of(fx, "s").past[i].outcome, SCHEDULE_OUTCOME_OVERLAP);
        assert_true(fx_stats(fx).enqueued == 1);
    }
    (void)fx_open(fx, 9);
    assert_int_equal(fx_claim(fx, 9, 1, 1, &claimed), KTH_OK);
    struct finish_item item = {.id = claimed.job[0].id, .token = claimed.job[0].token};
    command_encode_complete(fx_next(fx), &item, 1);
    assert_int_equal(fx_apply(fx), KTH_OK);
    fx_pass(fx, STEP_MS);
    fire = fire_of(fx, "s", DUE_MS + 3 * STEP_MS);
    assert_int_equal(fire_with(fx, &fire), KTH_OK);
    assert_true(fx_stats(fx).enqueued == 2);
}

/* The nightly import is still running when an operator triggers a manual run, which finishes
 * first. */
TEST(a_run_by_hand_hides_no_job_that_still_runs)
{
    struct fixture *fx = *state;
    struct claimed claimed;
    make_due(fx, "s", SCHEDULE_OVERLAP_SKIP);
    struct command_schedule_fire fire = fire_of(fx, "s", DUE_MS);
    assert_int_equal(fire_with(fx, &fire), KTH_OK);
    (void)fx_open(fx, 9);
    assert_int_equal(fx_claim(fx, 9, 1, 1, &claimed), KTH_OK);
    struct command_schedule_run run = {.id = fx_id(77), .name = slice_text("s")};
    command_encode_schedule_run(fx_next(fx), &run);
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(fx_cancel(fx, 77, 0), KTH_OK);
    fx_pass(fx, STEP_MS);
    fire = fire_of(fx, "s", DUE_MS + STEP_MS);
    assert_int_equal(fire_with(fx, &fire), KTH_OK);
    assert_int_equal(row_of(fx, "s").past[2].outcome, SCHEDULE_OUTCOME_OVERLAP);
}

/* And the other way round: the import ends, and what was tried by hand goes on, for longer than is remembered. */
TEST(an_occurrence_is_skipped_while_one_runs_that_was_asked_for_by_hand)
{
    struct fixture *fx = *state;
    make_due(fx, "s", SCHEDULE_OVERLAP_SKIP);
    struct command_schedule_fire fire = fire_of(fx, "s", DUE_MS);
    assert_int_equal(fire_with(fx, &fire), KTH_OK);
    struct kth_id first = row_of(fx, "s").past[0].job;
    struct command_schedule_run run = {.id = fx_id(77), .name = slice_text("s")};
    command_encode_schedule_run(fx_next(fx), &run);
    assert_int_equal(fx_apply(fx), KTH_OK);
    struct command_cancel cancel = {.id = first};
    command_encode_cancel(fx_next(fx), &cancel);
    assert_int_equal(fx_apply(fx), KTH_OK);
    for (uint32_t i = 1; i <= 2 * KTH_SCHEDULE_PAST_MAX; i++) {
        fx_pass(fx, STEP_MS);
        fire = fire_of(fx, "s", DUE_MS + i * STEP_MS);
        assert_int_equal(fire_with(fx, &fire), KTH_OK);
    }
    assert_true(fx_stats(fx).enqueued == 2);
    assert_int_equal(fx_cancel(fx, 77, 0), KTH_OK);
    fx_pass(fx, STEP_MS);
    fire = fire_of(fx, "s", DUE_MS + (2 * KTH_SCHEDULE_PAST_MAX + 1) * STEP_MS);
    assert_int_equal(fire_with(fx, &fire), KTH_OK);
    assert_true(fx_stats(fx).enqueued == 3);
}

TEST(c33_a_job_that_died_does_not_end_its_schedule)
{
    struct fixture *fx = *state;
    make_due(fx, "s", SCHEDULE_OVERLAP_SKIP);
    (void)fx_open(fx, 9);
    for (uint32_t i = 0; i < 4; i++) {
        struct claimed claimed;
        struct command_schedule_fire fire = fire_of(fx, "s", DUE_MS + i * STEP_MS);
        assert_int_equal(fire_with(fx, &fire), KTH_OK);
        assert_int_equal(fx_claim(fx, 9, i + 1, 1, &claimed), KTH_OK);
        assert_int_equal(claimed.count, 1);
        struct command_fail fail = {
            .id = claimed.job[0].id,
            .token = claimed.job[0].token,
            .flags = FAIL_PERMANENT,
            .reason = slice_text("for good"),
        };
        assert_int_equal(fx_fail_with(fx, &fail), KTH_OK);
        fx_pass(fx, STEP_MS);
    }
    assert_true(fx_stats(fx).counts[KTH_JOB_DISCARDED] == 4);
}

TEST(c33_a_unique_key_is_free_for_the_next_time_once_its_job_died)
{
    static const uint8_t outcomes[] = {SCHEDULE_OUTCOME_RAN, SCHEDULE_OUTCOME_REFUSED,
                                       SCHEDULE_OUTCOME_RAN};
    struct fixture *fx = *state;
    struct claimed claimed = {.count = 0};
    (void)set_as(fx, "s", "* * * * *", SCHEDULE_OVERLAP_ALLOW, "keyed");
    plan(fx, "s", DUE_MS);
    fx_pass(fx, DUE_MS - fx->wall_ms);
    (void)fx_open(fx, 9);
    for (uint32_t i = 0; i < 3; i++) {
        struct command_schedule_fire fire = fire_of(fx, "s", DUE_MS + i * STEP_MS);
        assert_int_equal(fire_with(fx, &fire), KTH_OK);
        assert_int_equal(row_of(fx, "s").past[i].outcome, outcomes[i]);
        if (i == 0) assert_int_equal(fx_claim(fx, 9, 1, 1, &claimed), KTH_OK);
        if (i == 1) {
            struct command_fail fail = {
                .id = claimed.job[0].id,
                .token = claimed.job[0].token,
                .flags = FAIL_PERMANENT,
            };
            assert_int_equal(fx_fail_with(fx, &fail), KTH_OK);
        }
        fx_pass(fx, STEP_MS);
    }
}

TEST(a_run_by_hand_is_done_once_paused_or_not)
{
    struct fixture *fx = *state;
    (void)set(fx, "s");
    command_encode_schedule_name(fx_next(fx), COMMAND_SCHEDULE_PAUSE, slice_text("s"));
    assert_int_equal(fx_apply(fx), KTH_OK);
    struct command_schedule_run run = {.id = fx_id(77), .name = slice_text("s")};
    for (uint32_t i = 0; i < 3; i++) {
        command_encode_schedule_run(fx_next(fx), &run);
        assert_int_equal(fx_apply(fx), KTH_OK);
        assert_int_equal(fx_moved(fx).state, KTH_JOB_AVAILABLE);
        (void)set_as(fx, "s", "* * * * *", 0, "edited in between");
    }
    assert_true(fx_stats(fx).enqueued == 1);
    assert_int_equal(row_of(fx, "s").past_count, 1);
    assert_int_equal(row_of(fx, "s").past[0].outcome, SCHEDULE_OUTCOME_BY_HAND);
    assert_int_equal(fx_enqueue(fx, 78), KTH_OK);
    run.id = fx_id(78); /* The id belongs to another job. */
    command_encode_schedule_run(fx_next(fx), &run);
    assert_int_equal(fx_apply(fx), KTH_ERR_CONFLICT);
    run.name = slice_text("nobody");
    command_encode_schedule_run(fx_next(fx), &run);
    assert_int_equal(fx_apply(fx), KTH_ERR_NOT_FOUND);
}

TEST(what_a_pause_left_out_is_not_made_up_for)
{
    struct fixture *fx = *state;
    make_due(fx, "s", SCHEDULE_OVERLAP_ALLOW);
    command_encode_schedule_name(fx_next(fx), COMMAND_SCHEDULE_PAUSE, slice_text("s"));
    assert_int_equal(fx_apply(fx), KTH_OK);
    fx_pass(fx, 10 * STEP_MS);
    for (uint32_t i = 0; i < 2; i++) {
        struct schedule_set_result result;
        command_encode_schedule_name(fx_next(fx), COMMAND_SCHEDULE_RESUME, slice_text("s"));
        assert_int_equal(fx_apply(fx), KTH_OK);
        assert_int_equal(schedule_set_result_decode(fx->result.body, &result), KTH_OK);
        assert_int_equal(result.what, i == 0 ? SCHEDULE_CHANGED : SCHEDULE_SAME);
    }
    struct fsm_schedule due[2];
    assert_int_equal(fsm_schedules_due(fx->fsm, fx->wall_ms, due, 2), 1);
    assert_true(due[0].due_ms == 0);
    assert_true(due[0].changed_ms == fx->wall_ms);
}

TEST(a_leader_that_cannot_tell_looks_again_later)
{
    struct fixture *fx = *state;
    make_due(fx, "s", SCHEDULE_OVERLAP_ALLOW);
    struct command_schedule_fire fire = fire_of(fx, "s", 0);
    fire.what = SCHEDULE_FIRE_DEFER;
    fire.next_ms = fx->wall_ms + 60000;
    assert_int_equal(fire_with(fx, &fire), KTH_OK);
    assert_true(fsm_due_schedule_ms(fx->fsm) == fx->wall_ms + 60000);
    assert_true(row_of(fx, "s").due_ms == DUE_MS);
    assert_int_equal(row_of(fx, "s").past[0].outcome, SCHEDULE_OUTCOME_DEFERRED);
    fire = fire_of(fx, "s", DUE_MS);
    assert_int_equal(fire_with(fx, &fire), KTH_OK); /* by another leader, which can */
    assert_true(fx_stats(fx).enqueued == 1);
}

TEST_ALONE(a_refused_job_is_noted)
{
    struct fsm_options options;
    fsm_options_init(&options);
    options.jobs_max = 1;
    struct fixture *fx = fixture_new(&options);
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK);
    make_due(fx, "s", SCHEDULE_OVERLAP_ALLOW);
    struct command_schedule_fire fire = fire_of(fx, "s", DUE_MS);
    assert_int_equal(fire_with(fx, &fire), KTH_OK);
    struct schedule_row row = row_of(fx, "s");
    assert_int_equal(row.past[0].outcome, SCHEDULE_OUTCOME_REFUSED);
    assert_true(row.due_ms == DUE_MS + STEP_MS);
    fixture_free(fx);
}

TEST(the_past_is_bounded)
{
    struct fixture *fx = *state;
    make_due(fx, "s", SCHEDULE_OVERLAP_ALLOW);
    for (uint32_t i = 0; i < KTH_SCHEDULE_PAST_MAX + 4; i++) {
        struct command_schedule_fire fire = fire_of(fx, "s", DUE_MS + i * STEP_MS);
        assert_int_equal(fire_with(fx, &fire), KTH_OK);
        fx_pass(fx, STEP_MS);
    }
    struct schedule_row row = row_of(fx, "s");
    assert_int_equal(row.past_count, KTH_SCHEDULE_PAST_MAX);
    assert_true(row.past[0].occurrence_ms == DUE_MS + 4 * STEP_MS);
    assert_true(row.jobs == KTH_SCHEDULE_PAST_MAX + 4);
}

TEST(there_is_a_limit_to_schedules_and_to_those_looked_at_once)
{
    struct fixture *fx = *state;
    struct fsm_schedule due[FSM_SCHEDULES_AT_ONCE];
    fx->unchecked = true;
    for (uint32_t i = 0; i < KTH_SCHEDULES_MAX; i++) {
        char name[16];
        (void)snprintf(name, sizeof(name), "s%u", i);
        set_encode(fx, name, "* * * * *", 0, "w");
        if (fx->count == 1000) assert_int_equal(fx_apply(fx), KTH_OK);
    }
    set_encode(fx, "one-more", "* * * * *", 0, "w");
    assert_int_equal(fx_apply(fx), KTH_ERR_SCHEDULES);
    fx_check(fx);
    assert_int_equal(fsm_schedules_due(fx->fsm, fx->wall_ms, due, 4000), FSM_SCHEDULES_AT_ONCE);
    for (uint32_t i = 1; i < FSM_SCHEDULES_AT_ONCE; i++) {
        for (uint32_t j = 0; j < i; j++) {
            assert_false(slice_equal(due[i].name, due[j].name));
        }
    }
    for (uint32_t i = 0; i < 3; i++) {
        command_encode_schedule_name(fx_next(fx), COMMAND_SCHEDULE_DELETE, slice_text("s77"));
        assert_int_equal(fx_apply(fx), i == 0 ? KTH_OK : KTH_ERR_NOT_FOUND);
    }
    fx_check(fx);
}

EACH_TEST_WITH(fixture_setup, fixture_teardown)

/* Fires "poll" in each second of an hour. No worker runs in the first ten minutes, and afterwards
 * every tenth job fails. */
static void poll_for_an_hour(struct fixture *fx)
{
    struct command_schedule_fire fire = fire_of(fx, "poll", 0);
    for (uint32_t second = 0; second < 3600; second++) {
        fx_pass(fx, 1000);
        fire.due_ms = fire.run_ms = fx->wall_ms;
        fire.next_ms = fx->wall_ms + 1000;
        command_encode_schedule_fire(fx_next(fx), &fire);
        command_encode_tick(fx_next(fx));
        assert_int_equal(fx_apply(fx), KTH_OK);
        if (second < 600) continue;
        if (second == 600) (void)fx_open_ttl(fx, 1, 3600000);
        struct claimed claimed;
        assert_int_equal(fx_claim(fx, 1, fx->index, 2, &claimed), KTH_OK);
        assert_int_equal(claimed.count, 1);
        const struct finish_item item = {.id = claimed.job[0].id, .token = claimed.job[0].token};
        if (second % 10 == 0) {
            command_encode_fail(fx_next(fx),
                                &(struct command_fail){.id = item.id, .token = item.token});
        } else {
            command_encode_complete(fx_next(fx), &item, 1);
        }
        assert_int_equal(fx_apply(fx), KTH_OK);
    }
    assert_int_equal(fx_end(fx, 1), KTH_OK);
}

/* The settings are those of the example in docs/guides/scheduling.md. */
TEST(a_schedule_that_runs_every_second_keeps_a_constant_state_size)
{
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): the test has one thread. */
    const uint64_t hours = getenv("KTH_FULL_YEAR") != NULL ? 366 * 24 : 6;
    const struct command_queue_set queue = {
        .queue = slice_text("default"),
        .mask = KTH_QUEUE_MAX_ATTEMPTS | KTH_QUEUE_COMPLETED | KTH_QUEUE_DISCARDED,
        .settings = {.max_attempts = 1, .completed_count = 100, .discarded_count = 100},
    };
    struct fixture *fx = *state;
    fx->unchecked = true;
    command_encode_level(fx_next(fx), &(struct command_level){.level = FSM_LEVEL});
    command_encode_queue_set(fx_next(fx), &queue);
    assert_int_equal(fx_apply(fx), KTH_OK);
    (void)set_as(fx, "poll", "@every 1s", SCHEDULE_OVERLAP_SKIP, "poll");
    plan(fx, "poll", fx->wall_ms + 1000);
    poll_for_an_hour(fx);
    uint64_t bytes = fx_stats(fx).state_bytes;
    for (uint64_t hour = 1; hour < hours; hour++) {
        poll_for_an_hour(fx);
        assert_int_equal(fx_stats(fx).state_bytes, bytes);
    }
    assert_int_equal(row_of(fx, "poll").jobs, hours * 3000);
    fx_check(fx);
}
