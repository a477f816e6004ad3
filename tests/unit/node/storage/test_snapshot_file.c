/* test_snapshot_file.c - Tests that snapshot files are written atomically and corruption is
 * detected. */
#include <string.h>

#include "node/storage/snapshot_file.h"
#include "tests/unit/node/storage/wal_rig.h"

#define PIECES 7u

static struct error err;
static struct snapshot_meta found; /* large: kept off the stack */

static struct snapshot_meta *meta_of(uint64_t index)
{
    static struct snapshot_meta meta;
    meta = (struct snapshot_meta){
        .index = index,
        .term = index / 10 + 1,
        .configuration_index = 1,
        .configuration_size = 100,
        .digest = index * 77,
    };
    memset(meta.configuration, (int)index, 100);
    return &meta;
}

/* Piece @number of the snapshot of @index; the second one is empty. */
static struct slice piece_of(uint64_t index, size_t number)
{
    static uint8_t bytes[20000];
    size_t size = number == 1 ? 0 : 500 + number * 2500;
    memset(bytes, (int)(index + number), size);
    return slice_of(bytes, size);
}

static enum kth_status take(struct disk_mem *mem, uint64_t index)
{
    struct snapshot_writer *writer = NULL;
    uint64_t file_bytes = 0;
    enum kth_status status =
        snapshot_writer_open(disk_mem_disk(mem), meta_of(index), &writer, &err);
    if (status != KTH_OK) return status;
    for (size_t i = 0; i < PIECES; i++) {
        status = snapshot_writer_put(writer, piece_of(index, i), &err);
        if (status == KTH_OK) continue;
        snapshot_writer_abort(writer);
        return status;
    }
    status = snapshot_writer_commit(writer, &file_bytes, &err);
    if (status == KTH_OK) assert_true(file_bytes > 20000);
    return status;
}

/* Reads @reader to the end and compares; the status that stopped it. Closes it. */
static enum kth_status read_all(struct snapshot_reader *reader, uint64_t index)
{
    enum kth_status status = KTH_OK;
    bool end = false;
    size_t count = 0;
    while (status == KTH_OK && !end) {
        struct slice piece;
        status = snapshot_reader_next(reader, &piece, &end, &err);
        if (status == KTH_OK && !end) {
            assert_true(slice_equal(piece, piece_of(index, count)));
            count++;
        }
    }
    snapshot_reader_close(reader);
    if (status == KTH_OK) assert_int_equal(count, PIECES);
    return status;
}

static enum kth_status check(struct disk_mem *mem, uint64_t index)
{
    struct snapshot_reader *reader = NULL;
    enum kth_status status = snapshot_reader_open(disk_mem_disk(mem), index, &reader, &found, &err);
    if (status != KTH_OK) return status;
    return read_all(reader, index);
}

TEST(a_snapshot_comes_back_as_it_was_written)
{
    struct disk_mem *mem = *state;
    assert_int_equal(snapshot_newest(disk_mem_disk(mem), &found, &err), KTH_ERR_NOT_FOUND);
    assert_int_equal(take(mem, 42), KTH_OK);
    assert_int_equal(check(mem, 42), KTH_OK);
    assert_int_equal(snapshot_newest(disk_mem_disk(mem), &found, &err), KTH_OK);
    assert_int_equal(found.index, 42);
    assert_int_equal(found.term, 5);
    assert_int_equal(found.configuration_index, 1);
    assert_int_equal(found.configuration_size, 100);
    assert_int_equal(found.configuration[99], 42);
    assert_int_equal(found.digest, 42 * 77);
    assert_int_equal(found.file_bytes, disk_mem_bytes(mem, "snapshot-000000000000002a").size);
}

TEST(work_on_a_whole_snapshot_ends_when_the_replica_stops)
{
    struct disk_mem *mem = *state;
    assert_int_equal(take(mem, 42), KTH_OK);
    atomic_store(&disk_mem_disk(mem)->stops, true);
    assert_int_equal(take(mem, 43), KTH_ERR_CLOSED);
    assert_false(disk_mem_exists(mem, "snapshot.tmp"));
    assert_int_equal(check(mem, 42), KTH_ERR_CLOSED);
}

TEST(the_newest_is_found_and_older_ones_are_removed)
{
    struct disk_mem *mem = *state;
    struct disk *disk = disk_mem_disk(mem);
    assert_int_equal(take(mem, 9), KTH_OK);
    assert_int_equal(take(mem, 300), KTH_OK);
    assert_int_equal(take(mem, 20), KTH_OK);
    assert_int_equal(snapshot_newest(disk, &found, &err), KTH_OK);
    assert_int_equal(found.index, 300);
    assert_int_equal(snapshot_remove_older(disk, 300, &err), KTH_OK);
    assert_int_equal(check(mem, 9), KTH_ERR_NOT_FOUND);
    assert_int_equal(check(mem, 20), KTH_ERR_NOT_FOUND);
    assert_int_equal(check(mem, 300), KTH_OK);
    assert_int_equal(snapshot_remove_older(disk, 300, &err), KTH_OK);
}

TEST(a_crash_at_any_call_leaves_the_old_snapshot_or_the_whole_new_one)
{
    bool seen_old = false;
    bool seen_new = false;
    for (uint64_t n = 1; n <= 20; n++) {
        for (uint64_t seed = 0; seed < 6; seed++) {
            struct disk_mem *mem = disk_mem_new();
            assert_int_equal(take(mem, 5), KTH_OK);
            disk_mem_power_off_at(mem, n);
            bool done = take(mem, 6) == KTH_OK;
            disk_mem_power_off(mem);
            disk_mem_power_on(mem, DISK_MEM_KEEP_SOME, seed);
            assert_int_equal(snapshot_newest(disk_mem_disk(mem), &found, &err), KTH_OK);
            assert_false(disk_mem_exists(mem, "snapshot.tmp"));
            assert_true(found.index == 6 || (!done && found.index == 5));
            assert_int_equal(check(mem, found.index), KTH_OK);
            seen_old = seen_old || found.index == 5;
            seen_new = seen_new || found.index == 6;
            disk_mem_free(mem);
        }
    }
    assert_true(seen_old && seen_new);
}

TEST(temporary_files_of_a_crash_are_removed)
{
    struct disk_mem *mem = *state;
    struct disk *disk = disk_mem_disk(mem);
    static const char *const names[] = {"snapshot.tmp", "received.tmp"};
    for (size_t i = 0; i < 2; i++) {
        struct disk_file *file = NULL;
        assert_int_equal(
            disk->ops->open(disk, names[i], DISK_OPEN_WRITE | DISK_OPEN_CREATE, &file, &err),
            KTH_OK);
        disk->ops->close(file);
    }
    assert_int_equal(snapshot_newest(disk, &found, &err), KTH_ERR_NOT_FOUND);
    assert_false(disk_mem_exists(mem, "snapshot.tmp"));
    assert_false(disk_mem_exists(mem, "received.tmp"));
}

TEST(no_flipped_bit_goes_unseen)
{
    struct disk_mem *mem = *state;
    static const char name[] = "snapshot-0000000000000011";
    assert_int_equal(take(mem, 17), KTH_OK);
    size_t size = disk_mem_bytes(mem, name).size;
    for (size_t offset = 0; offset < size; offset += offset < 5000 ? 53 : 301) {
        disk_mem_flip(mem, name, offset, (unsigned)offset % 8);
        enum kth_status status = check(mem, 17);
        assert_true(status == KTH_ERR_CORRUPT || status == KTH_ERR_VERSION);
        disk_mem_flip(mem, name, offset, (unsigned)offset % 8);
    }
    assert_int_equal(check(mem, 17), KTH_OK);
}

TEST(a_snapshot_that_is_cut_off_or_too_long_is_refused)
{
    struct disk_mem *mem = *state;
    struct disk *disk = disk_mem_disk(mem);
    static const char name[] = "snapshot-0000000000000011";
    struct disk_file *file = NULL;
    assert_int_equal(take(mem, 17), KTH_OK);
    size_t size = disk_mem_bytes(mem, name).size;
    assert_int_equal(disk->ops->open(disk, name, DISK_OPEN_WRITE, &file, &err), KTH_OK);
    assert_int_equal(disk->ops->truncate(file, size + 1, &err), KTH_OK);
    assert_int_equal(check(mem, 17), KTH_ERR_CORRUPT);
    for (size_t cut = size - 1; cut > 1000; cut = cut * 9 / 10) {
        assert_int_equal(disk->ops->truncate(file, cut, &err), KTH_OK);
        assert_int_equal(check(mem, 17), KTH_ERR_CORRUPT);
    }
    disk->ops->close(file);
    assert_int_equal(snapshot_newest(disk, &found, &err), KTH_ERR_CORRUPT);
    assert_non_null(strstr(err.text, name));
    assert_non_null(strstr(err.text, "kathikond --rejoin"));
}

TEST(a_full_disk_ends_the_writing_and_leaves_nothing_behind)
{
    struct disk_mem *mem = *state;
    disk_mem_limit(mem, 20000);
    assert_int_equal(take(mem, 17), KTH_ERR_NOSPACE);
    assert_int_equal(disk_mem_used_bytes(mem), 0);
    disk_mem_limit(mem, UINT64_MAX);
    assert_int_equal(take(mem, 17), KTH_OK);
}

/* Sends the snapshot of @index from @from to a receiver of @to in small parts; flips one bit of the
 * byte at @flip_at if that is within the file. */
static struct snapshot_receiver *transfer(struct disk_mem *from, struct disk_mem *to,
                                          uint64_t index, uint64_t flip_at)
{
    struct snapshot_reader *reader = NULL;
    struct snapshot_receiver *receiver = NULL;
    uint8_t part[1000];
    size_t size = 1;
    assert_int_equal(snapshot_reader_open(disk_mem_disk(from), index, &reader, &found, &err),
                     KTH_OK);
    assert_int_equal(snapshot_receiver_open(disk_mem_disk(to), &receiver, &err), KTH_OK);
    for (uint64_t offset = 0; size > 0; offset += size) {
        assert_int_equal(snapshot_raw_read(reader, offset, part, sizeof(part), &size, &err),
                         KTH_OK);
        if (flip_at >= offset && flip_at - offset < size) part[flip_at - offset] ^= 4;
        assert_int_equal(snapshot_receiver_put(receiver, slice_of(part, size), &err), KTH_OK);
    }
    snapshot_reader_close(reader);
    return receiver;
}

TEST(a_snapshot_can_be_sent_checked_read_and_then_kept)
{
    struct disk_mem *mem = *state;
    struct disk_mem *other = disk_mem_new();
    assert_int_equal(take(mem, 17), KTH_OK);
    struct snapshot_receiver *receiver = transfer(mem, other, 17, UINT64_MAX);
    assert_int_equal(snapshot_receiver_verify(receiver, &found, &err), KTH_OK);
    assert_int_equal(found.index, 17);
    struct snapshot_reader *reader = NULL;
    assert_int_equal(snapshot_receiver_read(receiver, &reader, &err), KTH_OK);
    assert_int_equal(read_all(reader, 17), KTH_OK);
    assert_int_equal(check(other, 17), KTH_ERR_NOT_FOUND);
    assert_int_equal(snapshot_receiver_commit(receiver, &err), KTH_OK);
    disk_mem_power_off(other);
    disk_mem_power_on(other, DISK_MEM_KEEP_NONE, 0);
    assert_int_equal(check(other, 17), KTH_OK);
    disk_mem_free(other);
}

TEST(a_receiver_refuses_damage_and_removes_the_file)
{
    struct disk_mem *mem = *state;
    assert_int_equal(take(mem, 17), KTH_OK);
    size_t size = disk_mem_bytes(mem, "snapshot-0000000000000011").size;
    for (size_t flip = 0; flip < size; flip += 2503) {
        struct disk_mem *other = disk_mem_new();
        struct snapshot_receiver *receiver = transfer(mem, other, 17, flip);
        enum kth_status status = snapshot_receiver_verify(receiver, &found, &err);
        assert_true(status == KTH_ERR_CORRUPT || status == KTH_ERR_VERSION);
        assert_false(disk_mem_exists(other, "received.tmp"));
        snapshot_receiver_abort(receiver);
        disk_mem_free(other);
    }
}

EACH_TEST_WITH(disk_setup, disk_teardown)
