/* test_model.c - Applies random log entries to the state machine and the reference model, which
 * must agree after every entry. Snapshots, restores and a full replay must not change the state.
 *
 *   test_model               runs the fixed seeds
 *   test_model SEED [STEPS]  runs one seed, as printed by a failure */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "tests/model/commands.h"
#include "tests/model/compare.h"

#define VIEWS_EVERY    25u  /* steps */
#define SNAPSHOT_EVERY 150u /* steps from the beginning of one snapshot to that of the next */
#define SNAPSHOT_OPEN  40u  /* steps that one stays open while the state changes */

struct options {
    uint64_t seed;
    uint64_t steps;
};

struct run {
    struct fsm *fsm;
    struct model *model;
    struct commands commands;
    struct fsm_options bounds;
    struct buffer *log; /* The entry at each index, starting at 1. */
    uint64_t index;
    struct fsm_snapshot *snapshot;
};

static enum kth_status collect(void *context, struct slice piece)
{
    assert_true(piece.size > 0 && piece.size <= FSM_SNAPSHOT_PIECE_MAX);
    struct buffer *pieces = context; /* each with its size, for they must come back as they were */
    buffer_put_slice32(pieces, piece);
    return pieces->failed ? KTH_ERR_NOMEM : KTH_OK;
}

static struct fsm *restore(const struct run *run, struct buffer *pieces)
{
    struct fsm *fsm = NULL;
    struct reader reader;
    struct fsm_restore *restoring = fsm_restore_begin(&run->bounds);
    assert_non_null(restoring);
    reader_init(&reader, buffer_slice(pieces));
    while (reader_left(&reader) > 0) {
        struct slice piece = read_slice32(&reader);
        assert_int_equal(fsm_restore_piece(restoring, piece), KTH_OK);
    }
    assert_int_equal(fsm_restore_end(restoring, &fsm), KTH_OK);
    assert_non_null(fsm);
    return fsm;
}

static void check_whole(const struct fsm *fsm)
{
    const char *why = "";
    if (!fsm_check(fsm, &why)) fail_msg("fsm_check: %s", why);
}

/* Applies the log behind @fsm's index to it. */
static void catch_up(const struct run *run, struct fsm *fsm)
{
    struct slice ignored;
    for (uint64_t i = fsm_applied_index(fsm) + 1; i <= run->index; i++) {
        (void)fsm_apply(fsm, i, buffer_slice(&run->log[i - 1]), NULL);
    }
    while (fsm_take_woken(fsm, &ignored)) {
    }
}

/* Writes the open snapshot, builds a state machine from it, lets it catch up, and goes on with it. */
static void swap_for_restored(struct run *run)
{
    struct buffer pieces;
    buffer_init(&pieces, 256u << 20);
    assert_int_equal(fsm_snapshot_write(run->snapshot, collect, &pieces), KTH_OK);
    struct fsm *fresh = restore(run, &pieces);
    assert_true(fsm_applied_index(fresh) == fsm_snapshot_index(run->snapshot));
    assert_true(fsm_digest(fresh) == fsm_snapshot_digest(run->snapshot));
    check_whole(fresh);
    catch_up(run, fresh);
    assert_true(fsm_digest(fresh) == fsm_digest(run->fsm));
    check_whole(fresh);
    buffer_release(&pieces);

    fsm_snapshot_end(run->fsm, run->snapshot);
    run->snapshot = NULL;
    check_whole(run->fsm);
    fsm_free(run->fsm);
    run->fsm = fresh;
}

static void step(struct run *run, struct buffer *results, struct buffer *expected)
{
    struct buffer *entry = &run->log[run->index];
    buffer_init(entry, KTH_ENTRY_BYTES_MAX);
    commands_entry(&run->commands, run->model, entry);
    run->index++;
    buffer_clear(results);
    buffer_clear(expected);
    enum kth_status status = fsm_apply(run->fsm, run->index, buffer_slice(entry), results);
    assert_int_equal(status, model_apply(run->model, buffer_slice(entry), expected));
    assert_false(results->failed);
    assert_true(compare_results(buffer_slice(results), buffer_slice(expected)));
    assert_true(compare_signals(run->fsm, run->model));
    assert_true(fsm_applied_index(run->fsm) == run->index);
}

static void check_replay(const struct run *run)
{
    struct fsm *fsm = fsm_new(&run->bounds);
    assert_non_null(fsm);
    catch_up(run, fsm);
    assert_true(fsm_digest(fsm) == fsm_digest(run->fsm));
    assert_true(compare_views(fsm, run->model));
    check_whole(fsm);
    fsm_free(fsm);
}

/* Half of the seeds run with room for few jobs, so that the limit is met; some with very few, so that
 * the same jobs come back until their histories and errors overflow. */
static void bounds_for(uint64_t seed, struct fsm_options *bounds)
{
    fsm_options_init(bounds);
    bounds->jobs_max = seed % 2 == 0 ? 60 : 2000;
    if (seed % 3 == 0) bounds->jobs_max = 4;
    bounds->retention_ms = 20000;
    bounds->dedup_window_ms = 10000;
    bounds->events_max = seed % 2 == 0 ? 100 : 1500; /* less, and more, than one snapshot sees */
    bounds->tick_work_max = 1 + (uint32_t)(seed % 7);
    bounds->queues_kept = 1 + (uint32_t)(seed % 4);
    bounds->queue_idle_ms = 15000;
    if (seed % 5 == 2) bounds->sessions_max = 4;
    bounds->level_max = UINT32_MAX; /* a damaged command may say any */
}

static bool runs_workflows(const struct options *options)
{
    return options->seed % 100 >= 50;
}

/* Returns the feature level for @step. Even seeds begin at the newest level. Odd seeds with workflows
 * spend their first half at the previous level, and the other odd seeds begin at level 1. */
static uint32_t level_at(const struct options *options, uint64_t step)
{
    if (options->seed % 2 == 0 || step >= options->steps / 4 * 3) return FSM_LEVEL;
    bool is_early = step < options->steps / 2;
    if (runs_workflows(options)) return is_early ? FSM_LEVEL - 1 : FSM_LEVEL;
    return is_early ? 1 : FSM_LEVEL - (options->seed % 4 == 1 ? 2 : 1);
}

static void agree(const struct options *options)
{
    struct run run = {.fsm = NULL};
    struct buffer results;
    struct buffer expected;
    bounds_for(options->seed, &run.bounds);
    run.fsm = fsm_new(&run.bounds);
    run.model = model_new(&run.bounds);
    run.log = calloc(options->steps, sizeof *run.log);
    assert_non_null(run.fsm);
    assert_non_null(run.log);
    commands_init(&run.commands, options->seed);
    run.commands.crashes_often = options->seed % 10 == 4;
    run.commands.mixes_tasks = options->seed % 3 != 1;
    run.commands.redrives_often = options->seed % 10 >= 8;
    run.commands.contests_keys = options->seed % 10 == 5 || options->seed % 10 == 6;
    run.commands.runs_workflows = runs_workflows(options);
    buffer_init(&results, 64u << 20);
    buffer_init(&expected, 64u << 20);
    for (uint64_t i = 0; i < options->steps; i++) {
        run.commands.level = level_at(options, i);
        step(&run, &results, &expected);
        if (i % VIEWS_EVERY == 0) {
            assert_true(compare_views(run.fsm, run.model));
            check_whole(run.fsm);
        }
        if (i % SNAPSHOT_EVERY == 0) {
            run.snapshot = fsm_snapshot_begin(run.fsm);
            assert_non_null(run.snapshot);
            assert_null(fsm_snapshot_begin(run.fsm)); /* one at a time */
        }
        if (i % SNAPSHOT_EVERY == SNAPSHOT_OPEN) {
            swap_for_restored(&run);
            assert_true(compare_views(run.fsm, run.model));
        }
    }
    if (run.snapshot != NULL) swap_for_restored(&run);
    assert_true(compare_views(run.fsm, run.model));
    check_replay(&run);

    for (uint64_t i = 0; i < run.index; i++) {
        buffer_release(&run.log[i]);
    }
    free(run.log);
    buffer_release(&results);
    buffer_release(&expected);
    commands_release(&run.commands);
    model_free(run.model);
    fsm_free(run.fsm);
}

static void the_state_machine_and_the_model_agree(void **state)
{
    const struct options *options = *state;
    print_message("seed %" PRIu64 ", %" PRIu64 " steps (again: test_model %" PRIu64 " %" PRIu64
                  ")\n",
                  options->seed, options->steps, options->seed, options->steps);
    agree(options);
}

int main(int argc, char **argv)
{
    static const uint64_t seeds[] = {1, 2, 17, 20240601, 34, 3125518202, 38, 5, 16, 55, 58, 70};
    static struct options fixed[sizeof seeds / sizeof *seeds];
    static struct options given;
    struct CMUnitTest tests[sizeof seeds / sizeof *seeds];
    for (size_t i = 0; i < sizeof seeds / sizeof *seeds; i++) {
        fixed[i] = (struct options){seeds[i], 3000};
        tests[i] = (struct CMUnitTest)cmocka_unit_test_prestate(
            the_state_machine_and_the_model_agree, &fixed[i]);
    }
    const struct CMUnitTest one[] = {
        cmocka_unit_test_prestate(the_state_machine_and_the_model_agree, &given),
    };
    if (argc < 2) return cmocka_run_group_tests_name("model", tests, NULL, NULL);
    given.seed = prng_seed_parse(argv[1], 0);
    given.steps = prng_seed_parse(argc > 2 ? argv[2] : NULL, 3000);
    return cmocka_run_group_tests_name("model", one, NULL, NULL);
}
