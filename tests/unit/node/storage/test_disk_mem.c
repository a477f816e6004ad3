/* test_disk_mem.c - Tests that the in-memory disk loses what a real disk can lose. The crash
 * tests depend on this. */
#include <string.h>

#include "tests/unit/node/storage/wal_rig.h"

static struct error err;

static struct disk_file *file_make(struct disk_mem *mem, const char *name)
{
    struct disk *disk = disk_mem_disk(mem);
    struct disk_file *file = NULL;
    assert_int_equal(disk->ops->open(disk, name, DISK_OPEN_WRITE | DISK_OPEN_CREATE, &file, &err),
                     KTH_OK);
    return file;
}

static void fill(struct disk_mem *mem, struct disk_file *file, int byte, size_t size)
{
    static uint8_t bytes[8192];
    assert_true(size <= sizeof(bytes));
    memset(bytes, byte, size);
    struct slice piece = slice_of(bytes, size);
    assert_int_equal(disk_mem_disk(mem)->ops->write(file, 0, &piece, 1, &err), KTH_OK);
}

TEST(what_was_synced_survives_and_the_rest_does_not)
{
    struct disk_mem *mem = *state;
    struct disk *disk = disk_mem_disk(mem);
    struct disk_file *file = file_make(mem, "a");
    fill(mem, file, 1, 1024);
    assert_int_equal(disk->ops->sync(file, &err), KTH_OK);
    assert_int_equal(disk->ops->sync_dir(disk, &err), KTH_OK);
    fill(mem, file, 2, 2048);
    disk->ops->close(file);
    disk->ops->close(file_make(mem, "b"));

    disk_mem_power_off(mem);
    assert_int_equal(disk->ops->open(disk, "a", DISK_OPEN_READ, &file, &err), KTH_ERR_IO);
    disk_mem_power_on(mem, DISK_MEM_KEEP_NONE, 0);
    struct slice bytes = disk_mem_bytes(mem, "a");
    assert_int_equal(bytes.size, 1024);
    assert_int_equal(bytes.data[0], 1);
    assert_int_equal(bytes.data[1023], 1);
    assert_false(disk_mem_exists(mem, "b"));
}

TEST(sectors_survive_one_by_one_and_the_seed_decides)
{
    struct disk_mem *mem = *state;
    struct disk *disk = disk_mem_disk(mem);
    unsigned kept[2] = {0, 0};
    for (int round = 0; round < 2; round++) {
        struct disk_file *file = file_make(mem, "a");
        fill(mem, file, 0, 8192);
        (void)disk->ops->sync(file, &err);
        (void)disk->ops->sync_dir(disk, &err);
        fill(mem, file, 7, 8192);
        disk->ops->close(file);
        disk_mem_power_off(mem);
        disk_mem_power_on(mem, DISK_MEM_KEEP_SOME, 42);
        struct slice bytes = disk_mem_bytes(mem, "a");
        assert_int_equal(bytes.size, 8192);
        for (unsigned i = 0; i < 16; i++) {
            const uint8_t *sector = bytes.data + (size_t)i * DISK_MEM_SECTOR;
            assert_int_equal(sector[0], sector[DISK_MEM_SECTOR - 1]);
            kept[round] |= sector[0] == 7 ? 1u << i : 0;
        }
        assert_int_equal(disk->ops->remove(disk, "a", &err), KTH_OK);
    }
    assert_int_not_equal(kept[0], 0);
    assert_int_not_equal(kept[0], 0xffff);
    assert_int_equal(kept[0], kept[1]);
}

TEST(a_rename_waits_for_the_sync_of_the_folder)
{
    struct disk_mem *mem = *state;
    struct disk *disk = disk_mem_disk(mem);
    struct disk_file *file = file_make(mem, "old");
    fill(mem, file, 1, 10);
    (void)disk->ops->sync(file, &err);
    (void)disk->ops->sync_dir(disk, &err);
    disk->ops->close(file);
    assert_int_equal(disk->ops->rename(disk, "old", "new", &err), KTH_OK);
    assert_false(disk_mem_exists(mem, "old"));
    disk_mem_power_off(mem);
    disk_mem_power_on(mem, DISK_MEM_KEEP_NONE, 0);
    assert_true(disk_mem_exists(mem, "old"));
    assert_false(disk_mem_exists(mem, "new"));

    assert_int_equal(disk->ops->rename(disk, "old", "new", &err), KTH_OK);
    assert_int_equal(disk->ops->sync_dir(disk, &err), KTH_OK);
    disk_mem_power_off(mem);
    disk_mem_power_on(mem, DISK_MEM_KEEP_NONE, 0);
    assert_int_equal(disk_mem_bytes(mem, "new").size, 10);
}

TEST(faults_come_at_the_call_that_was_named)
{
    struct disk_mem *mem = *state;
    struct disk *disk = disk_mem_disk(mem);
    struct disk_file *file = file_make(mem, "a");
    disk_mem_fail_at(mem, 2, KTH_ERR_NOSPACE);
    fill(mem, file, 1, 10);
    assert_int_equal(disk->ops->sync(file, &err), KTH_ERR_NOSPACE);
    assert_int_equal(disk->ops->sync(file, &err), KTH_OK);
    disk_mem_power_off_at(mem, 1);
    assert_int_equal(disk->ops->sync(file, &err), KTH_ERR_IO);
    assert_true(disk_mem_is_off(mem));
    disk->ops->close(file);
}

TEST(a_full_disk_takes_nothing_more_but_lets_files_be_overwritten)
{
    struct disk_mem *mem = *state;
    struct disk *disk = disk_mem_disk(mem);
    struct disk_file *file = file_make(mem, "a");
    disk_mem_limit(mem, 1000);
    fill(mem, file, 1, 1000);
    struct slice more = slice_text("x");
    assert_int_equal(disk->ops->write(file, 1000, &more, 1, &err), KTH_ERR_NOSPACE);
    fill(mem, file, 2, 1000);
    uint64_t left = 1;
    assert_int_equal(disk->ops->free_bytes(disk, &left, &err), KTH_OK);
    assert_int_equal(left, 0);
    disk->ops->close(file);
}

static void count_up(struct disk_work *work)
{
    (*(int *)work->context)++;
}

TEST(work_waits_for_a_poll_and_keeps_its_order)
{
    struct disk_mem *mem = *state;
    struct disk *disk = disk_mem_disk(mem);
    int first = 0;
    int second = 0;
    struct disk_work a = {.run = count_up, .done = count_up, .context = &first};
    struct disk_work b = {.run = count_up, .done = count_up, .context = &second};
    disk->ops->run(disk, DISK_LANE_WRITER, &a);
    disk->ops->run(disk, DISK_LANE_WRITER, &b);
    assert_int_equal(first, 0);
    assert_int_equal(disk_mem_queued(mem, DISK_LANE_WRITER), 2);
    assert_true(disk_mem_poll_one(mem, DISK_LANE_WRITER));
    assert_int_equal(first, 2);
    assert_int_equal(second, 0);
    assert_int_equal(disk_mem_poll(mem), 1);
    assert_int_equal(second, 2);
    assert_false(disk_mem_poll_one(mem, DISK_LANE_WRITER));
}

EACH_TEST_WITH(disk_setup, disk_teardown)
