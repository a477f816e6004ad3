/* test_determinism.c - Tests that the same entries produce the same state, and that invalid
 * bytes only produce error results. */
#include <stdlib.h>

#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"
#include "tests/unit/raft_fsm/random_entry.h"

#define SEEDS   20u
#define BATCHES 400u

static enum kth_status apply(struct fsm *fsm, uint64_t index, struct random_entry *entry,
                             struct buffer *results)
{
    buffer_clear(results);
    return fsm_apply(fsm, index, buffer_slice(&entry->bytes), results);
}

static void check(const struct fsm *fsm, uint64_t seed, uint64_t index)
{
    const char *why = NULL;
    if (fsm_check(fsm, &why)) return;
    fail_msg("seed %llu, entry %llu: %s", (unsigned long long)seed, (unsigned long long)index, why);
}

TEST_ALONE(random_commands_keep_every_invariant_and_two_machines_agree)
{
    struct fsm_options options;
    random_entry_options(&options);
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct fsm *a = fsm_new(&options);
        struct fsm *b = fsm_new(&options);
        struct buffer results[2];
        struct random_entry entry;
        random_entry_init(&entry, seed);
        buffer_init(&results[0], 16u << 20);
        buffer_init(&results[1], 16u << 20);
        for (uint64_t index = 1; index <= BATCHES; index++) {
            random_entry_make(&entry, 12);
            assert_int_equal(apply(a, index, &entry, &results[0]), KTH_OK);
            assert_int_equal(apply(b, index, &entry, &results[1]), KTH_OK);
            assert_true(slice_equal(buffer_slice(&results[0]), buffer_slice(&results[1])));
            assert_int_equal(fsm_digest(a), fsm_digest(b));
            check(a, seed, index);
            random_entry_learn(&entry, buffer_slice(&results[0]));
        }
        random_entry_release(&entry);
        buffer_release(&results[0]);
        buffer_release(&results[1]);
        fsm_free(a);
        fsm_free(b);
    }
}

TEST_ALONE(results_that_nobody_asks_for_make_no_difference)
{
    struct fsm *a = fsm_new(NULL);
    struct fsm *b = fsm_new(NULL);
    struct buffer results;
    struct random_entry entry;
    random_entry_init(&entry, 77);
    buffer_init(&results, 16u << 20);
    for (uint64_t index = 1; index <= BATCHES; index++) {
        random_entry_make(&entry, 12);
        assert_int_equal(apply(a, index, &entry, &results), KTH_OK);
        assert_int_equal(fsm_apply(b, index, buffer_slice(&entry.bytes), NULL), KTH_OK);
        assert_int_equal(fsm_digest(a), fsm_digest(b));
        random_entry_learn(&entry, buffer_slice(&results));
    }
    random_entry_release(&entry);
    buffer_release(&results);
    fsm_free(a);
    fsm_free(b);
}

TEST(any_changed_byte_of_an_entry_is_answered_or_refused_as_a_whole)
{
    struct fixture *fx = *state;
    struct random_entry entry;
    struct buffer results;
    uint32_t refused = 0;
    random_entry_init(&entry, 5);
    buffer_init(&results, 16u << 20);
    for (uint64_t index = 1; index <= 4000; index++) {
        random_entry_make(&entry, 4);
        for (uint64_t i = prng_below(&entry.prng, 4); i > 0; i--) {
            entry.bytes.data[prng_below(&entry.prng, entry.bytes.size)] =
                (uint8_t)prng_below(&entry.prng, 256);
        }
        size_t cut =
            prng_below(&entry.prng, 10) == 0 ? prng_below(&entry.prng, entry.bytes.size) : 0;
        entry.bytes.size -= cut;
        uint64_t before = fsm_wall_ms(fx->fsm);
        enum kth_status status = apply(fx->fsm, index, &entry, &results);
        assert_int_equal(fsm_applied_index(fx->fsm), index);
        if (status != KTH_OK) {
            assert_true(status == KTH_ERR_FORMAT || status == KTH_ERR_VERSION);
            assert_int_equal(results.size, 0);
            assert_int_equal(fsm_wall_ms(fx->fsm), before);
            refused++;
        }
        if (index % 16 == 0) check(fx->fsm, 5, index);
        random_entry_learn(&entry, buffer_slice(&results));
    }
    assert_true(refused > 100);
    random_entry_release(&entry);
    buffer_release(&results);
}

TEST(pure_noise_is_never_applied)
{
    struct fixture *fx = *state;
    struct random_entry noise;
    uint8_t bytes[512];
    random_entry_init(&noise, 9);
    uint64_t digest = fsm_digest(fx->fsm);
    for (uint64_t index = 1; index <= 2000; index++) {
        size_t size = prng_below(&noise.prng, sizeof(bytes));
        for (size_t i = 0; i < size; i++) {
            bytes[i] = (uint8_t)prng_below(&noise.prng, 256);
        }
        assert_int_not_equal(fsm_apply(fx->fsm, index, slice_of(bytes, size), NULL), KTH_OK);
        struct buffer answer;
        buffer_init(&answer, 1u << 20);
        fsm_query(fx->fsm, slice_of(bytes, size), NULL, &answer); /* must answer, whatever it is */
        struct result_header header;
        assert_int_equal(result_decode(buffer_slice(&answer), &header), KTH_OK);
        assert_int_not_equal(header.status, KTH_OK);
        buffer_release(&answer);
    }
    assert_int_not_equal(fsm_digest(fx->fsm), digest); /* the index is part of it */
    random_entry_release(&noise);
}

TEST(an_entry_that_is_cut_changes_nothing_but_the_index)
{
    struct fixture *fx = *state;
    struct job_spec spec = fx_spec(1);
    command_encode_enqueue(fx_next(fx), &spec, 1);
    spec.id = fx_id(2);
    command_encode_enqueue(fx_next(fx), &spec, 1);
    struct entry_header header = {.count = 2, .wall_ms = START_MS + 9, .lease_ms = 99};
    entry_encode_header(fx->entry.data, &header);
    struct slice cut = slice_of(fx->entry.data, fx->entry.size - 1);
    assert_int_equal(fsm_apply(fx->fsm, 5, cut, NULL), KTH_ERR_FORMAT);
    assert_int_equal(fsm_applied_index(fx->fsm), 5);
    assert_int_equal(fsm_wall_ms(fx->fsm), 0);
    assert_int_equal(fsm_lease_ms(fx->fsm), 0);
    assert_int_equal(fx_state(fx, 1), 0);
    assert_int_equal(fx_stats(fx).queues, 0);
}

TEST(bytes_behind_the_last_command_refuse_the_entry)
{
    struct fixture *fx = *state;
    struct job_spec spec = fx_spec(1);
    command_encode_enqueue(fx_next(fx), &spec, 1);
    struct entry_header header = {.count = 1, .wall_ms = START_MS};
    entry_encode_header(fx->entry.data, &header);
    buffer_put_u8(&fx->entry, 0);
    assert_int_equal(fsm_apply(fx->fsm, 1, buffer_slice(&fx->entry), NULL), KTH_ERR_FORMAT);
    assert_int_equal(fx_state(fx, 1), 0);
}

TEST(one_bad_command_leaves_the_others_of_its_entry_alone)
{
    struct fixture *fx = *state;
    struct job_spec spec = fx_spec(1);
    struct command_cancel bad = {.id = fx_id(1), .flags = 0x80};
    command_encode_enqueue(fx_next(fx), &spec, 1);
    command_encode_cancel(fx_next(fx), &bad);
    command_encode_query_plain(fx_next(fx), QUERY_STATS);
    spec.id = fx_id(2);
    command_encode_enqueue(fx_next(fx), &spec, 1);
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(fx_result(fx, 1).status, KTH_ERR_INVALID);
    assert_true(fx_result(fx, 1).text.size > 0);
    assert_int_equal(fx_result(fx, 2).status, KTH_ERR_INVALID);
    assert_int_equal(fx_result(fx, 2).type, QUERY_STATS);
    assert_int_equal(fx_result(fx, 3).status, KTH_OK);
    assert_int_equal(fx_state(fx, 1), KTH_JOB_AVAILABLE);
    assert_int_equal(fx_state(fx, 2), KTH_JOB_AVAILABLE);
}

TEST(an_empty_entry_moves_the_clocks_only)
{
    struct fixture *fx = *state;
    fx->wall_ms = START_MS + 5;
    fx->lease_ms = 77;
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(fx->results.size, 0);
    assert_int_equal(fsm_wall_ms(fx->fsm), START_MS + 5);
    assert_int_equal(fsm_lease_ms(fx->fsm), 77);
}

TEST(clocks_never_go_back_and_end_at_the_horizon)
{
    struct fixture *fx = *state;
    assert_int_equal(fx_apply(fx), KTH_OK);
    fx->wall_ms = START_MS - 1000;
    fx->lease_ms = 1;
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(fsm_wall_ms(fx->fsm), START_MS);
    assert_int_equal(fsm_lease_ms(fx->fsm), 1000);
    fx->wall_ms = fx->lease_ms = KTH_TIME_MS_MAX;
    assert_int_equal(fx_apply(fx), KTH_OK);
    put_u64(fx->entry.data + 8, KTH_TIME_MS_MAX + 1);
    assert_int_equal(fsm_apply(fx->fsm, ++fx->index, buffer_slice(&fx->entry), NULL),
                     KTH_ERR_FORMAT);
    assert_int_equal(fsm_wall_ms(fx->fsm), KTH_TIME_MS_MAX);
    assert_int_equal(fsm_lease_ms(fx->fsm), KTH_TIME_MS_MAX);
    /* Even there each command works and no sum of times wraps. */
    (void)fx_open(fx, 9);
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK);
    uint64_t token = fx_claim_one(fx, 9, 1);
    assert_int_equal(fx_retry_in(fx, 1, token, KTH_DELAY_MS_MAX), KTH_OK);
    assert_int_equal(fx_job(fx, 1)->available_at_ms, KTH_TIME_MS_MAX + KTH_DELAY_MS_MAX);
    assert_int_equal(fx_tick(fx), 0);
}

TEST(an_index_that_was_applied_is_a_bug_of_the_caller)
{
    struct fixture *fx = *state;
    assert_int_equal(fx_apply(fx), KTH_OK);
    expect_assert_failure((void)fsm_apply(fx->fsm, fx->index, buffer_slice(&fx->entry), NULL));
}

TEST(the_digest_changes_with_each_field_that_can_change)
{
    struct fixture *fx = *state;
    (void)fx_open(fx, 9);
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK);
    uint64_t token = fx_claim_one(fx, 9, 1);
    uint64_t before = fsm_digest(fx->fsm);
    assert_int_equal(fx_extend(fx, 1, token, 5000), KTH_OK);
    uint64_t extended = fsm_digest(fx->fsm);
    assert_int_equal(fx_cancel(fx, 1, CANCEL_REQUEST), KTH_OK);
    uint64_t requested = fsm_digest(fx->fsm);
    assert_true(before != extended && extended != requested && before != requested);
}

EACH_TEST_WITH(fixture_setup, fixture_teardown)
