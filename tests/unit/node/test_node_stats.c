/* test_node_stats.c - Tests storing node statistics and their age, up to the maximum cluster
 * size. */
#include "node/service/node_stats.h"
#include "raft_fsm/command/result.h"
#include "tests/support/test.h"

static void hear(struct node_vitals *vitals, uint64_t from, uint64_t applied_index)
{
    struct buffer bytes;
    const struct vitals told = {.version = slice_text("9.9"),
                                .applied_index = applied_index,
                                .lag_count = 1,
                                .lags = {{.id = 7, .ms = 4200}}};
    buffer_init(&bytes, VITALS_BYTES_MAX);
    vitals_encode(&bytes, &told);
    buffer_put_u64(&bytes, 1); /* a later release says more */
    vitals_store(vitals, from, buffer_slice(&bytes));
    buffer_release(&bytes);
}

/* How many rows the answer has; that of @id is in *@row_out. */
static uint16_t ask(const struct node_vitals *vitals, uint64_t id, struct vitals_row *row_out)
{
    static struct buffer answer;
    struct result_header header;
    struct reader body;
    struct vitals_row row;
    buffer_release(&answer);
    buffer_init(&answer, KTH_RESULT_BYTES_MAX);
    vitals_respond(vitals, &answer);
    assert_int_equal(result_decode(buffer_slice(&answer), &header), KTH_OK);
    reader_init(&body, header.body);
    uint16_t count = read_u16(&body);
    for (uint16_t left = count; left > 0; left--) {
        assert_true(vitals_row_next(&body, &row));
        if (row.id == id) *row_out = row;
    }
    assert_true(reader_done(&body));
    return count;
}

TEST(the_last_word_of_each_node_is_kept_with_its_age)
{
    struct node_vitals vitals = {.now_ms = 1000};
    struct vitals_row row = {.id = 0};
    hear(&vitals, 2, 7);
    hear(&vitals, 3, 8);
    vitals.now_ms = 6000;
    hear(&vitals, 2, 9);
    vitals.now_ms = 6500;
    assert_int_equal(ask(&vitals, 2, &row), 2);
    assert_int_equal(row.vitals.applied_index, 9);
    assert_int_equal(row.age_ms, 500);
    assert_true(slice_equal(row.vitals.version, slice_text("9.9")));
    assert_int_equal(row.vitals.lag_count, 1);
    assert_int_equal(row.vitals.lags[0].ms, 4200);
    assert_int_equal(ask(&vitals, 3, &row), 2);
    assert_int_equal(row.age_ms, 5500);
}

TEST(who_was_silent_longest_gives_way_and_nonsense_is_left_out)
{
    struct node_vitals vitals = {.now_ms = 0};
    struct vitals_row row = {.id = 0};
    for (uint64_t id = 1; id <= REPLICA_MEMBERS_MAX + 1; id++) {
        vitals.now_ms += 10;
        hear(&vitals, id, id);
    }
    assert_int_equal(ask(&vitals, 1, &row), REPLICA_MEMBERS_MAX);
    assert_int_equal(row.id, 0);
    vitals_store(&vitals, 2, slice_text("no"));
    (void)ask(&vitals, 2, &row);
    assert_int_equal(row.vitals.applied_index, 2);
}

static bool counts_node_2(const struct node_vitals *vitals)
{
    struct replica_status status = {
        .member_count = 2, .members = {{.id = 2, .connected = true}, {.id = 3, .connected = true}}};
    vitals_exclude_stopping(vitals, &status);
    assert_true(status.members[1].connected);
    return status.members[0].connected;
}

TEST(a_shutdown_notice_lasts_until_the_node_reconnects_or_sends_statistics)
{
    struct node_vitals vitals = {.now_ms = 1000};
    struct vitals_row row = {.id = 0};
    vitals_store(&vitals, 2, slice_text("stopping"));
    assert_false(counts_node_2(&vitals));
    assert_int_equal(ask(&vitals, 2, &row), 0);
    hear(&vitals, 2, 7);
    assert_true(counts_node_2(&vitals));
    vitals_store(&vitals, 2, slice_text("stopping"));
    vitals_forget_stop(&vitals, 3);
    assert_false(counts_node_2(&vitals));
    assert_int_equal(ask(&vitals, 2, &row), 1);
    assert_int_equal(row.vitals.applied_index, 7);
    vitals_forget_stop(&vitals, 2);
    assert_true(counts_node_2(&vitals));
}

TEST(a_stall_notice_applies_to_its_sender_and_expires)
{
    struct node_vitals vitals = {.now_ms = 1000};
    struct vitals_row row = {.id = 0};
    assert_false(vitals_leader_is_stalled(&vitals, 0));
    vitals_store(&vitals, 2, slice_text("cannot_commit"));
    assert_int_equal(ask(&vitals, 2, &row), 0);
    assert_true(counts_node_2(&vitals));
    vitals.now_ms += 1999;
    assert_true(vitals_leader_is_stalled(&vitals, 2));
    assert_false(vitals_leader_is_stalled(&vitals, 3));
    vitals.now_ms++;
    assert_false(vitals_leader_is_stalled(&vitals, 2));
}

TEST(the_slowest_of_a_hundred_writes_is_told)
{
    struct disk_times before = {.counts = {[0] = 500, [3] = 1}};
    struct disk_times now = before;
    assert_int_equal(vitals_p99_us(&before, &now), 0);
    now.counts[1] += 99;
    now.counts[5] += 1;
    assert_int_equal(vitals_p99_us(&before, &now), disk_times_us[1]);
    now.counts[5] += 1;
    assert_int_equal(vitals_p99_us(&before, &now), disk_times_us[5]);
    now.counts[DISK_TIMES] += 1000;
    assert_int_equal(vitals_p99_us(&before, &now), disk_times_us[DISK_TIMES - 1]);
}
