/* test_query_jobs.c - Tests that job pagination is ordered and stays correct while jobs change. */
#include <stdlib.h>

#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

#define ROWS_MAX 64u

struct rows {
    uint32_t count;
    uint64_t job[ROWS_MAX]; /* the numbers behind the ids */
    struct fx_cursor cursor;
};

/* The next page after the one in @rows; clear it to begin. */
static enum kth_status page(struct fixture *fx, const char *queue, uint8_t wanted, uint32_t limit,
                            struct rows *rows)
{
    struct query_jobs jobs = {
        .queue = slice_text(queue),
        .state = wanted,
        .limit = limit,
        .cursor = slice_of(rows->cursor.bytes, rows->cursor.size),
    };
    struct slice bytes;
    struct reader body;
    command_encode_query_jobs(fx_query(fx), &jobs);
    rows->count = 0;
    enum kth_status status = fx_ask(fx, &bytes);
    if (status != KTH_OK) return status;
    reader_init(&body, bytes);
    rows->count = read_u16(&body);
    assert_true(rows->count <= ROWS_MAX);
    for (uint32_t i = 0; i < rows->count; i++) {
        struct kth_job job;
        struct slice record = read_slice32(&body);
        assert_int_equal(kth_job_decode(record.data, record.size, &job), KTH_OK);
        assert_int_equal(job.state, wanted);
        assert_int_equal(job.args.size, 0);
        rows->job[i] = get_u64(job.id.bytes);
    }
    fx_keep_cursor(&body, &rows->cursor);
    return KTH_OK;
}

static void assert_rows(const struct rows *rows, const uint64_t *expected, uint32_t count)
{
    assert_int_equal(rows->count, count);
    for (uint32_t i = 0; i < count; i++) {
        assert_int_equal(rows->job[i], expected[i]);
    }
}

static void enqueue_many(struct fixture *fx, uint64_t count)
{
    for (uint64_t n = 1; n <= count; n++) {
        assert_int_equal(fx_enqueue(fx, n), KTH_OK);
    }
}

TEST(pages_of_available_jobs_are_in_claim_order)
{
    struct fixture *fx = *state;
    struct rows rows = {.count = 0};
    static const uint16_t priorities[] = {0, 5, 0, 9, 5};
    static const uint64_t first[] = {4, 2};
    static const uint64_t second[] = {5, 1};
    static const uint64_t third[] = {3};
    for (uint64_t n = 1; n <= 5; n++) {
        struct job_spec spec = fx_spec(n);
        spec.priority = priorities[n - 1];
        assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    }
    assert_int_equal(page(fx, "default", KTH_JOB_AVAILABLE, 2, &rows), KTH_OK);
    assert_rows(&rows, first, 2);
    assert_int_equal(page(fx, "default", KTH_JOB_AVAILABLE, 2, &rows), KTH_OK);
    assert_rows(&rows, second, 2);
    assert_int_not_equal(rows.cursor.size, 0);
    assert_int_equal(page(fx, "default", KTH_JOB_AVAILABLE, 2, &rows), KTH_OK);
    assert_rows(&rows, third, 1);
    assert_int_equal(rows.cursor.size, 0);
}

TEST(a_page_that_ends_with_the_list_has_no_cursor)
{
    struct fixture *fx = *state;
    struct rows rows = {.count = 0};
    enqueue_many(fx, 4);
    assert_int_equal(page(fx, "default", KTH_JOB_AVAILABLE, 4, &rows), KTH_OK);
    assert_int_equal(rows.count, 4);
    assert_int_equal(rows.cursor.size, 0);
    assert_int_equal(page(fx, "default", KTH_JOB_COMPLETED, 4, &rows), KTH_OK);
    assert_int_equal(rows.count, 0);
    assert_int_equal(rows.cursor.size, 0);
}

TEST(retryable_jobs_that_are_due_come_before_those_that_wait)
{
    struct fixture *fx = *state;
    struct rows rows = {.count = 0};
    struct claimed claimed;
    static const uint64_t expected[] = {4, 2, 1, 3};
    for (uint64_t n = 1; n <= 4; n++) {
        struct job_spec spec = fx_spec(n);
        spec.priority = n == 4 ? 3 : 0;
        assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    }
    (void)fx_open(fx, 9);
    assert_int_equal(fx_claim(fx, 9, 1, 4, &claimed), KTH_OK);
    assert_int_equal(claimed.count, 4); /* tokens: job 4 has 1, then 1, 2, 3 */
    assert_int_equal(fx_fail(fx, 1, 2, "x"), KTH_OK);
    assert_int_equal(fx_retry_in(fx, 2, 3, 0), KTH_OK);
    assert_int_equal(fx_fail(fx, 3, 4, "x"), KTH_OK);
    assert_int_equal(fx_retry_in(fx, 4, 1, 0), KTH_OK);
    assert_int_equal(page(fx, "default", KTH_JOB_RETRYABLE, 10, &rows), KTH_OK);
    assert_rows(&rows, expected, 4);
    assert_int_equal(page(fx, "default", KTH_JOB_AVAILABLE, 10, &rows), KTH_OK);
    assert_int_equal(rows.count, 0);
    uint64_t seen[4];
    for (uint32_t i = 0; i < 4; i++) { /* the same one by one */
        assert_int_equal(page(fx, "default", KTH_JOB_RETRYABLE, 1, &rows), KTH_OK);
        assert_int_equal(rows.count, 1);
        seen[i] = rows.job[0];
    }
    assert_memory_equal(seen, expected, sizeof(expected));
    assert_int_equal(rows.cursor.size, 0);
}

TEST(a_cursor_goes_on_when_its_job_is_still_there)
{
    struct fixture *fx = *state;
    struct rows rows = {.count = 0};
    static const uint64_t expected[] = {4, 5, 6};
    enqueue_many(fx, 5);
    assert_int_equal(page(fx, "default", KTH_JOB_AVAILABLE, 3, &rows), KTH_OK);
    assert_int_equal(fx_cancel(fx, 1, 0), KTH_OK);
    assert_int_equal(fx_enqueue(fx, 6), KTH_OK);
    assert_int_equal(page(fx, "default", KTH_JOB_AVAILABLE, 10, &rows), KTH_OK);
    assert_rows(&rows, expected, 3);
}

TEST(a_cursor_goes_on_when_its_job_has_gone_or_moved_to_the_back)
{
    struct fixture *fx = *state;
    struct rows rows = {.count = 0};
    struct rows saved;
    static const uint64_t gone[] = {4, 5};
    static const uint64_t moved[] = {5, 3};
    enqueue_many(fx, 5);
    assert_int_equal(page(fx, "default", KTH_JOB_AVAILABLE, 3, &rows), KTH_OK);
    saved = rows;
    assert_int_equal(fx_cancel(fx, 2, 0), KTH_OK);
    (void)fx_open(fx, 9);
    (void)fx_claim_one(fx, 9, 1);
    uint64_t token = fx_claim_one(fx, 9, 3); /* the job that the cursor names */
    assert_int_equal(page(fx, "default", KTH_JOB_AVAILABLE, 3, &rows), KTH_OK);
    assert_rows(&rows, gone, 2);
    assert_int_equal(fx_release(fx, 3, token), KTH_OK);
    (void)fx_claim_one(fx, 9, 4);
    rows = saved;
    assert_int_equal(page(fx, "default", KTH_JOB_AVAILABLE, 3, &rows), KTH_OK);
    assert_rows(&rows, moved, 2);
}

TEST(a_page_finds_its_place_in_a_long_list_after_the_last_job_has_left)
{
    struct fixture *fx = *state;
    struct rows rows = {.count = 0};
    fx->unchecked = true;
    for (uint64_t n = 1; n <= 45000; n++) {
        struct job_spec spec = fx_spec(n);
        command_encode_enqueue(fx_next(fx), &spec, 1);
        if (n % 1000 == 0) assert_int_equal(fx_apply(fx), KTH_OK);
    }
    /* A cursor far down whose job goes: the others before it stay. */
    uint64_t last = 0;
    while (last < 44990) {
        struct query_jobs jobs = {
            .queue = slice_text("default"),
            .state = KTH_JOB_AVAILABLE,
            .limit = KTH_PAGE_MAX,
            .cursor = slice_of(rows.cursor.bytes, rows.cursor.size),
        };
        if (last >= 44000) jobs.limit = 990;
        struct slice bytes;
        struct reader body;
        command_encode_query_jobs(fx_query(fx), &jobs);
        assert_int_equal(fx_ask(fx, &bytes), KTH_OK);
        reader_init(&body, bytes);
        uint32_t count = read_u16(&body);
        for (uint32_t i = 0; i < count; i++) {
            struct kth_job job;
            struct slice record = read_slice32(&body);
            assert_int_equal(kth_job_decode(record.data, record.size, &job), KTH_OK);
            assert_int_equal(get_u64(job.id.bytes), ++last);
        }
        fx_keep_cursor(&body, &rows.cursor);
    }
    assert_int_equal(last, 44990);
    assert_int_equal(fx_cancel(fx, 44990, 0), KTH_OK);
    assert_int_equal(page(fx, "default", KTH_JOB_AVAILABLE, 10, &rows), KTH_OK);
    assert_int_equal(rows.count, 10);
    assert_int_equal(rows.job[0], 44991);
    assert_int_equal(rows.job[9], 45000);
}

TEST(a_strange_cursor_is_refused)
{
    struct fixture *fx = *state;
    struct rows rows = {.count = 0};
    enqueue_many(fx, 3);
    assert_int_equal(page(fx, "default", KTH_JOB_AVAILABLE, 1, &rows), KTH_OK);
    struct rows good = rows;
    assert_int_equal(page(fx, "default", KTH_JOB_COMPLETED, 1, &rows), KTH_ERR_INVALID);
    rows = good;
    rows.cursor.size--;
    assert_int_equal(page(fx, "default", KTH_JOB_AVAILABLE, 1, &rows), KTH_ERR_INVALID);
    for (size_t i = 0; i < good.cursor.size; i++) { /* whatever it says, nothing breaks */
        for (uint32_t bit = 0; bit < 8; bit++) {
            rows = good;
            rows.cursor.bytes[i] ^= (uint8_t)(1u << bit);
            (void)page(fx, "default", KTH_JOB_AVAILABLE, 1, &rows);
            rows = good;
            rows.cursor.bytes[i] ^= (uint8_t)(1u << bit);
            (void)page(fx, "default", KTH_JOB_RETRYABLE, 1, &rows);
        }
    }
    assert_int_equal(page(fx, "nowhere", KTH_JOB_AVAILABLE, 1, &(struct rows){.count = 0}),
                     KTH_ERR_NOT_FOUND);
    struct query_page sessions = {.limit = 1, .cursor = slice_text("x")};
    struct slice body;
    command_encode_query_page(fx_query(fx), QUERY_WORKERS, &sessions);
    assert_int_equal(fx_ask(fx, &body), KTH_ERR_INVALID);
}

/* Makes the cursor in @rows name the job @n, under a stamp that no job has reached. */
static void forge(struct rows *rows, uint64_t n)
{
    struct kth_id id = fx_id(n);
    assert_true(rows->cursor.size > 13);
    memcpy(rows->cursor.bytes + rows->cursor.size - KTH_ID_BYTES, id.bytes, KTH_ID_BYTES);
}

TEST(a_forged_cursor_never_leads_into_another_list)
{
    struct fixture *fx = *state;
    struct rows rows = {.count = 0};
    static const uint64_t expected[] = {2, 9};
    struct job_spec spec = fx_spec(3);
    enqueue_many(fx, 1);
    spec.queue = slice_text("other");
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    spec = fx_spec(4);
    spec.priority = 5;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    assert_int_equal(fx_enqueue(fx, 5), KTH_OK);
    assert_int_equal(fx_cancel(fx, 5, 0), KTH_OK);
    assert_int_equal(fx_enqueue(fx, 6), KTH_OK);
    (void)fx_open(fx, 9);
    assert_int_equal(fx_cancel(fx, 4, 0), KTH_OK);
    (void)fx_claim_one(fx, 9, 1);
    uint64_t token = fx_claim_one(fx, 9, 6);
    assert_int_equal(fx_retry_in(fx, 6, token, 0), KTH_OK); /* retryable and due */
    spec = fx_spec(4 + 100);
    spec.priority = 5;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    assert_int_equal(fx_enqueue(fx, 7), KTH_OK);
    assert_int_equal(fx_enqueue(fx, 8), KTH_OK);
    /* The page after job 7 has the stamp of job 7: all those above came into their lists before. */
    assert_int_equal(page(fx, "default", KTH_JOB_AVAILABLE, 2, &rows), KTH_OK);
    assert_int_equal(rows.job[1], 7);
    struct rows good = rows;
    /* Then each of their lists gets one more, which must not be shown. */
    spec = fx_spec(10);
    spec.queue = slice_text("other");
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    assert_int_equal(fx_cancel(fx, 8, 0), KTH_OK);
    spec = fx_spec(11);
    spec.priority = 5;
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    assert_int_equal(fx_enqueue(fx, 2), KTH_OK);
    assert_int_equal(fx_enqueue(fx, 9), KTH_OK);
    static const uint64_t strangers[] = {3, 5, 104, 6, 1};
    for (size_t i = 0; i < sizeof(strangers) / sizeof(strangers[0]); i++) {
        rows = good;
        forge(&rows, strangers[i]);
        assert_int_equal(page(fx, "default", KTH_JOB_AVAILABLE, 10, &rows), KTH_OK);
        assert_rows(&rows, expected, 2);
    }
    for (size_t i = 1; i <= 2; i++) { /* bytes that have only some values */
        rows = good;
        rows.cursor.bytes[i] = 3;
        assert_int_equal(page(fx, "default", KTH_JOB_AVAILABLE, 10, &rows), KTH_ERR_INVALID);
    }
}

TEST(a_page_ends_before_its_bytes_are_too_many)
{
    struct fixture *fx = *state;
    struct rows rows = {.count = 0};
    uint8_t *result = calloc(1, KTH_RESULT_MAX);
    fx->unchecked = true;
    enqueue_many(fx, 100);
    (void)fx_open(fx, 9);
    for (uint64_t n = 1; n <= 100; n++) {
        struct finish_item item = {
            .id = fx_id(n),
            .token = fx_claim_one(fx, 9, n),
            .result = slice_of(result, KTH_RESULT_MAX),
        };
        command_encode_complete(fx_next(fx), &item, 1);
        assert_int_equal(fx_apply(fx), KTH_OK);
    }
    uint32_t seen = 0;
    for (uint32_t pages = 0; pages < 4; pages++) {
        struct query_jobs jobs = {
            .queue = slice_text("default"),
            .state = KTH_JOB_COMPLETED,
            .limit = 1000,
            .cursor = slice_of(rows.cursor.bytes, rows.cursor.size),
        };
        struct slice bytes;
        struct reader body;
        command_encode_query_jobs(fx_query(fx), &jobs);
        assert_int_equal(fx_ask(fx, &bytes), KTH_OK);
        assert_true(bytes.size < 5u << 20);
        reader_init(&body, bytes);
        uint32_t count = read_u16(&body);
        seen += count;
        for (uint32_t i = 0; i < count; i++) {
            (void)read_slice32(&body);
        }
        fx_keep_cursor(&body, &rows.cursor);
        if (rows.cursor.size == 0) break;
    }
    assert_int_equal(seen, 100);
    free(result);
}

EACH_TEST_WITH(fixture_setup, fixture_teardown)
