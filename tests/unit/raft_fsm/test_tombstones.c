/* test_tombstones.c - Tests that tombstones are bounded, do not count as jobs, and survive a
 * restore. */
#include "raft_fsm/state/state.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

#define PLACES 100u

static struct fixture *fixture_at_level_2(const struct fsm_options *options)
{
    struct fixture *fx = fixture_new(options);
    command_encode_level(fx_next(fx), &(struct command_level){2});
    assert_int_equal(fx_apply(fx), KTH_OK);
    return fx;
}

static int setup(void **state)
{
    *state = fixture_at_level_2(NULL);
    return 0;
}

/* Enqueues, claims and completes @count jobs, the first of which is @n. None may be refused. */
static void work(struct fixture *fx, uint64_t n, uint32_t count)
{
    (void)fx_open(fx, 9);
    for (uint32_t i = 0; i < count; i++) {
        assert_int_equal(fx_enqueue(fx, n + i), KTH_OK);
        assert_int_equal(fx_complete(fx, n + i, fx_claim_one(fx, 9, n + i)), KTH_OK);
    }
}

static void remove_all(struct fixture *fx)
{
    const struct command_queue_purge purge = {
        .queue = slice_text("default"), .state = KTH_JOB_COMPLETED, .limit = KTH_PURGE_MAX};
    command_encode_queue_purge(fx_next(fx), &purge);
    assert_int_equal(fx_apply(fx), KTH_OK);
}

TEST(enqueues_go_on_however_many_ids_are_remembered)
{
    struct fsm_options options;
    fsm_options_init(&options);
    options.jobs_max = PLACES;
    struct fixture *fx = fixture_at_level_2(&options);
    fx->unchecked = true;
    for (uint32_t round = 0; round < 20; round++) { /* all in the same millisecond */
        work(fx, 1 + round * PLACES, PLACES);
        assert_int_equal(fx_enqueue(fx, 1000000), KTH_ERR_LIMIT);
        remove_all(fx);
    }
    assert_int_equal(fx_stats(fx).tombstones, 20 * PLACES);
    for (uint64_t n = 1; n <= 20 * PLACES; n += 77) {
        assert_int_equal(fx_enqueue(fx, n), KTH_ERR_EXISTS);
    }
    fx_check(fx);
    fixture_free(fx);
}

/* Each minute, as many jobs arrive as there are slots, and no client deletes any. */
TEST(enqueues_go_on_while_completed_jobs_wait_for_a_minute)
{
    struct fsm_options options;
    fsm_options_init(&options);
    options.jobs_max = PLACES;
    struct fixture *fx = fixture_at_level_2(&options);
    fx->unchecked = true;
    for (uint32_t minute = 0; minute < 9; minute++) {
        work(fx, 1 + minute * PLACES, PLACES / 2);
        fx_pass(fx, KTH_COMPLETED_MS_MIN / 2);
        (void)fx_tick(fx);
        work(fx, 1 + minute * PLACES + PLACES / 2, PLACES / 2);
        fx_pass(fx, KTH_COMPLETED_MS_MIN / 2);
        (void)fx_tick(fx);
    }
    assert_true(fx_stats(fx).tombstones > 8 * PLACES); /* within one dedup window */
    fx_check(fx);
    fixture_free(fx);
}

TEST(ids_count_in_the_size_of_the_state_and_make_room_when_their_time_is_over)
{
    struct fsm_options options;
    fsm_options_init(&options);
    options.state_bytes_max = 20000;
    struct fixture *fx = fixture_at_level_2(&options);
    uint64_t n = 1;
    (void)fx_open(fx, 9);
    while (fx_enqueue(fx, n) == KTH_OK) {
        assert_int_equal(fx_complete(fx, n, fx_claim_one(fx, 9, n)), KTH_OK);
        remove_all(fx);
        n++;
        assert_true(n < 1000);
    }
    assert_int_equal(fx_item(fx, 0).status, KTH_ERR_MEMORY);
    assert_int_equal(fx_stats(fx).tombstones, n - 1);
    assert_true(fsm_state_bytes(fx->fsm) >= (n - 1) * TOMBSTONE_COST);
    assert_true(fsm_state_bytes(fx->fsm) <= options.state_bytes_max);
    fx_pass(fx, KTH_DEDUP_WINDOW_MS);
    assert_int_equal(fx_tick(fx), n - 1);
    assert_int_equal(fx_enqueue(fx, n), KTH_OK);
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK);
    fixture_free(fx);
}

/* Of ids that were removed in the same millisecond the same ones are forgotten first on each replica. */
TEST_WITH(they_are_restored_in_the_order_of_their_removal, setup, fixture_teardown)
{
    struct fixture *fx = *state;
    struct fsm_options options;
    struct buffer bytes;
    const char *why = "";
    fsm_options_init(&options);
    work(fx, 1, 700); /* more than one record of the snapshot has */
    remove_all(fx);
    buffer_init(&bytes, 4u << 20);
    fx_snapshot(fx->fsm, &bytes);
    struct fsm *copy = fx_restore(&options, buffer_slice(&bytes));
    buffer_release(&bytes);
    assert_true(fsm_check(copy, &why));
    assert_int_equal(fsm_digest(copy), fsm_digest(fx->fsm));
    assert_int_equal(fsm_state_bytes(copy), fsm_state_bytes(fx->fsm));
    fx->fsm->options.tick_work_max = copy->options.tick_work_max = 100;
    fx_pass(fx, KTH_DEDUP_WINDOW_MS);
    for (uint32_t left = 600; left > 0; left -= 100) {
        (void)fx_tick(fx);
        (void)fsm_apply(copy, fx->index, buffer_slice(&fx->entry), NULL);
        assert_int_equal(fsm_digest(copy), fsm_digest(fx->fsm));
    }
    fsm_free(copy);
}

TEST(a_tombstone_keeps_the_name_of_its_deleted_queue)
{
    struct fsm_options options;
    struct slice queue;
    const struct kth_id removed = fx_id(1);
    fsm_options_init(&options);
    options.events_max = 4;
    struct fixture *fx = fixture_new(&options);
    command_encode_level(fx_next(fx), &(struct command_level){FEATURE_TOMBSTONE_QUEUES});
    assert_int_equal(fx_apply(fx), KTH_OK);
    work(fx, 1, 1);
    remove_all(fx);
    command_encode_queue_name(fx_next(fx), COMMAND_QUEUE_DELETE,
                              &(struct command_queue_name){slice_text("default")});
    assert_int_equal(fx_apply(fx), KTH_OK);
    /* New queues overwrite the events of the deleted queue, and would then reuse its number. */
    for (uint64_t n = 0; n < 8; n++) {
        struct job_spec spec = fx_spec(100 + n);
        spec.queue = slice_of(&"abcdefgh"[n], 1);
        assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    }
    fx_reload(fx);
    assert_true(fsm_removed_job_queue(fx->fsm, &removed, &queue));
    assert_true(slice_equal(queue, slice_text("default")));

    fx_pass(fx, KTH_DEDUP_WINDOW_MS);
    (void)fx_tick(fx);
    assert_false(fsm_removed_job_queue(fx->fsm, &removed, &queue));
    assert_int_equal(fx->fsm->queues.expired_count, 0);
    fixture_free(fx);
}

static struct tombstone *tombstone_of(struct fixture *fx, uint64_t n)
{
    struct kth_id id = fx_id(n);
    union { /* nobody else may change one */
        const struct tombstone *found;
        struct tombstone *to_change;
    } at = {.found = tombstone_table_find(&fx->fsm->tombstones, &id)};
    assert_non_null(at.found);
    return at.to_change;
}

/* Sets a field of the tombstone @n to what cannot be: neither the check nor a restore may take it. The digest is
 * that of the lie, so that it alone does not tell. */
#define LIE(n, field, value, text)                            \
    do {                                                      \
        struct tombstone *lie = tombstone_of(fx, n);          \
        struct tombstone truth = *lie;                        \
        const char *why = "nothing";                          \
        lie->field = value;                                   \
        fx->fsm->hash_sum += tombstone_hash(lie);             \
        fx->fsm->hash_sum -= tombstone_hash(&truth);          \
        assert_false(fsm_check(fx->fsm, &why));               \
        assert_string_equal(why, text);                       \
        assert_int_equal(fx_judge(fx->fsm), KTH_ERR_CORRUPT); \
        fx->fsm->hash_sum -= tombstone_hash(lie);             \
        fx->fsm->hash_sum += tombstone_hash(&truth);          \
        *lie = truth;                                         \
        fx_check(fx);                                         \
        assert_int_equal(fx_judge(fx->fsm), KTH_OK);          \
    } while (0)

TEST_WITH(what_cannot_be_is_found_and_not_restored, setup, fixture_teardown)
{
    struct fixture *fx = *state;
    const uint64_t now = fx->lease_ms;
    work(fx, 1, 3);
    remove_all(fx);
    assert_int_equal(fx_enqueue(fx, 4), KTH_OK);
    LIE(1, id, fx_id(4), "an id belongs to both a job and a tombstone");
    LIE(1, id, fx_id(2), "a removed job is not found by its id");
    LIE(1, id, (struct kth_id){{0}}, "a removed job has no id");
    LIE(1, state, KTH_JOB_AVAILABLE, "a removed job had not finished");
    LIE(1, state, 8, "a removed job had not finished");
    LIE(1, zero, 1, "a tombstone has nonzero padding");
    LIE(1, queue_ref, 1, "a tombstone has an invalid queue number"); /* Requires level 4. */
    LIE(1, end, JOB_END_LAST + 1, "a tombstone has an invalid lease end reason");
    LIE(1, end, JOB_END_NONE, "a tombstone has an invalid lease end reason");
    LIE(1, token, 4, "a tombstone has a future lease token or removal time");
    LIE(1, removed_ms, now + 1, "a tombstone has a future lease token or removal time");
    LIE(1, removed_ms, KTH_TIME_MS_MAX + 1, "a job was removed after the year 9999");
    LIE(2, removed_ms, now - 1, "removed jobs are out of order");
    fx->fsm->core.level = 1;
    assert_int_equal(fx_judge(fx->fsm), KTH_ERR_CORRUPT);
}
