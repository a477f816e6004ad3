/* test_wal.c - Tests the write-ahead log in normal operation and on a failing or full disk. */
#include <string.h>

#include "node/storage/wal/wal_format.h"
#include "tests/unit/node/storage/wal_rig.h"

#define LOG_TEST(name) RIG_TEST(name, setup, teardown)

static int setup(void **state)
{
    struct wal_rig *rig = rig_new();
    *state = rig;
    return rig_open(rig) == KTH_OK ? 0 : 1;
}

static int teardown(void **state)
{
    rig_free(*state);
    return 0;
}

LOG_TEST(an_empty_log_begins_at_one)
{
    struct wal_rig *rig = *state;
    assert_int_equal(wal_first_index(rig->wal), 1);
    assert_int_equal(wal_last_index(rig->wal), 0);
    assert_int_equal(rig->told_first, 0);
    (void)disk_mem_poll(rig->mem);
    assert_true(wal_idle(rig->wal));
}

LOG_TEST(entries_come_back_after_it_is_closed)
{
    struct wal_rig *rig = *state;
    for (uint64_t i = 1; i <= 200; i++) {
        (void)rig_append(rig, i, 1 + i / 100, (size_t)(i * 13 % 3000));
        if (i % 7 == 0) (void)disk_mem_poll(rig->mem);
    }
    rig_close(rig);
    assert_int_equal(rig->op_durable, 200);
    assert_int_equal(rig_open(rig), KTH_OK);
    assert_int_equal(rig->told_first, 1);
    assert_int_equal(rig->told_last, 200);
    for (uint64_t i = 1; i <= 200; i++) {
        assert_true(rig_told(rig, i, 1 + i / 100, (size_t)(i * 13 % 3000)));
        assert_true(rig_reads(rig, i, 1 + i / 100, (size_t)(i * 13 % 3000)));
    }
    assert_int_equal(rig->note_count, 0);
    assert_true(disk_mem_exists(rig->mem, "wal-0000000000000005"));
}

LOG_TEST(what_gathers_behind_a_write_goes_out_in_one)
{
    struct wal_rig *rig = *state;
    (void)disk_mem_poll(rig->mem);
    uint64_t before = disk_mem_calls(rig->mem);
    for (uint64_t i = 1; i <= 100; i++) {
        (void)rig_append(rig, i, 1, 50);
    }
    assert_int_equal(rig->op_durable, 0);
    assert_true(disk_mem_poll_one(rig->mem, DISK_LANE_WRITER));
    assert_int_equal(rig->op_durable, 1);
    assert_true(disk_mem_poll_one(rig->mem, DISK_LANE_WRITER));
    assert_int_equal(rig->op_durable, 100);
    assert_int_equal(disk_mem_calls(rig->mem) - before, 4); /* two writes, two syncs */
    assert_true(wal_idle(rig->wal));
}

LOG_TEST(an_entry_that_is_only_queued_can_be_read)
{
    struct wal_rig *rig = *state;
    (void)rig_append(rig, 1, 1, 1000); /* in flight */
    (void)rig_append(rig, 2, 1, 0);    /* gathering */
    (void)rig_append(rig, 3, 1, 2000);
    assert_true(rig_reads(rig, 1, 1, 1000));
    assert_true(rig_reads(rig, 2, 1, 0));
    assert_true(rig_reads(rig, 3, 1, 2000));
    assert_false(rig_reads(rig, 4, 1, 1));
    assert_int_equal(rig->err.status, KTH_ERR_NOT_FOUND);
}

LOG_TEST(appending_below_the_end_truncates)
{
    struct wal_rig *rig = *state;
    for (uint64_t i = 1; i <= 50; i++) {
        (void)rig_append(rig, i, 1, 500);
    }
    (void)rig_append(rig, 20, 2, 300);
    assert_int_equal(wal_last_index(rig->wal), 20);
    (void)rig_append(rig, 21, 2, 301);
    assert_true(rig_reads(rig, 19, 1, 500));
    assert_true(rig_reads(rig, 20, 2, 300));
    assert_false(rig_reads(rig, 22, 1, 500));
    rig_close(rig);
    assert_int_equal(rig_open(rig), KTH_OK);
    assert_int_equal(rig->told_last, 21);
    assert_true(rig_told(rig, 19, 1, 500));
    assert_true(rig_told(rig, 20, 2, 300));
    assert_true(rig_told(rig, 21, 2, 301));
}

LOG_TEST(a_reset_begins_anew_elsewhere_and_lets_old_segments_go)
{
    struct wal_rig *rig = *state;
    rig_fill(rig, 20, 10000);
    uint64_t op = wal_reset(rig->wal, 1000);
    assert_int_equal(wal_first_index(rig->wal), 1000);
    assert_int_equal(wal_last_index(rig->wal), 999);
    assert_true(disk_mem_exists(rig->mem, "wal-0000000000000001"));
    (void)disk_mem_poll(rig->mem);
    assert_int_equal(rig->op_durable, op);
    assert_false(disk_mem_exists(rig->mem, "wal-0000000000000001"));

    rig_close(rig);
    assert_int_equal(rig_open(rig), KTH_OK);
    assert_int_equal(rig->told_first, 0);
    assert_int_equal(wal_first_index(rig->wal), 1000);
    assert_int_equal(wal_last_index(rig->wal), 999);
    (void)rig_append(rig, 1000, 3, 5);
    rig_close(rig);
    assert_int_equal(rig_open(rig), KTH_OK);
    assert_true(rig_told(rig, 1000, 3, 5));
    assert_int_equal(rig->told_first, 1000);
}

LOG_TEST(compaction_frees_whole_segments_and_recycles_them)
{
    struct wal_rig *rig = *state;
    uint64_t used_max = 0;
    for (uint64_t i = 1; i <= 1000; i++) {
        (void)rig_append(rig, i, 1, 5000);
        (void)disk_mem_poll(rig->mem);
        if (i > 30) wal_compact(rig->wal, i - 30);
        (void)disk_mem_poll(rig->mem);
        assert_true(wal_first_index(rig->wal) <= (i > 30 ? i - 30 : 1));
        if (disk_mem_used_bytes(rig->mem) > used_max) used_max = disk_mem_used_bytes(rig->mem);
    }
    assert_true(wal_first_index(rig->wal) > 950);
    assert_true(used_max <= 7 * (uint64_t)RIG_SEGMENT_BYTES);
    assert_true(rig_reads(rig, 980, 1, 5000));
    assert_int_equal(wal_bytes_since(rig->wal, 1000), 5048);
    rig_close(rig);
    assert_int_equal(rig_open(rig), KTH_OK);
    assert_int_equal(rig->told_last, 1000);
    assert_true(rig->told_first > 950 && rig->told_first <= 970);
    assert_true(rig_told(rig, 1000, 1, 5000));
    assert_int_equal(rig->note_count, 0);
}

/* Compacts about eight segments at once, and returns how many files the log has afterwards. */
static uint64_t segments_after_large_compaction(struct wal_rig *rig, uint64_t free_segments)
{
    uint64_t count = 8 * RIG_SEGMENT_BYTES / 5000;
    rig_fill(rig, count, 5000);
    disk_mem_limit(rig->mem, disk_mem_used_bytes(rig->mem) + free_segments * RIG_SEGMENT_BYTES);
    wal_compact(rig->wal, count);
    rig_run(rig, 300);
    rig_close(rig);
    assert_int_equal(rig_open(rig), KTH_OK);
    assert_int_equal(rig->told_last, count);
    assert_true(rig->told_first > count - 14);
    return disk_mem_used_bytes(rig->mem) / RIG_SEGMENT_BYTES;
}

LOG_TEST(a_compaction_keeps_two_more_spares_than_it_frees)
{
    assert_in_range(segments_after_large_compaction(*state, 100), 10, 11);
}

LOG_TEST(a_compaction_keeps_two_spares_if_little_space_is_free)
{
    assert_int_equal(segments_after_large_compaction(*state, 10), 3);
}

/* When space is short, copy-on-write file systems and quotas may reject even operations that
 * would free space. */
LOG_TEST(old_segments_that_cannot_be_removed_yet_are_no_gap_in_the_log)
{
    for (uint64_t n = 1; n <= 40; n++) {
        struct wal_rig *rig = *state;
        rig_fill(rig, 60, 9000);
        disk_mem_fail_at(rig->mem, n, KTH_ERR_NOSPACE);
        wal_compact(rig->wal, 30);
        (void)disk_mem_poll(rig->mem);
        disk_mem_fail_at(rig->mem, 0, KTH_OK);
        wal_compact(rig->wal, 60);
        (void)disk_mem_poll(rig->mem);
        rig_close(rig);
        assert_int_equal(rig_open(rig), KTH_OK);
        assert_true(rig_told(rig, 60, 1, 9000));
        (void)teardown(state);
        (void)setup(state);
    }
}

/* The next try comes while it runs. */
LOG_TEST(old_segments_are_removed_once_there_is_room_for_that)
{
    struct wal_rig *rig = *state;
    rig_fill(rig, 60, 9000);
    disk_mem_limit(rig->mem, disk_mem_used_bytes(rig->mem) + RIG_SEGMENT_BYTES);
    disk_mem_fail_at(rig->mem, 3, KTH_ERR_NOSPACE);
    wal_compact(rig->wal, 50);
    rig_run(rig, 3000);
    assert_int_equal(rig->note_count, 2);
    assert_int_equal(rig->fatal_count, 0);
    assert_true(disk_mem_used_bytes(rig->mem) <= 5 * (uint64_t)RIG_SEGMENT_BYTES);
}

/* It takes the very space that the next one needs. */
LOG_TEST(a_segment_that_was_not_finished_goes_also_while_the_disk_is_full)
{
    for (uint64_t n = 1; n <= 40; n++) {
        struct wal_rig *rig = *state;
        uint64_t index = 61;
        rig_fill(rig, index - 1, 9000);
        disk_mem_fail_at(rig->mem, n, KTH_ERR_NOSPACE);
        wal_compact(rig->wal, 30);
        (void)disk_mem_poll(rig->mem);
        disk_mem_fail_at(rig->mem, 0, KTH_OK);
        disk_mem_limit(rig->mem, disk_mem_used_bytes(rig->mem));
        while (wal_free_bytes(rig->wal) >= 9000 + WAL_RECORD_OVERHEAD && index < 100) {
            (void)rig_append(rig, index++, 1, 9000);
            (void)disk_mem_poll(rig->mem);
        }
        rig_run(rig, 3000);
        assert_false(disk_mem_exists(rig->mem, WAL_NAME_TMP));
        (void)teardown(state);
        (void)setup(state);
    }
}

LOG_TEST(few_segments_stay_open_however_many_are_read)
{
    struct wal_rig *rig = *state;
    rig_fill(rig, 200, 9000);
    for (uint64_t i = 1; i <= 200; i++) {
        assert_true(rig_reads(rig, i, 1, 9000));
        assert_true(rig_reads(rig, 201 - i, 1, 9000));
        assert_true(disk_mem_files_open(rig->mem) <= 10);
    }
    wal_compact(rig->wal, 150);
    (void)disk_mem_poll(rig->mem);
    assert_true(rig_reads(rig, 199, 1, 9000));
}

LOG_TEST(a_compacted_log_still_knows_where_it_ended)
{
    struct wal_rig *rig = *state;
    rig_fill(rig, 30, 9000);
    wal_compact(rig->wal, 31);
    rig_close(rig);
    assert_int_equal(rig_open(rig), KTH_OK);
    assert_int_equal(wal_last_index(rig->wal), 30);
    assert_true(wal_first_index(rig->wal) > 20);
}

LOG_TEST(a_full_disk_is_no_failure_and_space_is_used_when_it_returns)
{
    struct wal_rig *rig = *state;
    (void)disk_mem_poll(rig->mem);
    disk_mem_limit(rig->mem, 2 * RIG_SEGMENT_BYTES + 100);
    uint64_t index = 1;
    while (wal_free_bytes(rig->wal) >= 3000 + WAL_RECORD_OVERHEAD) {
        (void)rig_append(rig, index++, 1, 3000);
        (void)disk_mem_poll(rig->mem);
        assert_true(index < 100);
    }
    assert_true(index > 30);
    rig_run(rig, 3000);
    assert_int_equal(rig->note_count, 1);
    assert_non_null(strstr(rig->note, "disk"));
    assert_int_equal(rig->fatal_count, 0);
    assert_int_equal(rig->op_durable, index - 1);

    disk_mem_limit(rig->mem, UINT64_MAX);
    rig_run(rig, 3000);
    assert_int_equal(rig->note_count, 2);
    assert_true(wal_free_bytes(rig->wal) >= 3000 + WAL_RECORD_OVERHEAD);
    (void)rig_append(rig, index, 1, 3000);
    rig_close(rig);
    assert_int_equal(rig_open(rig), KTH_OK);
    assert_true(rig_told(rig, index, 1, 3000));
}

LOG_TEST(a_log_with_no_room_left_can_still_be_opened_reset_and_compacted)
{
    struct wal_rig *rig = *state;
    (void)disk_mem_poll(rig->mem);
    disk_mem_limit(rig->mem, 2 * RIG_SEGMENT_BYTES);
    uint64_t index = 1;
    while (wal_free_bytes(rig->wal) >= 3000 + WAL_RECORD_OVERHEAD) {
        (void)rig_append(rig, index++, 1, 3000);
        (void)disk_mem_poll(rig->mem);
        assert_true(index < 100);
    }
    rig_run(rig, 300);
    rig_close(rig);
    assert_int_equal(rig_open(rig), KTH_OK);
    assert_int_equal(rig->told_last, index - 1);
    (void)wal_reset(rig->wal, 500);
    rig_run(rig, 2000);
    assert_int_equal(rig->fatal_count, 0);
    assert_true(wal_free_bytes(rig->wal) >= 3000 + WAL_RECORD_OVERHEAD);
}

LOG_TEST(a_write_or_sync_that_fails_is_fatal_and_told_once)
{
    for (uint64_t n = 1; n <= 2; n++) {
        struct wal_rig *rig = *state;
        (void)rig_append(rig, 1, 1, 100);
        disk_mem_fail_at(rig->mem, n, KTH_ERR_IO);
        assert_true(disk_mem_poll_one(rig->mem, DISK_LANE_WRITER));
        assert_int_equal(rig->fatal_count, 1);
        (void)rig_append(rig, 2, 1, 100);
        (void)rig_append(rig, 3, 1, 100);
        (void)wal_reset(rig->wal, 10);
        rig_run(rig, 500);
        assert_int_equal(rig->fatal_count, 1);
        assert_int_equal(rig->op_durable, 0);
        (void)teardown(state);
        (void)setup(state);
    }
}

/* As file systems that copy on write, and quotas, say of bytes that are there already. What a sync that failed was to keep
 * is lost with the power, unless it is written again. */
LOG_TEST(a_write_or_sync_without_room_is_repeated_until_there_is_some)
{
    for (uint64_t n = 1; n <= 2; n++) {
        struct wal_rig *rig = *state;
        (void)disk_mem_poll(rig->mem);
        (void)rig_append(rig, 1, 1, 100);
        disk_mem_fail_at(rig->mem, n, KTH_ERR_NOSPACE);
        assert_true(disk_mem_poll_one(rig->mem, DISK_LANE_WRITER));
        assert_true(wal_is_stalled(rig->wal));
        assert_true(wal_lacks_space(rig->wal));
        assert_int_equal(rig->note_count, 1);
        (void)rig_append(rig, 2, 1, 100);
        assert_int_equal(disk_mem_queued(rig->mem, DISK_LANE_WRITER), 0);
        assert_int_equal(rig->op_durable, 0);
        rig_run(rig, 500);
        assert_int_equal(rig->op_durable, 2);
        assert_int_equal(rig->note_count, 2);
        assert_int_equal(rig->fatal_count, 0);
        assert_false(wal_lacks_space(rig->wal));
        rig_power_cycle(rig, DISK_MEM_KEEP_NONE, 1);
        assert_int_equal(rig_open(rig), KTH_OK);
        assert_true(rig_told(rig, 1, 1, 100));
        assert_true(rig_told(rig, 2, 1, 100));
        (void)teardown(state);
        (void)setup(state);
    }
}

LOG_TEST(a_segment_that_cannot_be_made_is_fatal)
{
    struct wal_rig *rig = *state;
    disk_mem_fail_at(rig->mem, 3, KTH_ERR_IO);
    (void)disk_mem_poll(rig->mem);
    assert_int_equal(rig->fatal_count, 1);
}

/* As when descriptors have run out: the next try comes soon. */
LOG_TEST(a_segment_is_made_later_if_something_was_short_that_comes_back)
{
    struct wal_rig *rig = *state;
    disk_mem_fail_at(rig->mem, 1, KTH_ERR_NOMEM);
    (void)disk_mem_poll(rig->mem);
    assert_int_equal(rig->note_count, 1);
    (void)rig_append(rig, 1, 1, 9000);
    uint64_t room = wal_free_bytes(rig->wal);
    rig_run(rig, 3000);
    assert_int_equal(rig->fatal_count, 0);
    assert_true(wal_free_bytes(rig->wal) > room);
}

LOG_TEST(entries_of_the_largest_size_fit_and_a_gap_is_a_bug)
{
    struct wal_rig *rig = *state;
    for (uint64_t i = 1; i <= 10; i++) {
        size_t size = 64 * 1024 - 8192 - WAL_RECORD_OVERHEAD;
        (void)disk_mem_poll(rig->mem);
        assert_true(wal_free_bytes(rig->wal) >= size + WAL_RECORD_OVERHEAD);
        (void)rig_append(rig, i, 1, size);
        assert_true(rig_reads(rig, i, 1, size));
    }
    expect_assert_failure(rig_append(rig, 12, 1, 10));
}

LOG_TEST(a_log_goes_on_with_segments_of_another_size)
{
    struct wal_rig *rig = *state;
    for (uint64_t i = 1; i <= 90; i++) {
        if (i % 30 == 0) {
            rig_close(rig);
            rig->segment_bytes = i == 30 ? 4 * RIG_SEGMENT_BYTES : RIG_SEGMENT_BYTES;
            assert_int_equal(rig_open(rig), KTH_OK);
            assert_int_equal(rig->told_last, i - 1);
        }
        (void)rig_append(rig, i, 1, 9000);
        (void)disk_mem_poll(rig->mem);
        if (i > 40) wal_compact(rig->wal, i - 40);
        (void)disk_mem_poll(rig->mem);
    }
    assert_int_equal(disk_mem_bytes(rig->mem, "wal-0000000000000007").size, 4 * RIG_SEGMENT_BYTES);
    assert_int_equal(wal_bytes_since(rig->wal, 90), 9048);
    rig_close(rig);
    assert_int_equal(rig_open(rig), KTH_OK);
    assert_int_equal(rig->told_last, 90);
    assert_true(rig->told_first > 1 && rig->told_first <= 50);
}

LOG_TEST(it_can_be_closed_while_the_disk_works_for_it)
{
    struct wal_rig *rig = *state;
    (void)rig_append(rig, 1, 1, 100);
    (void)rig_append(rig, 2, 1, 100);
    wal_close(rig->wal);
    rig->wal = NULL;
    (void)disk_mem_poll(rig->mem);
    assert_int_equal(rig->op_durable, 0);
    assert_int_equal(rig_open(rig), KTH_OK);
    assert_int_equal(rig->told_last, 1);
}
