/* test_dead.c - Tests that dead-letter actions and purges do bounded work per command and visit
 * each job once, whatever happens between commands (cases C51 and C57). */
#include <stdlib.h>

#include "fixture.h"
#include "tests/support/test.h"

#define JOBS    12000u
#define BATCH   500u
#define EACH    1000u
#define SESSION (1u << 20)

static uint64_t claim_no;

/* Jobs @from to @from + @count - 1 end discarded; those with an even number are refused. */
static void discard_jobs(struct fixture *fx, uint64_t from, uint32_t count)
{
    static struct claimed claimed;
    for (uint32_t i = 0; i < count; i += BATCH) {
        static struct job_spec specs[BATCH];
        for (uint32_t j = 0; j < BATCH; j++) {
            specs[j] = fx_spec(from + i + j);
        }
        command_encode_enqueue(fx_next(fx), specs, BATCH);
        assert_int_equal(fx_apply(fx), KTH_OK);
    }
    for (uint32_t done = 0; done < count; done += claimed.count) {
        assert_int_equal(fx_claim(fx, SESSION, ++claim_no, CLAIMED_MAX, &claimed), KTH_OK);
        assert_true(claimed.count > 0);
        for (uint32_t i = 0; i < claimed.count; i++) {
            bool even = claimed.job[i].id.bytes[0] % 2 == 0;
            struct command_fail fail = {
                .id = claimed.job[i].id,
                .token = claimed.job[i].token,
                .flags = FAIL_PERMANENT,
                .reason = slice_text(even ? "refused" : "reset"),
            };
            command_encode_fail(fx_next(fx), &fail);
        }
        assert_int_equal(fx_apply(fx), KTH_OK);
    }
}

static uint64_t count_matching(uint64_t from, uint32_t count)
{
    uint64_t found = 0;
    for (uint64_t n = from; n < from + count; n++) {
        found += fx_id(n).bytes[0] % 2 == 0;
    }
    return found;
}

static struct dead_result run(struct fixture *fx, struct command_dead *dead)
{
    static uint8_t cursor[256];
    struct dead_result result;
    command_encode_dead(fx_next(fx), dead);
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(dead_result_decode(fx->result.body, &result), KTH_OK);
    assert_true(result.cursor.size <= sizeof(cursor));
    if (result.cursor.size > 0) memcpy(cursor, result.cursor.data, result.cursor.size);
    dead->order_max = result.order_max;
    dead->cursor = slice_of(cursor, result.cursor.size);
    return result;
}

TEST(a_run_does_each_matching_job_once_with_bounded_commands)
{
    struct fixture *fx = *state;
    fx->unchecked = true;
    (void)fx_open(fx, SESSION);
    discard_jobs(fx, 1, JOBS);
    struct command_dead dead = {
        .action = DEAD_RETRY,
        .limit = EACH,
        .filter.error = slice_text("refused"),
    };
    uint64_t done = 0;
    uint32_t commands = 0;
    do {
        struct dead_result result = run(fx, &dead);
        assert_true(result.done <= EACH);
        done += result.done;
        assert_true(++commands < 100);
        /* Jobs that were retried are discarded again: they are not done a second time. */
        if (commands == 2) discard_jobs(fx, 100001, BATCH);
        /* The last job that was passed is gone: the run goes on where it was all the same. */
        if (commands == 3) {
            struct command_delete gone;
            memcpy(gone.id.bytes, dead.cursor.data + 9, KTH_ID_BYTES);
            command_encode_delete(fx_next(fx), &gone);
            assert_int_equal(fx_apply(fx), KTH_OK);
        }
    } while (dead.cursor.size > 0);
    assert_true(done == count_matching(1, JOBS));
    fx_check(fx);
    struct stats_result stats = fx_stats(fx);
    assert_true(stats.counts[KTH_JOB_AVAILABLE] + stats.counts[KTH_JOB_DISCARDED] +
                    stats.tombstones ==
                JOBS + BATCH);
}

TEST(c51_a_purge_of_many_is_done_in_bounded_commands_and_leaves_later_jobs)
{
    struct fixture *fx = *state;
    fx->unchecked = true;
    (void)fx_open(fx, SESSION);
    discard_jobs(fx, 1, JOBS);
    struct command_queue_purge purge = {
        .queue = slice_text("default"),
        .state = KTH_JOB_DISCARDED,
        .limit = KTH_PURGE_MAX,
    };
    struct purge_result result;
    uint32_t removed = 0;
    uint32_t commands = 0;
    do {
        command_encode_queue_purge(fx_next(fx), &purge);
        assert_int_equal(fx_apply(fx), KTH_OK);
        assert_int_equal(purge_result_decode(fx->result.body, &result), KTH_OK);
        purge.order_max = result.order_max;
        removed += result.removed;
        if (++commands == 1) discard_jobs(fx, 200001, BATCH);
        assert_true(commands < 100);
    } while (result.more != 0);
    assert_int_equal(removed, JOBS);
    assert_int_equal(commands, JOBS / KTH_PURGE_MAX);
    assert_int_equal(result.left, BATCH);
    fx_check(fx);
    assert_true(fx_stats(fx).tombstones == JOBS);
}

TEST(a_page_of_dead_jobs_ends_early_but_has_a_cursor)
{
    struct fixture *fx = *state;
    fx->unchecked = true;
    (void)fx_open(fx, SESSION);
    discard_jobs(fx, 1, 2 * JOBS);
    struct query_dead query = {.limit = 10, .filter.error = slice_text("nowhere")};
    struct fx_cursor cursor = {.size = 0};
    struct slice body;
    uint32_t pages = 0;
    do {
        struct reader reader;
        query.cursor = slice_of(cursor.bytes, cursor.size);
        command_encode_query_dead(fx_query(fx), &query);
        assert_int_equal(fx_ask(fx, &body), KTH_OK);
        reader_init(&reader, body);
        assert_int_equal(read_u16(&reader), 0);
        fx_keep_cursor(&reader, &cursor);
        pages++;
    } while (cursor.size > 0 && pages < 10);
    assert_int_equal(pages, 2);
    query.cursor = slice_text("no cursor");
    command_encode_query_dead(fx_query(fx), &query);
    assert_int_equal(fx_ask(fx, &body), KTH_ERR_INVALID);
}

EACH_TEST_WITH(fixture_setup, fixture_teardown)
