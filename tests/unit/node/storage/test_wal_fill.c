/* test_wal_fill.c - Tests the first segments of a log, which are filled with zeros as they are used. */
#include "tests/unit/node/storage/wal_rig.h"

#define MIB (1024u * 1024)

static const struct disk_ops *plain;
static struct disk_ops ops;
static uint64_t highest_end; /* Of all writes, in any file. */
static unsigned extensions;  /* How many writes have raised highest_end. */

static enum kth_status watch_write(struct disk_file *file, uint64_t offset,
                                   const struct slice *pieces, size_t count, struct error *err)
{
    uint64_t end = offset;
    for (size_t i = 0; i < count; i++) {
        end += pieces[i].size;
    }
    if (end > highest_end) {
        highest_end = end;
        extensions++;
    }
    return plain->write(file, offset, pieces, count, err);
}

static int setup(void **state)
{
    struct wal_rig *rig = rig_new();
    struct disk *disk = disk_mem_disk(rig->mem);
    plain = disk->ops;
    ops = *plain;
    ops.write = watch_write;
    disk->ops = &ops;
    highest_end = extensions = 0;
    rig->segment_bytes = 4 * MIB;
    *state = rig;
    return 0;
}

static int teardown(void **state)
{
    rig_free(*state);
    return 0;
}

RIG_TEST(a_new_log_reserves_two_segments_and_fills_them_in_steps, setup, teardown)
{
    struct wal_rig *rig = *state;
    assert_int_equal(rig_open(rig), KTH_OK);
    (void)disk_mem_poll(rig->mem);
    assert_int_equal(disk_mem_used_bytes(rig->mem), 8 * MIB);
    assert_int_equal(highest_end, MIB);
    rig_fill(rig, 50, 50000);
    assert_int_equal(highest_end, 3 * MIB);
    assert_int_equal(extensions, 3);
}

static enum kth_status reserve_nothing(struct disk_file *file, uint64_t size, struct error *err)
{
    (void)file;
    (void)size;
    (void)err;
    return KTH_OK;
}

RIG_TEST(zeros_reserve_the_space_if_the_file_system_cannot_preallocate, setup, teardown)
{
    struct wal_rig *rig = *state;
    ops.reserve = reserve_nothing;
    assert_int_equal(rig_open(rig), KTH_OK);
    (void)disk_mem_poll(rig->mem);
    assert_int_equal(disk_mem_used_bytes(rig->mem), 8 * MIB);
}

static uint64_t reported_end;

static uint64_t report_wrong_end(struct disk_file *file, uint64_t size)
{
    (void)file;
    (void)size;
    return reported_end;
}

RIG_TEST(recovery_keeps_records_that_are_reported_as_unwritten, setup, teardown)
{
    struct wal_rig *rig = *state;
    rig->segment_bytes = RIG_SEGMENT_BYTES;
    assert_int_equal(rig_open(rig), KTH_OK);
    rig_fill(rig, 30, 3000);
    ops.written_end = report_wrong_end;
    for (reported_end = 0; reported_end < RIG_SEGMENT_BYTES; reported_end += 4000) {
        rig_close(rig);
        assert_int_equal(rig_open(rig), KTH_OK);
        for (uint64_t index = 1; index <= 30; index++) {
            assert_true(rig_told(rig, index, 1, 3000));
        }
    }
}
