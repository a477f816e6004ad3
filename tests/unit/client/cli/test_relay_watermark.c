/* test_relay_watermark.c - Tests the watermark from which the relay scans for rows. */

#include "client/cli/relay/relay_watermark.h"
#include "tests/support/test.h"

static struct relay_watermark mark;
static uint64_t now_ms; /* Also serves as the next transaction id. */
static struct relay_transactions open;

/* Looks, and finds the rows from @first to @last. Returns from where it looked. */
static uint64_t look(uint64_t first, uint64_t last)
{
    uint64_t from = relay_watermark_scan_start(&mark, now_ms);
    relay_watermark_observe_transactions(&mark, now_ms, &open);
    relay_watermark_observe(&mark, first, last);
    return from;
}

static int begin(void **state)
{
    (void)state;
    now_ms = 1000;
    open = (struct relay_transactions){.count = 0};
    relay_watermark_init(&mark, now_ms);
    return 0;
}

/* The mark is what was seen a whole period ago. */
static void settle_at(uint64_t seq)
{
    for (int i = 0; i < 3; i++) {
        (void)look(seq, seq);
        (void)look(0, 0);
        now_ms += RELAY_FULL_SCAN_MS;
    }
    (void)look(0, 0);
}

TEST(rows_that_are_gone_are_passed_over)
{
    assert_int_equal(look(1, 1000), 0);
    assert_int_equal(look(1001, 2000), 0);
    settle_at(2000);
    assert_int_equal(look(0, 0), 2000);
    assert_int_equal(look(2001, 2001), 2000);
}

TEST(who_committed_late_is_found_within_a_period)
{
    settle_at(500);
    assert_int_equal(look(0, 0), 500);
    now_ms += RELAY_FULL_SCAN_MS;
    assert_int_equal(look(17, 17), 0);
    assert_int_equal(look(18, 18), 0); /* until there is nothing before the mark */
    assert_int_equal(look(0, 0), 0);
    assert_int_equal(look(0, 0), 500);
}

TEST(who_committed_late_is_found_at_once_if_that_is_wanted)
{
    settle_at(500);
    assert_int_equal(look(0, 0), 500);
    relay_watermark_force_full_scan(&mark);
    assert_int_equal(look(17, 17), 0);
    assert_int_equal(look(0, 0), 0);
    assert_int_equal(look(0, 0), 500);
}

TEST(an_old_transaction_causes_a_full_scan_only_when_it_ends)
{
    open = (struct relay_transactions){2, {7, 8}};
    settle_at(500);
    assert_int_equal(mark.horizon, now_ms - RELAY_FULL_SCAN_MS);
    assert_int_equal(look(501, 501), 500);
    assert_int_equal(look(0, 0), 500);
    open = (struct relay_transactions){1, {8}};
    relay_watermark_observe_transactions(&mark, now_ms, &open);
    assert_int_equal(look(17, 502), 0);
    assert_int_equal(look(0, 0), 0);
    assert_int_equal(look(0, 0), 500);
}

/* Observes the open transactions, and returns where the resulting scan starts. */
static uint64_t rescan_start(void)
{
    relay_watermark_observe_transactions(&mark, now_ms, &open);
    return look(0, 0);
}

TEST(a_rescan_starts_where_the_oldest_ended_transaction_began)
{
    for (uint64_t i = 0; i < 4; i++) {
        settle_at(100 * (i + 1));
        open.ids[open.count++] = now_ms;
    }
    settle_at(500);
    open = (struct relay_transactions){2, {open.ids[0], open.ids[2]}};
    assert_int_equal(rescan_start(), 200);
    open = (struct relay_transactions){1, {open.ids[1]}};
    assert_int_equal(rescan_start(), 100);
    assert_int_equal(rescan_start(), 500);
}

TEST(a_rescan_covers_transactions_beyond_the_remembered_ids_and_watermarks)
{
    settle_at(100);
    for (; open.count < RELAY_OPEN_IDS; open.count++) {
        open.ids[open.count] = now_ms + open.count;
    }
    open.count += 2;
    settle_at(200);
    open.count--;
    assert_int_equal(rescan_start(), 100);
    for (uint64_t i = 0; i < RELAY_PAST_MARKS; i++) {
        settle_at(300 + i);
    }
    open.count--;
    assert_int_equal(rescan_start(), 0);
}

/* Rows that the cluster did not take must be sent before those behind them. */
TEST(rows_that_stay_are_found_again)
{
    settle_at(500);
    for (int i = 0; i < 10; i++) {
        assert_true(look(501, 1500) < 501);
        now_ms += RELAY_FULL_SCAN_MS / 2;
    }
    assert_true(look(501, 1500) < 501);
}

TEST(a_table_that_counts_from_1_again_is_followed)
{
    settle_at(1000000);
    assert_int_equal(look(0, 0), 1000000);
    settle_at(3);
    assert_int_equal(look(0, 0), 3);
}

EACH_TEST_WITH(begin, NULL)
