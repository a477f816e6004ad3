/* test_bulk_run.c - Tests the driver of actions by filter against an in-memory state machine, with
 * workers between its rounds. */
#include <stdio.h>
#include <stdlib.h>

#include "raft_fsm/command/job_rules.h"
#include "rpc/client/bulk/bulk_run.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/links.h"

#define ROUNDS_MAX 2000u

struct outcome {
    struct bulk_totals totals; /* Its counts are the sums of all runs. */
    uint64_t dependents;
    uint32_t rounds;
    uint32_t commands;
};

/* How a test runs its action. The hook gets the number of the finished round, starting at 1. */
struct conditions {
    void (*after_round)(struct fixture *fx, uint32_t round);
    bool restarts; /* Each page gets a new run, as in a series of HTTP requests. */
};

static struct call calls[BULK_ROUND_MAX];
static struct buffer responses[BULK_ROUND_MAX];

static struct fixture *newest(void)
{
    struct fixture *fx = fixture_new(NULL);
    command_encode_level(fx_next(fx), &(struct command_level){FSM_LEVEL});
    assert_int_equal(fx_apply(fx), KTH_OK);
    return fx;
}

static int setup(void **state)
{
    *state = newest();
    return 0;
}

/* Serves @count calls. The commands share one log entry. Returns the number of commands. */
static uint32_t serve(struct fixture *fx, size_t count)
{
    const bool writes = command_is_write(command_type_peek(buffer_slice(&calls[0].command)));
    for (size_t i = 0; writes && i < count; i++) {
        buffer_put(fx_next(fx), calls[i].command.data, calls[i].command.size);
    }
    if (writes) (void)fx_apply(fx);
    for (size_t i = 0; i < count; i++) {
        struct result_header header;
        buffer_init(&responses[i], KTH_RESULT_BYTES_MAX);
        if (writes) {
            header = fx_result(fx, (uint32_t)i);
        } else {
            fsm_query(fx->fsm, buffer_slice(&calls[i].command), NULL, &responses[i]);
            assert_int_equal(result_decode(buffer_slice(&responses[i]), &header), KTH_OK);
        }
        calls[i].status = header.status;
        calls[i].body = header.body;
    }
    return writes ? (uint32_t)count : 0;
}

static bool run_round(struct fixture *fx, struct bulk_run *run, struct outcome *outcome)
{
    struct call *round[BULK_ROUND_MAX];
    struct call_sequence sequence;
    call_sequence_init(&sequence, 0);
    for (size_t i = 0; i < BULK_ROUND_MAX; i++) {
        round[i] = &calls[i];
        call_init(round[i], KTH_COMMAND_BYTES_MAX);
    }
    const size_t count = bulk_run_next(run, round, &sequence);
    if (count > 0) {
        outcome->commands += serve(fx, count);
        bulk_run_take(run, round);
        assert_true(++outcome->rounds < ROUNDS_MAX);
    }
    for (size_t i = 0; i < count; i++) {
        call_release(&calls[i]);
        buffer_release(&responses[i]);
    }
    call_sequence_release(&sequence);
    return count > 0;
}

static void end_run(struct bulk_run *run, struct outcome *outcome)
{
    const struct bulk_totals before = outcome->totals;
    outcome->totals = run->totals;
    outcome->totals.counts.done += before.counts.done;
    outcome->totals.counts.given_up += before.counts.given_up;
    outcome->totals.stopping += before.stopping;
    outcome->totals.refused += before.refused;
    outcome->dependents = bulk_run_dependents(run);
    bulk_run_release(run);
    memset(run, 0, sizeof *run);
}

/* Runs @request, which selects all queues unless it names one. */
static struct outcome act(struct fixture *fx, struct bulk_request request, struct conditions how)
{
    static struct bulk_run run;
    struct outcome outcome = {};
    if (request.where.by.queue.size == 0) request.where.scope = SCOPE_ALL_QUEUES;
    bulk_run_start(&run, &request, NULL);
    while (run_round(fx, &run, &outcome)) {
        if (how.after_round != NULL) how.after_round(fx, outcome.rounds);
        if (!how.restarts || run.stage != BULK_LISTING || run.totals.failure.status != KTH_OK) {
            continue;
        }
        struct buffer saved;
        buffer_init(&saved, BULK_SAVED_MAX);
        bulk_run_pause(&run);
        bulk_position_encode(&saved, &run.position);
        end_run(&run, &outcome);
        bulk_run_start(&run, &request, NULL);
        assert_true(bulk_run_resume(&run, buffer_slice(&saved)));
        buffer_release(&saved);
    }
    end_run(&run, &outcome);
    return outcome;
}

static const struct conditions quiet = {};
static const struct bulk_request cancel_all = {
    .verb = BULK_CANCEL, .where.states = STATES_UNFINISHED, .flags = CANCEL_REQUEST};

static void add_jobs(struct fixture *fx, uint64_t first, uint64_t last)
{
    for (uint64_t n = first; n <= last; n++) {
        assert_int_equal(fx_enqueue(fx, n), KTH_OK);
    }
}

static void add_ordered(struct fixture *fx, uint64_t n, const char *group)
{
    struct buffer options;
    struct job_spec spec = fx_spec(n);
    buffer_init(&options, KTH_OPTIONS_MAX);
    job_group_put(&options, &(struct job_group){.key = slice_text(group), .ordered = true});
    spec.options = buffer_slice(&options);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    buffer_release(&options);
}

TEST(the_rounds_do_not_depend_on_the_number_of_queues)
{
    struct fixture *fx = *state;
    fx->unchecked = true;
    add_jobs(fx, 1, 600);
    const struct outcome one = act(fx, cancel_all, quiet);
    for (uint64_t n = 1001; n <= 1600; n++) {
        char name[16];
        (void)snprintf(name, sizeof name, "q%" PRIu64, n);
        LINKS_ADD(fx, n, .queue = name);
    }
    const struct outcome many = act(fx, cancel_all, quiet);
    assert_int_equal(many.totals.counts.done, 600);
    assert_int_equal(many.rounds, one.rounds);
    assert_in_range(many.rounds, 4, 13);
}

/* The clock stands still in these tests, so only the order stamps tell the changed jobs apart. */
TEST(a_change_sends_one_command_for_each_job_even_if_it_is_repeated)
{
    struct fixture *fx = *state;
    const struct bulk_request change = {.verb = BULK_CHANGE,
                                        .where.states = STATES_WAITING,
                                        .change = {.mask = CHANGE_PRIORITY, .priority = 5}};
    fx->unchecked = true;
    add_jobs(fx, 1, 1500);
    for (int i = 0; i < 2; i++) {
        const struct outcome outcome = act(fx, change, (struct conditions){.restarts = i == 0});
        assert_int_equal(outcome.totals.counts.done, 1500);
        assert_int_equal(outcome.commands, 1500);
    }
}

static void discard_next(struct fixture *fx, uint32_t round)
{
    struct claimed claimed;
    assert_int_equal(fx_claim(fx, LINKS_WORKER, 100 + round, 1, &claimed), KTH_OK);
    if (claimed.count == 0) return;
    const struct command_fail fail = {
        .id = claimed.job[0].id, .token = claimed.job[0].token, .flags = FAIL_PERMANENT};
    assert_int_equal(fx_fail_with(fx, &fail), KTH_OK);
}

static void discard_after_retries(struct fixture *fx, uint32_t round)
{
    discard_next(fx, 2000 + round);
}

TEST(a_retry_skips_the_jobs_that_fail_again_meanwhile)
{
    struct fixture *fx = *state;
    fx->unchecked = true;
    (void)fx_open(fx, LINKS_WORKER);
    add_jobs(fx, 1, 1100);
    for (uint32_t i = 0; i < 1100; i++) {
        discard_next(fx, i);
    }
    const struct bulk_request retry = {.verb = BULK_RETRY, .where.states = STATE(DISCARDED)};
    const struct outcome outcome =
        act(fx, retry, (struct conditions){.after_round = discard_after_retries});
    assert_int_equal(outcome.commands, 1100);
    assert_int_equal(fx_state(fx, 1), KTH_JOB_DISCARDED);
}

static void add_and_retry(struct fixture *fx, uint32_t round)
{
    add_jobs(fx, 100 + round, 100 + round);
    if (round > 1) return;
    command_encode_retry(fx_next(fx), &(struct command_retry){.id = fx_id(2)});
    assert_int_equal(fx_apply(fx), KTH_OK);
}

TEST(a_cancel_spares_the_jobs_that_are_enqueued_or_retried_meanwhile)
{
    struct fixture *fx = *state;
    add_jobs(fx, 1, 2);
    assert_int_equal(fx_cancel(fx, 2, 0), KTH_OK);
    assert_int_equal(
        act(fx, cancel_all, (struct conditions){.after_round = add_and_retry}).commands, 1);
    assert_int_equal(fx_state(fx, 1), KTH_JOB_CANCELLED);
    assert_int_equal(fx_state(fx, 2), KTH_JOB_AVAILABLE);
}

/* ---- Jobs that keep changing their state ---- */

#define RESTLESS 6u

static uint64_t random_state;
static uint64_t claim_number;

static uint32_t random_below(uint32_t bound)
{
    random_state = random_state * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t)(random_state >> 33) % bound;
}

static void snooze_running(struct fixture *fx, uint32_t odds)
{
    for (uint64_t n = 1; n <= RESTLESS; n++) {
        if (fx_state(fx, n) != KTH_JOB_EXECUTING || random_below(odds) != 0) continue;
        const uint64_t token = fx_job(fx, n)->token;
        (void)(random_below(2) == 0 ? fx_snooze(fx, n, token, 1) : fx_retry_in(fx, n, token, 1));
    }
}

static void work_restlessly(struct fixture *fx, uint32_t round)
{
    struct claimed claimed;
    (void)round;
    for (uint32_t steps = random_below(4); steps > 0; steps--) {
        snooze_running(fx, 2);
        fx_pass(fx, random_below(2));
        (void)fx_tick(fx);
        assert_int_equal(fx_claim(fx, LINKS_WORKER, ++claim_number, 1 + random_below(3), &claimed),
                         KTH_OK);
    }
}

TEST(a_cancel_reaches_every_job_that_keeps_snoozing)
{
    for (uint64_t seed = 0; seed < 200; seed++) {
        struct fixture *fx = newest();
        random_state = seed;
        fx->unchecked = true;
        (void)fx_open(fx, LINKS_WORKER);
        add_jobs(fx, 1, RESTLESS);
        work_restlessly(fx, 0);
        const struct outcome outcome =
            act(fx, cancel_all, (struct conditions){work_restlessly, seed % 2 == 0});
        for (uint64_t n = 1; n <= RESTLESS; n++) {
            if (fx_state(fx, n) == KTH_JOB_CANCELLED || fx_job(fx, n)->cancel_requested) continue;
            fail_msg("seed %" PRIu64 ": job %" PRIu64 " continues", seed, n);
        }
        assert_int_equal(bulk_totals_handled(&outcome.totals), RESTLESS);
        fixture_free(fx);
    }
}

/* The job runs during the passes over the waiting jobs, and snoozes before the last of them. */
static void run_briefly(struct fixture *fx, uint32_t round)
{
    fx_pass(fx, 1);
    if (round == 1) (void)fx_claim_one(fx, LINKS_WORKER, 1);
    if (round == 5) assert_int_equal(fx_snooze(fx, 1, fx_job(fx, 1)->token, 1000), KTH_OK);
}

TEST(a_change_reaches_a_job_that_has_snoozed_meanwhile)
{
    struct fixture *fx = *state;
    const struct bulk_request change = {.verb = BULK_CHANGE,
                                        .where.states = STATES_WAITING,
                                        .change = {.mask = CHANGE_PRIORITY, .priority = 5}};
    (void)fx_open(fx, LINKS_WORKER);
    add_jobs(fx, 1, 1);
    assert_int_equal(act(fx, change, (struct conditions){.after_round = run_briefly}).commands, 1);
    assert_int_equal(fx_job(fx, 1)->priority, 5);
}

/* Restarts the job after each round. */
static void evade(struct fixture *fx, uint32_t round)
{
    struct claimed claimed;
    const struct kth_job *job = fx_job(fx, 1);
    (void)round;
    if (job->state == KTH_JOB_EXECUTING) {
        assert_int_equal(fx_release(fx, 1, job->token), KTH_OK);
    }
    assert_int_equal(fx_claim(fx, LINKS_WORKER, ++claim_number, 1, &claimed), KTH_OK);
}

TEST(a_cancel_reports_a_job_that_evades_ten_repeats)
{
    struct fixture *fx = *state;
    (void)fx_open(fx, LINKS_WORKER);
    add_jobs(fx, 1, 1);
    const struct bulk_request gentle = {.verb = BULK_CANCEL, .where.states = STATES_UNFINISHED};
    const struct outcome outcome = act(fx, gentle, (struct conditions){.after_round = evade});
    assert_int_equal(outcome.commands, 1 + BULK_REPEATS_MAX);
    assert_int_equal(outcome.totals.refusal.status, KTH_ERR_BUSY);
    assert_true(outcome.totals.refused > 0);
}

/* ---- Dependents and ordered groups ---- */

static void expect_no_start(struct fixture *fx, uint32_t round)
{
    (void)round;
    for (uint64_t n = 2; n <= 4; n++) {
        assert_int_not_equal(fx_state(fx, n), KTH_JOB_AVAILABLE);
    }
}

TEST(a_cancel_starts_no_selected_job_and_gives_up_the_stopped_ones)
{
    struct fixture *fx = *state;
    LINKS_ADD(fx, 1, .queue = "a");
    LINKS_ADD(fx, 2, .queue = "c", .after = {1}, .if_failed = JOB_AFTER_RUN);
    LINKS_ADD(fx, 3, .queue = "b", .after = {2}, .if_failed = JOB_AFTER_RUN);
    LINKS_ADD(fx, 4, .queue = "z", .after = {3}, .if_failed = JOB_AFTER_RUN);
    LINKS_ADD(fx, 5, .queue = "d");
    LINKS_ADD(fx, 6, .queue = "d", .after = {5});
    assert_int_equal(fx_cancel(fx, 5, 0), KTH_OK);
    const struct outcome outcome = act(fx, cancel_all, (struct conditions){expect_no_start, true});
    assert_int_equal(outcome.totals.counts.done, 4);
    assert_int_equal(outcome.totals.counts.given_up, 1);
}

TEST(a_delete_of_waiting_jobs_leaves_the_jobs_that_were_cancelled_before)
{
    struct fixture *fx = *state;
    add_jobs(fx, 1, 3);
    assert_int_equal(fx_cancel(fx, 3, 0), KTH_OK);
    const struct bulk_request delete = {.verb = BULK_DELETE, .where.states = STATES_WAITING};
    assert_int_equal(act(fx, delete, quiet).totals.counts.done, 2);
    assert_int_equal(fx_state(fx, 2), 0);
    assert_int_equal(fx_state(fx, 3), KTH_JOB_CANCELLED);
}

TEST(a_dry_run_counts_each_unselected_dependent_once)
{
    struct fixture *fx = *state;
    add_jobs(fx, 1, 2);
    LINKS_ADD(fx, 3, .after = {1});
    LINKS_ADD(fx, 4, .queue = "other", .after = {1, 2});
    LINKS_ADD(fx, 5, .queue = "other", .after = {3});
    LINKS_ADD(fx, 6, .queue = "other", .after = {5});
    struct bulk_request count = cancel_all;
    count.is_dry = true;
    count.where.by.queue = slice_text("default");
    const struct outcome outcome = act(fx, count, (struct conditions){.restarts = true});
    assert_int_equal(outcome.totals.counts.done, 3);
    assert_int_equal(outcome.dependents, 2);
    assert_int_equal(outcome.commands, 0);
}

TEST(an_ordered_group_moves_only_from_a_paused_queue_and_while_it_does_not_run)
{
    struct fixture *fx = *state;
    struct bulk_request move = {.verb = BULK_CHANGE,
                                .where.states = STATES_WAITING,
                                .change = {.mask = CHANGE_QUEUE, .queue = slice_text("new")}};
    (void)fx_open(fx, LINKS_WORKER);
    add_ordered(fx, 1, "busy");
    (void)fx_claim_one(fx, LINKS_WORKER, 1);
    add_ordered(fx, 2, "busy");
    add_ordered(fx, 3, "idle");
    add_jobs(fx, 4, 4);
    struct outcome outcome = act(fx, move, quiet);
    assert_int_equal(outcome.totals.failure.status, KTH_ERR_STATE);
    assert_int_equal(outcome.commands, 0);
    command_encode_queue_pause(fx_next(fx),
                               &(struct command_queue_pause){.queue = slice_text("default")});
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(act(fx, move, quiet).totals.failure.status, KTH_ERR_EXECUTING);
    move.where.by.group = slice_text("idle");
    assert_int_equal(act(fx, move, quiet).totals.counts.done, 1);
}

static void move_job(struct fixture *fx, uint64_t n, const char *queue)
{
    command_encode_change(
        fx_next(fx),
        &(struct command_change){.id = fx_id(n), .mask = CHANGE_QUEUE, .queue = slice_text(queue)});
    assert_int_equal(fx_apply(fx), KTH_OK);
}

/* Job 2 is retryable like the head of a group, but job 1 holds the group in the queue "held". */
TEST(a_move_returns_to_the_ordered_jobs_that_it_has_reached_too_early)
{
    for (unsigned variant = 0; variant < 2; variant++) {
        struct fixture *fx = newest();
        const bool is_redrive = variant == 0;
        const struct bulk_request move = {
            .verb = is_redrive ? BULK_REDRIVE : BULK_CHANGE,
            .where = {.states = STATES_WAITING, .by.queue = slice_text("held")},
            .change = {.mask = CHANGE_QUEUE, .queue = slice_text("new")}};
        add_ordered(fx, 1, "g");
        move_job(fx, 1, "held");
        assert_int_equal(fx_release(fx, 1, links_claim(fx, "held", 1)), KTH_OK);
        add_ordered(fx, 2, "g");
        assert_int_equal(fx_retry_in(fx, 2, links_claim(fx, "default", 2), 1), KTH_OK);
        fx_pass(fx, 1);
        (void)fx_tick(fx);
        move_job(fx, 2, "held");
        add_ordered(fx, 3, "g");
        move_job(fx, 3, "held");
        command_encode_queue_pause(fx_next(fx),
                                   &(struct command_queue_pause){.queue = slice_text("held")});
        assert_int_equal(fx_apply(fx), KTH_OK);
        struct bulk_request part = move;
        part.where.states = STATE(RETRYABLE);
        assert_int_equal(act(fx, part, (struct conditions){.restarts = true}).totals.refused, 1);
        const struct outcome outcome = act(fx, move, (struct conditions){.restarts = true});
        assert_int_equal(outcome.totals.counts.done, 3);
        assert_int_equal(outcome.totals.refused, 0);
        for (uint64_t n = 1; n <= 3; n++) {
            links_complete(fx, "new", n);
        }
        fixture_free(fx);
    }
}

TEST(a_dry_redrive_counts_only_the_jobs_that_have_a_source)
{
    struct fixture *fx = *state;
    struct bulk_request redrive = {
        .verb = BULK_REDRIVE,
        .is_dry = true,
        .where = {.states = STATES_WAITING, .by.queue = slice_text("dead")}};
    links_dead_letter_rule(fx, "default", "dead");
    add_jobs(fx, 1, 1);
    links_fail(fx, "default", 1, 0);
    LINKS_ADD(fx, 2, .queue = "dead");
    assert_int_equal(act(fx, redrive, quiet).totals.counts.done, 1);
    redrive.is_dry = false;
    assert_int_equal(act(fx, redrive, quiet).totals.counts.done, 1);
}

/* The retry of an available job succeeds, but leaves the job in the selection. */
TEST(a_retry_ends_even_if_it_selects_available_jobs)
{
    struct fixture *fx = *state;
    const struct bulk_request retry = {.verb = BULK_RETRY,
                                       .where.states = STATE(AVAILABLE) | STATE(CANCELLED)};
    add_jobs(fx, 1, 1);
    LINKS_ADD(fx, 2, .after = {1});
    LINKS_ADD(fx, 3, .after = {2});
    links_complete(fx, "default", 1);
    add_ordered(fx, 4, "g");
    assert_int_equal(fx_cancel(fx, 3, 0), KTH_OK);
    assert_int_equal(act(fx, retry, quiet).commands, 3);
    assert_int_equal(fx_state(fx, 3), KTH_JOB_SCHEDULED);
}

TEST(a_damaged_position_is_rejected_or_harmless)
{
    static struct bulk_run run;
    struct buffer saved;
    buffer_init(&saved, BULK_SAVED_MAX);
    bulk_run_start(&run, &cancel_all, NULL);
    bulk_position_encode(&saved, &run.position);
    for (size_t size = 0; size < saved.size; size++) {
        assert_false(bulk_run_resume(&run, slice_of(saved.data, size)));
    }
    for (unsigned pass = 0; pass <= UINT8_MAX; pass++) {
        saved.data[2] = (uint8_t)pass;
        assert_int_equal(bulk_run_resume(&run, buffer_slice(&saved)),
                         bulk_pass_at(&cancel_all, (uint8_t)pass) != NULL);
    }
    bulk_run_release(&run);
    buffer_release(&saved);
}

EACH_TEST_WITH(setup, fixture_teardown)
