/* test_term_vote.c - Tests how the term, vote and node identity survive crashes and corruption. */
#include <string.h>

#include "node/storage/identity.h"
#include "node/storage/term_vote.h"
#include "tests/unit/node/storage/wal_rig.h"

static struct error err;

static void power_cycle(struct disk_mem *mem, enum disk_mem_tear tear, uint64_t seed)
{
    disk_mem_power_off(mem);
    disk_mem_power_on(mem, tear, seed);
}

static struct term_vote written(struct disk_mem *mem, uint64_t term, uint64_t voted_for)
{
    struct term_vote term_vote;
    assert_int_equal(term_vote_open(&term_vote, disk_mem_disk(mem), &err), KTH_OK);
    assert_int_equal(term_vote_write(&term_vote, term, voted_for, &err), KTH_OK);
    return term_vote;
}

TEST(a_new_folder_has_term_zero_and_no_vote)
{
    struct term_vote term_vote;
    assert_int_equal(term_vote_open(&term_vote, disk_mem_disk(*state), &err), KTH_OK);
    assert_int_equal(term_vote.term, 0);
    assert_int_equal(term_vote.voted_for, 0);
    assert_false(disk_mem_exists(*state, "meta-a"));
}

TEST(the_last_values_are_read_back_after_a_power_failure)
{
    for (uint64_t i = 1; i <= 5; i++) {
        struct term_vote term_vote = written(*state, i * 3, i);
        power_cycle(*state, DISK_MEM_KEEP_NONE, 0);
        assert_int_equal(term_vote_open(&term_vote, disk_mem_disk(*state), &err), KTH_OK);
        assert_int_equal(term_vote.term, i * 3);
        assert_int_equal(term_vote.voted_for, i);
    }
}

/* What was acknowledged before holds, or what was being written; never less, never a mixture. */
TEST(a_crash_at_any_call_leaves_the_old_vote_or_the_new_one)
{
    for (uint64_t before = 0; before <= 2; before++) {
        for (uint64_t n = 1; n <= 20; n++) {
            for (uint64_t seed = 0; seed < 8; seed++) {
                struct disk_mem *mem = disk_mem_new();
                struct term_vote term_vote;
                assert_int_equal(term_vote_open(&term_vote, disk_mem_disk(mem), &err), KTH_OK);
                for (uint64_t i = 1; i <= before; i++) {
                    assert_int_equal(term_vote_write(&term_vote, i, i, &err), KTH_OK);
                }
                disk_mem_power_off_at(mem, n);
                bool done = term_vote_write(&term_vote, 10, 3, &err) == KTH_OK;
                power_cycle(mem, DISK_MEM_KEEP_SOME, seed);
                assert_int_equal(term_vote_open(&term_vote, disk_mem_disk(mem), &err), KTH_OK);
                bool is_new = term_vote.term == 10 && term_vote.voted_for == 3;
                bool is_old = term_vote.term == before && term_vote.voted_for == before;
                assert_true(is_new || (is_old && !done));
                /* After the repair, the file can be written and opened again. */
                assert_int_equal(term_vote_write(&term_vote, 11, 0, &err), KTH_OK);
                assert_int_equal(term_vote_open(&term_vote, disk_mem_disk(mem), &err), KTH_OK);
                assert_int_equal(term_vote.term, 11);
                disk_mem_free(mem);
            }
        }
    }
}

TEST(a_kill_and_then_a_power_failure_lose_no_vote)
{
    for (uint64_t n = 1; n <= 14; n++) {
        for (uint64_t m = 1; m <= 8; m++) {
            struct disk_mem *mem = disk_mem_new();
            struct term_vote term_vote;
            assert_int_equal(term_vote_open(&term_vote, disk_mem_disk(mem), &err), KTH_OK);
            disk_mem_power_off_at(mem, n);
            (void)term_vote_write(&term_vote, 1, 1, &err);
            power_cycle(mem, DISK_MEM_KEEP_ALL, 0);
            assert_int_equal(term_vote_open(&term_vote, disk_mem_disk(mem), &err), KTH_OK);
            disk_mem_power_off_at(mem, m);
            uint64_t term = term_vote.term;
            if (term_vote_write(&term_vote, 2, 2, &err) == KTH_OK) term = 2;
            power_cycle(mem, DISK_MEM_KEEP_NONE, 0);
            assert_int_equal(term_vote_open(&term_vote, disk_mem_disk(mem), &err), KTH_OK);
            assert_true(term_vote.term >= term);
            disk_mem_free(mem);
        }
    }
}

/* After a sync that failed the page cache shows what is not on the disk (seed 60000314 of the simulator). */
TEST(what_a_failed_sync_left_is_stored_before_it_counts)
{
    static const char *const names[] = {"meta-a", "meta-b"};
    for (uint64_t n = 1; n <= 10; n++) {
        for (size_t damaged = 0; damaged < 2; damaged++) {
            struct disk_mem *mem = disk_mem_new();
            struct term_vote term_vote = written(mem, 1, 1);
            disk_mem_fail_at(mem, n, KTH_ERR_IO);
            (void)term_vote_write(&term_vote, 2, 2, &err);
            disk_mem_fail_at(mem, 0, KTH_OK);
            assert_int_equal(term_vote_open(&term_vote, disk_mem_disk(mem), &err), KTH_OK);
            uint64_t term = term_vote.term;
            power_cycle(mem, DISK_MEM_KEEP_NONE, 0);
            disk_mem_flip(mem, names[damaged], 20, 3);
            assert_int_equal(term_vote_open(&term_vote, disk_mem_disk(mem), &err), KTH_OK);
            assert_int_equal(term_vote.term, term);
            disk_mem_free(mem);
        }
    }
}

TEST(either_file_may_be_damaged_or_missing_and_is_mended)
{
    struct disk_mem *mem = *state;
    struct disk *disk = disk_mem_disk(mem);
    static const char *const names[] = {"meta-a", "meta-b"};
    struct term_vote term_vote = written(mem, 7, 2);
    for (size_t i = 0; i < 2; i++) {
        disk_mem_flip(mem, names[i], 20, 3);
        assert_int_equal(term_vote_open(&term_vote, disk, &err), KTH_OK);
        assert_int_equal(term_vote.term, 7);
        assert_int_equal(term_vote.voted_for, 2);
        assert_int_equal(disk->ops->remove(disk, names[i], &err), KTH_OK);
        assert_int_equal(term_vote_open(&term_vote, disk, &err), KTH_OK);
        assert_int_equal(term_vote.voted_for, 2);
        assert_true(disk_mem_exists(mem, names[i]));
    }
}

TEST(both_damaged_is_refused_and_says_what_to_do)
{
    struct term_vote term_vote = written(*state, 7, 2);
    disk_mem_flip(*state, "meta-a", 40, 1);
    disk_mem_flip(*state, "meta-b", 511, 1);
    assert_int_equal(term_vote_open(&term_vote, disk_mem_disk(*state), &err), KTH_ERR_CORRUPT);
    assert_non_null(strstr(err.text, "kathikond --rejoin"));
}

TEST(an_old_copy_that_was_put_back_is_refused)
{
    struct disk_mem *mem = *state;
    struct disk *disk = disk_mem_disk(mem);
    struct term_vote term_vote = written(mem, 1, 1);
    struct slice bytes = disk_mem_bytes(mem, "meta-b");
    uint8_t old[512];
    assert_int_equal(bytes.size, sizeof(old));
    memcpy(old, bytes.data, sizeof(old));
    assert_int_equal(term_vote_write(&term_vote, 2, 2, &err), KTH_OK);
    assert_int_equal(term_vote_write(&term_vote, 3, 3, &err), KTH_OK);
    struct disk_file *file = NULL;
    struct slice piece = slice_of(old, sizeof(old));
    assert_int_equal(disk->ops->open(disk, "meta-b", DISK_OPEN_WRITE, &file, &err), KTH_OK);
    assert_int_equal(disk->ops->write(file, 0, &piece, 1, &err), KTH_OK);
    disk->ops->close(file);
    assert_int_equal(term_vote_open(&term_vote, disk, &err), KTH_ERR_CORRUPT);
}

TEST(a_term_never_goes_back)
{
    struct term_vote term_vote = written(*state, 7, 2);
    expect_assert_failure((void)term_vote_write(&term_vote, 6, 2, &err));
}

TEST(an_identity_is_read_back_and_survives_a_crash_at_any_call)
{
    struct disk *disk = disk_mem_disk(*state);
    struct identity identity = {.cluster_id = 0, .node_id = 3, .founding = true};
    assert_int_equal(identity_read(disk, &identity, &err), KTH_ERR_NOT_FOUND);
    assert_int_equal(identity_write(disk, &identity, &err), KTH_OK);
    for (uint64_t n = 1; n <= 12; n++) {
        struct identity next = {.cluster_id = n, .node_id = 3};
        disk_mem_power_off_at(*state, n);
        bool done = identity_write(disk, &next, &err) == KTH_OK;
        power_cycle(*state, DISK_MEM_KEEP_SOME, n);
        struct identity found;
        assert_int_equal(identity_read(disk, &found, &err), KTH_OK);
        assert_int_equal(found.node_id, 3);
        assert_true(found.cluster_id == n || (!done && found.cluster_id == identity.cluster_id));
        assert_int_equal(found.founding, found.cluster_id == 0);
        identity = found;
    }
}

TEST(the_id_of_a_cluster_tells_out_of_which_one_it_was_forced)
{
    static const uint64_t ids[] = {0x893ae1985adf1234, 1, UINT64_MAX, UINT64_MAX - 5};
    struct disk *disk = disk_mem_disk(*state);
    for (size_t i = 0; i < sizeof(ids) / sizeof(*ids); i++) {
        uint64_t id = ids[i];
        for (uint64_t step = 0; step < 16;
             step++) { /* forced again, before the old nodes hear of it */
            uint64_t next = cluster_id_after(id, step % 2 == 0 ? step : UINT64_MAX - step);
            assert_int_not_equal(next, 0);
            assert_true(cluster_id_is_after(next, id));
            assert_true(cluster_id_is_after(next, ids[i]));
            assert_false(cluster_id_is_after(id, next));
            id = next;
        }
        assert_false(cluster_id_is_after(id, id));
        assert_false(cluster_id_is_after(id ^ (uint64_t)1 << 60, id));
    }
    struct identity identity = {.cluster_id = 9, .node_id = 1, .left_by = ids[0]};
    struct identity found;
    assert_int_equal(identity_write(disk, &identity, &err), KTH_OK);
    assert_int_equal(identity_read(disk, &found, &err), KTH_OK);
    assert_true(found.left_by == ids[0]);
}

TEST(a_damaged_or_missing_identity_beside_data_is_refused)
{
    struct disk *disk = disk_mem_disk(*state);
    struct identity identity = {.cluster_id = 9, .node_id = 1};
    assert_int_equal(identity_write(disk, &identity, &err), KTH_OK);
    (void)written(*state, 1, 1);
    disk_mem_flip(*state, "identity", 17, 0);
    assert_int_equal(identity_read(disk, &identity, &err), KTH_ERR_CORRUPT);
    assert_int_equal(disk->ops->remove(disk, "identity", &err), KTH_OK);
    assert_int_equal(identity_read(disk, &identity, &err), KTH_ERR_CORRUPT);
    assert_non_null(strstr(err.text, "identity"));
}

EACH_TEST_WITH(disk_setup, disk_teardown)

TEST(a_bad_sector_under_one_copy_loses_no_vote)
{
    struct term_vote term_vote = written(*state, 3, 1);
    assert_true(disk_mem_bad_sector(*state, "meta-b", 0));
    assert_int_equal(term_vote_write(&term_vote, 4, 2, &err), KTH_OK);
    for (int i = 0; i < 2; i++) {
        power_cycle(*state, DISK_MEM_KEEP_NONE, 0);
        assert_true(disk_mem_bad_sector(*state, i == 0 ? "meta-a" : "meta-b", 0));
        assert_int_equal(term_vote_open(&term_vote, disk_mem_disk(*state), &err), KTH_OK);
        assert_int_equal(term_vote.term, 4);
        assert_int_equal(term_vote.voted_for, 2);
    }
    assert_true(disk_mem_bad_sector(*state, "meta-a", 0));
    assert_true(disk_mem_bad_sector(*state, "meta-b", 0));
    assert_int_equal(term_vote_open(&term_vote, disk_mem_disk(*state), &err), KTH_ERR_IO);
}
