/* test_events.c - Tests the order and retention of events in the ring buffer, and blocking
 * queries. */
#include "tests/support/test.h"
#include "tests/unit/raft_fsm/fixture.h"

static int setup(void **state)
{
    struct fsm_options options;
    fsm_options_init(&options);
    options.events_max = 8;
    *state = fixture_new(&options);
    return 0;
}

struct page {
    struct events_result result;
    uint16_t count;
    struct event_row row[16];
};

static enum kth_status ask(struct fixture *fx, const struct query_events *query,
                           struct page *page_out)
{
    struct slice bytes;
    struct reader body;
    command_encode_query_events(fx_query(fx), query);
    enum kth_status status = fx_ask(fx, &bytes);
    if (status != KTH_OK) return status;
    reader_init(&body, bytes);
    assert_true(events_result_next(&body, &page_out->result));
    page_out->count = read_u16(&body);
    for (uint16_t i = 0; i < page_out->count; i++) {
        assert_true(event_row_next(&body, &page_out->row[i]));
    }
    assert_true(reader_done(&body));
    return KTH_OK;
}

static struct page events_from(struct fixture *fx, uint64_t cursor)
{
    struct page page;
    struct query_events query = {.cursor = cursor, .limit = 16};
    assert_int_equal(ask(fx, &query, &page), KTH_OK);
    return page;
}

TEST(each_move_of_a_job_is_an_event)
{
    struct fixture *fx = *state;
    (void)fx_open(fx, 9);
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK);
    uint64_t token = fx_claim_one(fx, 9, 1);
    assert_int_equal(fx_complete(fx, 1, token), KTH_OK);
    struct page page = events_from(fx, 0);
    assert_int_equal(page.count, 3);
    assert_false(page.result.behind);
    assert_true(page.result.cursor == 3);
    struct kth_id id = fx_id(1);
    static const uint8_t kinds[] = {KTH_EVENT_ENQUEUED, KTH_EVENT_CLAIMED, KTH_EVENT_COMPLETED};
    static const uint8_t states[] = {0, KTH_JOB_AVAILABLE, KTH_JOB_EXECUTING, KTH_JOB_COMPLETED};
    for (uint32_t i = 0; i < 3; i++) {
        assert_true(page.row[i].seq == i + 1);
        assert_true(page.row[i].at_ms == fx->wall_ms);
        assert_memory_equal(page.row[i].job.bytes, id.bytes, KTH_ID_BYTES);
        assert_int_equal(page.row[i].event, kinds[i]);
        assert_int_equal(page.row[i].from, states[i]);
        assert_int_equal(page.row[i].to, states[i + 1]);
        assert_true(slice_equal(page.row[i].queue, slice_text("default")));
    }
    assert_int_equal(events_from(fx, 2).count, 1);
    assert_int_equal(events_from(fx, 3).count, 0);
    assert_int_equal(events_from(fx, EVENTS_FROM_NOW).count, 0);
    assert_true(events_from(fx, EVENTS_FROM_NOW).result.cursor == 3);
}

TEST(who_is_too_slow_is_told_where_the_oldest_are)
{
    struct fixture *fx = *state;
    for (uint64_t n = 1; n <= 12; n++) {
        assert_int_equal(fx_enqueue(fx, n), KTH_OK);
    }
    struct page page = events_from(fx, 3);
    assert_true(page.result.behind);
    assert_int_equal(page.count, 0);
    assert_true(page.result.cursor == 4);
    page = events_from(fx, page.result.cursor);
    assert_false(page.result.behind);
    assert_int_equal(page.count, 8);
    assert_true(page.row[0].seq == 5);
    assert_int_equal(events_from(fx, 0).count, 8); /* from the oldest is never too slow */
    struct query_events ahead = {.cursor = 13, .limit = 1};
    assert_int_equal(ask(fx, &ahead, &page), KTH_ERR_INVALID);
}

TEST(events_are_filtered_by_queue_state_and_job)
{
    struct fixture *fx = *state;
    struct page page;
    struct job_spec spec = fx_spec(2);
    spec.queue = slice_text("other");
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK);
    assert_int_equal(fx_enqueue_spec(fx, &spec), KTH_OK);
    assert_int_equal(fx_cancel(fx, 1, 0), KTH_OK);
    struct query_events query = {.limit = 16, .queue = slice_text("other")};
    assert_int_equal(ask(fx, &query, &page), KTH_OK);
    assert_true(page.count == 1 && page.row[0].seq == 2);
    assert_true(page.result.cursor == 3); /* all was looked at */
    query = (struct query_events){.limit = 16, .state = KTH_JOB_CANCELLED};
    assert_int_equal(ask(fx, &query, &page), KTH_OK);
    assert_true(page.count == 1 && page.row[0].seq == 3);
    query = (struct query_events){.limit = 1, .job = fx_id(1)};
    assert_int_equal(ask(fx, &query, &page), KTH_OK);
    assert_true(page.count == 1 && page.row[0].seq == 1 && page.result.cursor == 1);
    query = (struct query_events){.limit = 16, .queue = slice_text("nobody")};
    assert_int_equal(ask(fx, &query, &page), KTH_OK);
    assert_int_equal(page.count, 0);
}

TEST(events_survive_a_snapshot_wherever_the_ring_stands)
{
    struct fixture *fx = *state;
    struct fsm_options options;
    fsm_options_init(&options);
    options.events_max = 8;
    for (uint64_t n = 1; n <= 20; n++) {
        struct buffer bytes;
        assert_int_equal(fx_enqueue(fx, n), KTH_OK);
        buffer_init(&bytes, 4u << 20);
        fx_snapshot(fx->fsm, &bytes);
        struct fsm *copy = fx_restore(&options, buffer_slice(&bytes));
        assert_true(fsm_digest(copy) == fsm_digest(fx->fsm));
        assert_true(fsm_event_last(copy) == n);
        struct fsm *old = fx->fsm; /* and goes on from there */
        fx->fsm = copy;
        fsm_free(old);
        buffer_release(&bytes);
    }
    assert_int_equal(events_from(fx, 12).count, 8);
}

static bool waits(struct fixture *fx, uint64_t *cursor_out)
{
    struct command query;
    assert_int_equal(command_decode(buffer_slice(&fx->query), &query, NULL), KTH_OK);
    return fsm_query_waits(fx->fsm, &query, NULL, cursor_out);
}

TEST(a_wait_appends_its_result_without_changing_earlier_results)
{
    struct fixture *fx = *state;
    struct buffer results;
    struct result_header header;
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK);
    buffer_init(&results, KTH_COMMAND_BYTES_MAX);
    result_encode_status(&results, QUERY_STATS, KTH_ERR_INVALID, "an earlier result");
    size_t first = results.size;
    struct buffer *query = fx_query(fx);
    command_encode_query_wait(query, &(struct query_wait){.id = fx_id(1)});
    fsm_query(fx->fsm, buffer_slice(query), NULL, &results);
    assert_int_equal(result_decode(slice_of(results.data, first), &header), KTH_OK);
    assert_int_equal(header.type, QUERY_STATS);
    assert_int_equal(result_decode(slice_of(results.data + first, results.size - first), &header),
                     KTH_OK);
    assert_int_equal(header.type, QUERY_WAIT);
    buffer_release(&results);
}

TEST(a_query_waits_for_what_it_asks_for_and_nothing_else)
{
    struct fixture *fx = *state;
    uint64_t cursor = 0;
    struct query_wait wait = {.id = fx_id(1), .wait_ms = 500};
    command_encode_query_wait(fx_query(fx), &wait);
    assert_false(waits(fx, &cursor)); /* there is no such job */
    assert_int_equal(fx_enqueue(fx, 1), KTH_OK);
    assert_true(waits(fx, &cursor));
    assert_int_equal(fx_cancel(fx, 1, 0), KTH_OK);
    assert_false(waits(fx, &cursor));

    struct query_events events = {
        .cursor = EVENTS_FROM_NOW,
        .limit = 5,
        .wait_ms = 500,
        .state = KTH_JOB_AVAILABLE,
    };
    command_encode_query_events(fx_query(fx), &events);
    assert_true(waits(fx, &cursor));
    assert_true(cursor == 2);
    query_events_set_cursor(fx->query.data, cursor);
    assert_int_equal(fx_enqueue(fx, 2), KTH_OK);
    assert_false(waits(fx, &cursor));
    query_events_set_cursor(fx->query.data, 3);
    assert_true(waits(fx, &cursor));
    assert_int_equal(fx_cancel(fx, 2, 0), KTH_OK);
    assert_true(waits(fx, &cursor)); /* that was into another state */
    assert_true(cursor == 4);
    events.wait_ms = 0;
    command_encode_query_events(fx_query(fx), &events);
    assert_false(waits(fx, &cursor));
}

EACH_TEST_WITH(setup, fixture_teardown)
