/* test_query_tables.c - Tests listing queues and sessions, and exact statistics. */
#include <stdio.h>

#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

TEST(queues_are_listed_by_name_with_their_counts)
{
    struct fixture *fx = *state;
    struct fx_cursor cursor = {.size = 0};
    struct slice body_bytes;
    struct reader body;
    struct queue_row row;
    char name[16];
    for (uint64_t n = 0; n < 1500; n++) { /* enough to split blocks, not in order */
        struct job_spec spec = fx_spec(n + 1);
        int size = snprintf(name, sizeof(name), "q%04u", (unsigned)(n * 7 % 1500));
        spec.queue = slice_of(name, (size_t)size);
        command_encode_enqueue(fx_next(fx), &spec, 1);
        assert_int_equal(fx_apply(fx), KTH_OK);
        fx->unchecked = n < 1490;
    }
    uint32_t seen = 0;
    do {
        struct query_page wanted = {.limit = 400, .cursor = slice_of(cursor.bytes, cursor.size)};
        command_encode_query_page(fx_query(fx), QUERY_QUEUES, &wanted);
        assert_int_equal(fx_ask(fx, &body_bytes), KTH_OK);
        reader_init(&body, body_bytes);
        uint32_t count = read_u16(&body);
        assert_true(count <= 400);
        for (uint32_t i = 0; i < count; i++, seen++) {
            int size = snprintf(name, sizeof(name), "q%04u", (unsigned)seen);
            assert_true(queue_row_next(&body, &row));
            assert_true(slice_equal(row.name, slice_of(name, (size_t)size)));
            assert_int_equal(row.counts[KTH_JOB_AVAILABLE], 1);
            assert_int_equal(row.oldest_available_ms, START_MS);
        }
        fx_keep_cursor(&body, &cursor);
    } while (cursor.size > 0);
    assert_int_equal(seen, 1500);
}

TEST(the_oldest_job_of_any_priority_is_what_a_queue_has_waited_for)
{
    struct fixture *fx = *state;
    struct slice bytes;
    struct reader body;
    struct queue_row row;
    struct query_page wanted = {.limit = 10};
    struct job_spec spec = fx_spec(1);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    fx_pass(fx, 1000);
    spec = fx_spec(2);
    spec.priority = 10;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    command_encode_query_page(fx_query(fx), QUERY_QUEUES, &wanted);
    assert_int_equal(fx_ask(fx, &bytes), KTH_OK);
    reader_init(&body, bytes);
    assert_int_equal(read_u16(&body), 1);
    assert_true(queue_row_next(&body, &row));
    assert_int_equal(row.oldest_available_ms, START_MS);
    assert_int_equal(fx_cancel(fx, 1, 0), KTH_OK);
    assert_int_equal(fx_cancel(fx, 2, 0), KTH_OK);
    command_encode_query_page(fx_query(fx), QUERY_QUEUES, &wanted);
    assert_int_equal(fx_ask(fx, &bytes), KTH_OK);
    reader_init(&body, bytes);
    assert_int_equal(read_u16(&body), 1);
    assert_true(queue_row_next(&body, &row));
    assert_int_equal(row.oldest_available_ms, 0);
    assert_int_equal(row.counts[KTH_JOB_CANCELLED], 2);
}

TEST(sessions_are_listed_by_number_also_when_the_cursors_one_has_ended)
{
    struct fixture *fx = *state;
    struct fx_cursor cursor = {.size = 0};
    uint64_t expected = 1;
    uint32_t seen = 0;
    for (uint64_t n = 1; n <= 10; n++) {
        assert_int_equal(fx_open(fx, n), n);
    }
    do {
        struct slice bytes;
        struct reader body;
        struct session_row row;
        struct query_page wanted = {.limit = 3, .cursor = slice_of(cursor.bytes, cursor.size)};
        command_encode_query_page(fx_query(fx), QUERY_WORKERS, &wanted);
        assert_int_equal(fx_ask(fx, &bytes), KTH_OK);
        reader_init(&body, bytes);
        uint32_t count = read_u16(&body);
        for (uint32_t i = 0; i < count; i++, seen++) {
            assert_true(session_row_next(&body, &row));
            assert_int_equal(row.number, expected++);
            assert_true(slice_equal(row.name, slice_text("worker")));
            assert_true(slice_equal(row.host, slice_text("host")));
            assert_int_equal(row.pid, 7);
            assert_int_equal(row.leases, 0);
            assert_int_equal(row.opened_at_ms, START_MS);
        }
        fx_keep_cursor(&body, &cursor);
        if (seen == 3) assert_int_equal(fx_end(fx, 3), KTH_OK);
    } while (cursor.size > 0);
    assert_int_equal(seen, 10);
}

/* The numbers of the sessions after the cursor {number, hint}. */
static uint32_t sessions_after(struct fixture *fx, uint64_t number, uint32_t hint, uint64_t *first)
{
    uint8_t cursor[12];
    struct slice bytes;
    struct reader body;
    struct session_row row;
    put_u64(cursor, number);
    put_u32(cursor + 8, hint);
    struct query_page wanted = {.limit = 100, .cursor = slice_of(cursor, sizeof(cursor))};
    command_encode_query_page(fx_query(fx), QUERY_WORKERS, &wanted);
    assert_int_equal(fx_ask(fx, &bytes), KTH_OK);
    reader_init(&body, bytes);
    uint32_t count = read_u16(&body);
    *first = 0;
    if (count > 0) {
        assert_true(session_row_next(&body, &row));
        *first = row.number;
    }
    return count;
}

TEST(a_sessions_cursor_is_good_wherever_its_hint_points)
{
    struct fixture *fx = *state;
    uint64_t first = 0;
    for (uint64_t n = 1; n <= 6; n++) {
        assert_int_equal(fx_open(fx, n), n);
    }
    assert_int_equal(fx_end(fx, 2), KTH_OK);
    assert_int_equal(fx_open(fx, 7), 7);     /* This reuses the slot of session 2. */
    assert_int_equal(fx_end(fx, 4), KTH_OK); /* whose place is empty */
    for (uint32_t hint = 0; hint < 10; hint++) {
        assert_int_equal(sessions_after(fx, 2, hint, &first), 4);
        assert_int_equal(first, 3);
        assert_int_equal(sessions_after(fx, 3, hint, &first), 3);
        assert_int_equal(first, 5);
        assert_int_equal(sessions_after(fx, 0, hint, &first), 5);
        assert_int_equal(first, 1);
        assert_int_equal(sessions_after(fx, 7, hint, &first), 0);
    }
}

TEST(statistics_are_exact)
{
    struct fixture *fx = *state;
    for (uint64_t n = 1; n <= 3; n++) {
        assert_int_equal(fx_enqueue(fx, n), KTH_OK);
    }
    (void)fx_open(fx, 9);
    uint64_t token = fx_claim_one(fx, 9, 1);
    assert_int_equal(fx_complete(fx, 1, token), KTH_OK);
    (void)fx_claim_one(fx, 9, 2);
    struct stats_result stats = fx_stats(fx);
    assert_int_equal(stats.counts[KTH_JOB_COMPLETED], 1);
    assert_int_equal(stats.counts[KTH_JOB_EXECUTING], 1);
    assert_int_equal(stats.counts[KTH_JOB_AVAILABLE], 1);
    assert_int_equal(stats.queues, 1);
    assert_int_equal(stats.sessions, 1);
    assert_int_equal(stats.enqueued, 3);
    assert_int_equal(stats.applied_index, fx->index);
    assert_int_equal(stats.wall_ms, START_MS);
    assert_int_equal(stats.lease_ms, 1000);
    assert_int_equal(stats.digest, fsm_digest(fx->fsm));
    assert_int_equal(stats.state_bytes, fsm_state_bytes(fx->fsm));
}

TEST(a_question_changes_nothing)
{
    struct fixture *fx = *state;
    for (uint64_t n = 1; n <= 3; n++) {
        assert_int_equal(fx_enqueue(fx, n), KTH_OK);
    }
    uint64_t digest = fsm_digest(fx->fsm);
    (void)fx_stats(fx);
    (void)fx_job(fx, 1);
    assert_int_equal(fsm_digest(fx->fsm), digest);
    struct slice body;
    command_encode_query_plain(fx_query(fx), QUERY_CLUSTER); /* for the node, not for us */
    assert_int_equal(fx_ask(fx, &body), KTH_ERR_INVALID);
    command_encode_tick(fx_query(fx)); /* a command is no question */
    assert_int_equal(fx_ask(fx, &body), KTH_ERR_INVALID);
}

EACH_TEST_WITH(fixture_setup, fixture_teardown)
