/* test_batch.c - Tests the batch behavior that scenarios cannot express: waiting, table
 * capacity, pagination and rejections. */
#include <string.h>

#include "raft_fsm/view/scan/member_scan.h"
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

static struct batch_row open_batch(struct fixture *fx, uint64_t n)
{
    struct reader body;
    struct batch_row row;
    struct command_batch_open open = {.id = fx_id(n)};
    command_encode_batch_open(fx_next(fx), &open);
    assert_int_equal(fx_apply(fx), KTH_OK);
    reader_init(&body, fx->result.body);
    assert_true(batch_row_next(&body, &row));
    assert_true(reader_done(&body));
    return row;
}

static enum kth_status tell(struct fixture *fx, uint16_t type, uint64_t n)
{
    struct kth_id id = fx_id(n);
    command_encode_batch_id(fx_next(fx), type, &id);
    return fx_apply(fx);
}

static bool waits(struct fixture *fx, uint64_t n)
{
    uint64_t cursor = 0;
    struct command query = {.type = QUERY_BATCH, .query_batch = {.id = fx_id(n), .wait_ms = 5000}};
    return fsm_query_waits(fx->fsm, &query, NULL, &cursor);
}

static void hear(void *context, const struct fsm_notification *news)
{
    *(struct fsm_notification *)context = *news;
}

TEST(a_query_waits_until_the_batch_has_ended)
{
    struct fixture *fx = *state;
    assert_false(waits(fx, 1)); /* there is none: that is the answer */
    (void)open_batch(fx, 1);
    assert_true(waits(fx, 1));
    uint64_t events = fsm_event_last(fx->fsm);
    struct fsm_notification news = {.seq = 1};
    struct kth_id id = fx_id(1);
    fsm_listen(fx->fsm, hear, &news);
    assert_int_equal(tell(fx, COMMAND_BATCH_CLOSE, 1), KTH_OK);
    assert_false(waits(fx, 1));
    /* Nothing happened to a job, but there is news. */
    assert_true(fsm_event_last(fx->fsm) == events);
    assert_true(news.seq == 0 && news.queue.size == 0 && kth_id_equal(&news.id, &id));
}

TEST(pages_go_from_the_youngest_to_the_oldest)
{
    struct fixture *fx = *state;
    struct fx_cursor cursor = {.size = 0};
    for (uint64_t n = 1; n <= 5; n++) {
        (void)open_batch(fx, n);
    }
    for (uint64_t n = 5; n > 0; n -= n > 1 ? 2 : 1) {
        struct slice bytes;
        struct reader body;
        struct batch_row row;
        struct kth_id wanted = fx_id(n);
        struct query_page page = {.limit = 2, .cursor = slice_of(cursor.bytes, cursor.size)};
        command_encode_query_page(fx_query(fx), QUERY_BATCHES, &page);
        assert_int_equal(fx_ask(fx, &bytes), KTH_OK);
        reader_init(&body, bytes);
        uint16_t count = read_u16(&body);
        assert_int_equal(count, n > 1 ? 2 : 1);
        assert_true(batch_row_next(&body, &row));
        assert_true(kth_id_equal(&row.id, &wanted));
        if (count == 2) assert_true(batch_row_next(&body, &row));
        fx_keep_cursor(&body, &cursor);
        /* The last one shown may go before the next page is asked for. */
        if (n == 5) assert_int_equal(tell(fx, COMMAND_BATCH_CLOSE, 4), KTH_OK);
        if (n == 5) assert_int_equal(tell(fx, COMMAND_BATCH_DELETE, 4), KTH_OK);
    }
    assert_int_equal(cursor.size, 0);
    struct slice bytes;
    struct query_page page = {.limit = 2, .cursor = slice_text("strange")};
    command_encode_query_page(fx_query(fx), QUERY_BATCHES, &page);
    assert_int_equal(fx_ask(fx, &bytes), KTH_ERR_INVALID);
}

/* A free slot has the number 0 and keeps its old links, which may point into a freed page. */
TEST(a_cursor_that_names_a_free_slot_gives_an_empty_page)
{
    enum { COUNT = 400, KEPT = COUNT - 1 };
    struct fixture *fx = *state;
    fx->unchecked = true;
    for (uint64_t n = 1; n <= COUNT; n++) {
        (void)open_batch(fx, n);
    }
    for (uint64_t n = COUNT; n > 0; n--) {
        if (n == KEPT) continue;
        assert_int_equal(tell(fx, COMMAND_BATCH_CLOSE, n), KTH_OK);
        assert_int_equal(tell(fx, COMMAND_BATCH_DELETE, n), KTH_OK);
    }
    for (uint32_t slot = 0; slot < COUNT; slot++) {
        struct slice bytes;
        uint8_t cursor[12] = {0}; /* u64 number, u32 slot */
        put_u32(cursor + 8, slot);
        const struct query_page page = {.limit = COUNT, .cursor = slice_of(cursor, sizeof(cursor))};
        command_encode_query_page(fx_query(fx), QUERY_BATCHES, &page);
        assert_int_equal(fx_ask(fx, &bytes), KTH_OK);
        assert_int_equal(get_u16(bytes.data), 0);
    }
}

TEST(the_table_of_batches_has_a_limit_of_its_own)
{
    struct fixture *fx = *state;
    fx->unchecked = true;
    struct command_batch_open open = {.need = 0};
    for (uint64_t n = 1; n <= KTH_BATCHES_MAX; n++) {
        open.id = fx_id(n);
        command_encode_batch_open(fx_next(fx), &open);
        if (n % 4000 == 0) assert_int_equal(fx_apply(fx), KTH_OK);
    }
    open.id = fx_id(KTH_BATCHES_MAX + 1);
    command_encode_batch_open(fx_next(fx), &open);
    assert_int_equal(fx_apply(fx), KTH_ERR_BATCHES);
    open.id = fx_id(7);
    command_encode_batch_open(fx_next(fx), &open); /* one that is there may be asked for again */
    assert_int_equal(fx_apply(fx), KTH_OK);
    assert_int_equal(tell(fx, COMMAND_BATCH_CLOSE, 7), KTH_OK);
    assert_int_equal(tell(fx, COMMAND_BATCH_DELETE, 7), KTH_OK);
    (void)open_batch(fx, KTH_BATCHES_MAX + 1);
    fx_check(fx);
}

/* Checks that the command is rejected with a message that contains @part. */
static void refuses(struct fixture *fx, const struct command_batch_open *open, const char *part)
{
    char text[256] = "";
    command_encode_batch_open(fx_next(fx), open);
    assert_int_equal(fx_apply(fx), KTH_ERR_INVALID);
    assert_true(fx->result.text.size < sizeof text);
    memcpy(text, fx->result.text.data, fx->result.text.size);
    if (strstr(text, part) == NULL) fail_msg("'%s' does not say '%s'", text, part);
}

TEST(what_cannot_be_opened_is_refused_with_a_reason)
{
    struct fixture *fx = *state;
    char note[KTH_BATCH_NOTE_MAX + 2];
    memset(note, 'n', sizeof note);
    struct command_batch_open open = {.need = 0};
    refuses(fx, &open, "id is zero");
    open.id = open.outer = fx_id(1);
    refuses(fx, &open, "in itself");
    open.outer = (struct kth_id){{0}};
    open.note = slice_of(note, KTH_BATCH_NOTE_MAX + 1);
    refuses(fx, &open, "255 bytes");
    open.note = slice_of("\x01", 1);
    refuses(fx, &open, "printable");
    open.note = slice_of(NULL, 0);

    struct buffer job;
    struct job_spec spec = {.worker = slice_text("w"), .schedule_in_ms = 5};
    buffer_init(&job, KTH_COMMAND_BYTES_MAX);
    schedule_job_encode(&job, &spec);
    open.job = buffer_slice(&job);
    refuses(fx, &open, "cannot have a scheduled time");
    buffer_clear(&job);
    spec.schedule_in_ms = 0;
    schedule_job_encode(&job, &spec);
    open.job = buffer_slice(&job);
    open.outer = fx_id(2);
    refuses(fx, &open, "can be a member only of the batch");
    buffer_release(&job);
}

/* Job @n, in the batch @batch; 0: in none. */
static void put_member(struct fixture *fx, uint64_t n, uint64_t batch, const char *queue)
{
    struct buffer options;
    struct job_spec spec = fx_spec(n);
    struct kth_id id = fx_id(batch);
    buffer_init(&options, KTH_OPTIONS_MAX);
    if (batch > 0) job_option_put(&options, JOB_OPTION_BATCH, slice_of(id.bytes, KTH_ID_BYTES));
    spec.queue = slice_text(queue);
    spec.options = buffer_slice(&options);
    spec.priority = (uint16_t)(n % 3);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    buffer_release(&options);
}

TEST(members_are_listed_over_all_queues_and_states)
{
    struct fixture *fx = *state;
    struct fx_cursor cursor = {.size = 0};
    uint32_t seen[41] = {0};
    uint32_t pages = 0;
    (void)open_batch(fx, 100);
    fx_open(fx, 1);
    for (uint64_t n = 1; n <= 40; n++) {
        put_member(fx, n, n % 2 == 0 ? 100 : 0, n % 3 == 0 ? "a" : "b");
        if (n % 8 == 0) assert_int_equal(fx_cancel(fx, n, 0), KTH_OK);
    }
    do {
        struct slice bytes;
        struct reader body;
        struct kth_job job;
        const struct batch_members query = {
            .id = fx_id(100), .limit = 3, .cursor = slice_of(cursor.bytes, cursor.size)};
        command_encode_batch_members(fx_query(fx), QUERY_MEMBERS, &query);
        assert_int_equal(fx_ask(fx, &bytes), KTH_OK);
        reader_init(&body, bytes);
        for (uint16_t left = read_u16(&body); left > 0; left--) {
            struct slice record = read_slice32(&body);
            assert_int_equal(kth_job_decode(record.data, record.size, &job), KTH_OK);
            for (uint64_t n = 1; n <= 40; n++) {
                struct kth_id id = fx_id(n);
                if (kth_id_equal(&id, &job.id)) seen[n]++;
            }
        }
        fx_keep_cursor(&body, &cursor);
        pages++;
    } while (cursor.size > 0);
    for (uint64_t n = 1; n <= 40; n++) {
        assert_int_equal(seen[n], n % 2 == 0);
    }
    assert_int_equal(pages, 7);
}

static void set_level(struct fixture *fx)
{
    command_encode_level(fx_next(fx), &(struct command_level){2});
    assert_int_equal(fx_apply(fx), KTH_OK);
}

/* Sends it with the cursor that the one before gave; false: all were cancelled. */
static bool cancel_more(struct fixture *fx, uint64_t n, uint32_t limit, struct fx_cursor *cursor)
{
    struct reader body;
    struct batch_row row;
    const struct batch_members cancel = {
        .id = fx_id(n), .limit = limit, .cursor = slice_of(cursor->bytes, cursor->size)};
    command_encode_batch_members(fx_next(fx), COMMAND_BATCH_CANCEL, &cancel);
    assert_int_equal(fx_apply(fx), KTH_OK);
    reader_init(&body, fx->result.body);
    assert_true(batch_row_next(&body, &row));
    fx_keep_cursor(&body, cursor);
    return cursor->size > 0;
}

/* 5,000 with each command, and none of them again. */
TEST(a_cancel_looks_at_a_bounded_number_of_jobs)
{
    struct fixture *fx = *state;
    struct fx_cursor cursor = {.size = 0};
    uint32_t commands = 1;
    fx->unchecked = true;
    set_level(fx);
    (void)open_batch(fx, 100);
    for (uint64_t n = 1; n <= 6000; n++) { /* ids that give them one priority */
        put_member(fx, 1000 + 3 * n, n == 1 || n > 5990 ? 100 : 0, "default");
    }
    while (cancel_more(fx, 100, 1, &cursor)) {
        commands++;
    }
    assert_int_equal(commands, 1 + 1 + 10);
    assert_int_equal(fx_stats(fx).counts[KTH_JOB_CANCELLED], 11);
    fx_check(fx);
}

TEST(a_cancel_goes_on_behind_members_that_it_cancelled)
{
    struct fixture *fx = *state;
    struct fx_cursor cursor = {.size = 0};
    set_level(fx);
    (void)open_batch(fx, 100);
    for (uint64_t n = 1; n <= 40; n++) {
        put_member(fx, n, n % 4 == 0 ? 0 : 100, n % 5 == 0 ? "a" : "b");
    }
    for (uint32_t left = 30; left > 0; left -= 3) {
        assert_int_equal(cancel_more(fx, 100, 3, &cursor), left > 3);
        assert_int_equal(fx_stats(fx).counts[KTH_JOB_CANCELLED], 30 - left + 3);
    }
}

TEST(from_level_4_a_cancel_rejects_a_cursor_that_points_at_finished_members)
{
    struct fixture *fx = *state;
    struct fx_cursor cursor = {.size = 0};
    command_encode_level(fx_next(fx), &(struct command_level){FEATURE_CANCEL_CURSORS});
    assert_int_equal(fx_apply(fx), KTH_OK);
    (void)open_batch(fx, 100);
    for (uint64_t n = 1; n <= 3; n++) {
        put_member(fx, n, 100, "default");
    }
    assert_true(cancel_more(fx, 100, 1, &cursor));
    cursor.bytes[4] = KTH_JOB_CANCELLED; /* The state whose list is scanned. */
    cursor.bytes[7] = 1;                 /* The position is in a list without priorities. */
    const struct batch_members cancel = {
        .id = fx_id(100), .limit = 10, .cursor = slice_of(cursor.bytes, cursor.size)};
    assert_true(member_cursor_is_at_finished(cancel.cursor));
    command_encode_batch_members(fx_next(fx), COMMAND_BATCH_CANCEL, &cancel);
    assert_int_equal(fx_apply(fx), KTH_ERR_INVALID);
    assert_int_equal(fx_stats(fx).counts[KTH_JOB_CANCELLED], 1);
}

/* Mixes the 10 members of batch 100 with the 6,000 members of batch 101. */
static void fill_at_level_10(struct fixture *fx)
{
    fx->unchecked = true;
    command_encode_level(fx_next(fx), &(struct command_level){FEATURE_MEMBER_LISTS});
    assert_int_equal(fx_apply(fx), KTH_OK);
    (void)open_batch(fx, 100);
    (void)open_batch(fx, 101);
    for (uint64_t n = 1; n <= 6010; n++) {
        put_member(fx, 1000 + n, n % 601 == 0 ? 100 : 101, "default");
    }
}

TEST(the_cost_of_a_listing_and_of_a_cancel_depends_only_on_the_batch)
{
    struct fixture *fx = *state;
    struct fx_cursor cursor = {.size = 0};
    struct slice page;
    fill_at_level_10(fx);
    uint64_t steps = fsm_steps(fx->fsm);
    const struct batch_members query = {.id = fx_id(100), .limit = KTH_PAGE_MAX};
    command_encode_batch_members(fx_query(fx), QUERY_MEMBERS, &query);
    assert_int_equal(fx_ask(fx, &page), KTH_OK);
    assert_int_equal(get_u16(page.data), 10);
    assert_false(cancel_more(fx, 100, KTH_PAGE_MAX, &cursor));
    assert_in_range(fsm_steps(fx->fsm) - steps, 10, 300);
    assert_int_equal(fx_stats(fx).counts[KTH_JOB_CANCELLED], 10);
    fx_check(fx);
}

TEST(a_cancel_resumes_even_if_its_next_member_was_removed)
{
    struct fixture *fx = *state;
    struct fx_cursor cursor = {.size = 0};
    uint32_t commands = 2;
    fill_at_level_10(fx);
    assert_true(cancel_more(fx, 101, 500, &cursor));
    assert_int_equal(fx_cancel(fx, 1501, 0), KTH_OK);
    command_encode_delete(fx_next(fx), &(struct command_delete){.id = fx_id(1501)});
    assert_int_equal(fx_apply(fx), KTH_OK);
    while (commands < 20 && cancel_more(fx, 101, 500, &cursor)) {
        commands++;
    }
    assert_int_equal(commands, 12);
    assert_int_equal(fx_stats(fx).counts[KTH_JOB_CANCELLED], 5999);
    fx_check(fx);
}

EACH_TEST_WITH(fixture_setup, fixture_teardown)
