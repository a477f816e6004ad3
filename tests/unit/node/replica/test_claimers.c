/* The leader's record of which sessions claim from which queues. */

#include <stdio.h>

#include "node/replica/replica_internal.h"
#include "tests/unit/node/replica/one_cluster.h"

static int setup(void **state)
{
    (void)state;
    struct cluster_options options;
    cluster_options_init(&options, 3, 7);
    cluster_begin(&options);
    assert_int_equal(done_session(1).result, KTH_OK);
    assert_int_equal(done_session(2).result, KTH_OK);
    return 0;
}

struct listing {
    uint32_t rows;
    uint64_t idle_ms; /* Of the last row. */
    bool complete;
};

/* Reads all pages of the leader's table, as it will be @later_ms from now. */
static struct listing list_all(uint64_t later_ms)
{
    const struct replica *r = cluster_replica(cluster, leader);
    struct listing listing = {.rows = 0};
    uint8_t cursor[4];
    struct query_page page = {.limit = 700};
    do {
        struct buffer result;
        struct result_header header;
        struct reader body;
        struct claimer_row row;
        buffer_init(&result, KTH_RESULT_BYTES_MAX);
        (void)claimers_respond(&r->claimers, r->fsm, &page, r->now.mono_ms + later_ms, &result);
        assert_int_equal(result_decode(buffer_slice(&result), &header), KTH_OK);
        reader_init(&body, header.body);
        for (uint16_t left = read_u16(&body); left > 0; left--, listing.rows++) {
            assert_true(claimer_row_next(&body, &row));
            listing.idle_ms = row.idle_ms;
        }
        listing.complete = read_u8(&body) != 0;
        struct slice next = read_slice16(&body);
        assert_true(reader_done(&body));
        if (next.size > 0) memcpy(cursor, next.data, sizeof cursor);
        page.cursor = slice_of(cursor, next.size);
        buffer_release(&result);
    } while (page.cursor.size > 0);
    return listing;
}

static void claim_once(uint32_t session, const char *queue)
{
    struct ask ask;
    ask_claim(&ask, cluster, leader, session, 1, 0, queue);
    assert_true(ask_wait(&ask, 1000));
}

static void record_many(uint32_t session, uint32_t count)
{
    struct replica *r = cluster_replica(cluster, leader);
    for (uint32_t i = 0; i < count; i++) {
        char name[16];
        (void)snprintf(name, sizeof name, "q%u", i);
        const struct command_claim claim = {
            .session = ask_id(session), .queue_count = 1, .queues = {slice_text(name)}};
        claimers_record(&r->claimers, r->fsm, &claim, r->now.mono_ms);
    }
}

TEST(each_pair_of_open_session_and_queue_has_one_row)
{
    claim_once(1, "mail");
    claim_once(1, "mail");
    claim_once(1, "reports");
    claim_once(2, "mail");
    claim_once(99, "mail");
    assert_int_equal(list_all(0).rows, 3);
}

TEST(a_long_poll_is_active_until_it_ends)
{
    struct ask claim;
    ask_claim(&claim, cluster, leader, 1, 1, 600000, "mail");
    assert_int_equal(list_all(30000).idle_ms, 0);
    (void)done_enqueue(1, "mail");
    assert_true(ask_wait(&claim, 0));
    assert_true(list_all(30000).idle_ms >= 30000);
}

TEST(the_query_writes_no_log_entry)
{
    struct ask ask;
    struct buffer query;
    uint64_t end = ask_last_index(cluster, leader);
    buffer_init(&query, KTH_COMMAND_BYTES_MAX);
    command_encode_query_page(&query, QUERY_CLAIMERS, &(struct query_page){.limit = 10});
    ask_send(&ask, cluster, leader, &query);
    assert_true(ask_wait(&ask, 1000));
    assert_int_equal(ask.result, KTH_OK);
    assert_int_equal(ask_last_index(cluster, leader), end);
}

TEST(a_new_leader_reports_an_incomplete_table_at_first)
{
    assert_false(list_all(0).complete);
    assert_true(list_all(CLAIMERS_WARMUP_MS).complete);
}

TEST(a_full_table_is_incomplete_and_reuses_the_rows_of_expired_sessions)
{
    record_many(1, CLAIMERS_MAX + 1);
    assert_int_equal(list_all(0).rows, CLAIMERS_MAX);
    assert_false(list_all(CLAIMERS_WARMUP_MS).complete);
    cluster_run(cluster, KTH_SESSION_TTL_MS_DEFAULT + 1000);
    assert_int_equal(list_all(0).rows, 0);
    assert_int_equal(done_session(3).result, KTH_OK);
    record_many(3, 20000);
    record_many(3, 20000);
    assert_int_equal(list_all(0).rows, 20000);
}

EACH_TEST_WITH(setup, cluster_end)
