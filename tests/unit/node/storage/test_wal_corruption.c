/* test_wal_corruption.c - Tests that corruption of synced data makes the log fail to open, and
 * never silently truncates it. */
#include <stdio.h>
#include <string.h>
#include <xxhash.h>

#include "node/storage/wal/wal_format.h"
#include "tests/unit/node/storage/wal_rig.h"

#define LOG_TEST(name) RIG_TEST(name, setup, teardown)

#define LAST      40u
#define SIZE(i)   ((size_t)((i)*251 % 7000))
#define SEGMENTS  4u /* with entries */
#define WAL_FIRST "wal-0000000000000001"

/* A log of a few segments, all of it durable and marked. */
static int setup(void **state)
{
    struct wal_rig *rig = rig_new();
    *state = rig;
    if (rig_open(rig) != KTH_OK) return 1;
    for (uint64_t i = 1; i <= LAST; i++) {
        (void)disk_mem_poll(rig->mem);
        (void)rig_append(rig, i, 1, SIZE(i));
    }
    rig_run(rig, 500);
    rig_close(rig);
    return 0;
}

static int teardown(void **state)
{
    rig_free(*state);
    return 0;
}

static bool whole(const struct wal_rig *rig)
{
    if (rig->told_first != 1 || rig->told_last != LAST) return false;
    for (uint64_t i = 1; i <= LAST; i++) {
        if (!rig_told(rig, i, 1, SIZE(i))) return false;
    }
    return true;
}

/* Checks that opening the log fails with a message that names @name and says what to do. */
static void refused(struct wal_rig *rig, const char *name)
{
    assert_int_equal(rig_open(rig), KTH_ERR_CORRUPT);
    assert_non_null(strstr(rig->err.text, name));
    assert_non_null(strstr(rig->err.text, "kathikond --rejoin"));
}

LOG_TEST(the_log_of_these_tests_is_whole_and_of_some_segments)
{
    struct wal_rig *rig = *state;
    assert_int_equal(rig_open(rig), KTH_OK);
    assert_true(whole(rig));
    assert_true(disk_mem_exists(rig->mem, "wal-0000000000000004"));
    assert_int_equal(rig->note_count, 0);
}

/* Whatever single bit is wrong: the log is whole, or it is refused. */
LOG_TEST(no_flipped_bit_loses_an_entry)
{
    struct wal_rig *rig = *state;
    unsigned refusals = 0;
    for (unsigned segment = 1; segment <= SEGMENTS; segment++) {
        char name[WAL_NAME_SIZE];
        wal_name(segment, name);
        for (uint64_t offset = segment; offset < RIG_SEGMENT_BYTES; offset += 97) {
            disk_mem_flip(rig->mem, name, offset, (unsigned)offset % 8);
            enum kth_status status = rig_open(rig);
            if (status == KTH_OK) {
                if (!whole(rig)) print_error("lost: %s offset %u\n", name, (unsigned)offset);
                assert_true(whole(rig));
                rig_close(rig);
            } else {
                assert_int_equal(status, KTH_ERR_CORRUPT);
                refusals++;
            }
            /* Recovery may have wiped the flipped bit where there was nothing. */
            (void)teardown(state);
            assert_int_equal(setup(state), 0);
            rig = *state;
        }
    }
    assert_in_range(refusals, 1000, 2700);
}

LOG_TEST(a_flipped_bit_in_a_closed_segment_is_refused)
{
    struct wal_rig *rig = *state;
    disk_mem_flip(rig->mem, WAL_FIRST, 20000, 3);
    refused(rig, WAL_FIRST);
    disk_mem_flip(rig->mem, WAL_FIRST, 20000, 3);
    assert_int_equal(rig_open(rig), KTH_OK);
    assert_true(whole(rig));
}

/* Where the last entry lies. */
static uint64_t last_entry_find(struct wal_rig *rig, char *name)
{
    uint64_t found = 0;
    for (unsigned segment = 1; segment <= SEGMENTS; segment++) {
        char text[WAL_NAME_SIZE];
        struct wal_header header;
        wal_name(segment, text);
        struct slice bytes = disk_mem_bytes(rig->mem, text);
        assert_int_equal(wal_header_decode(bytes.data, &header), KTH_OK);
        uint32_t offset = WAL_HEADER_BYTES;
        struct wal_record record;
        while (wal_record_decode(bytes.data + offset, header.nonce, offset, &record)) {
            if (record.kind == WAL_KIND_ENTRY && record.index == LAST) {
                found = offset;
                memcpy(name, text, sizeof(text));
            }
            offset += wal_record_span(record.payload_bytes);
        }
    }
    assert_int_not_equal(found, 0);
    return found;
}

LOG_TEST(a_flipped_bit_in_the_last_entry_is_refused_once_it_was_marked)
{
    struct wal_rig *rig = *state;
    char name[WAL_NAME_SIZE];
    uint64_t offset = last_entry_find(rig, name);
    disk_mem_flip(rig->mem, name, offset + 60, 0); /* the payload */
    refused(rig, name);
    disk_mem_flip(rig->mem, name, offset + 60, 0);
    disk_mem_flip(rig->mem, name, offset + 9, 0); /* the header */
    refused(rig, name);
}

LOG_TEST(a_missing_segment_is_refused)
{
    struct wal_rig *rig = *state;
    struct disk *disk = disk_mem_disk(rig->mem);
    char name[WAL_NAME_SIZE];
    wal_name(2, name);
    assert_int_equal(disk->ops->remove(disk, name, &rig->err), KTH_OK);
    refused(rig, name);
}

LOG_TEST(missing_last_segments_are_refused)
{
    struct wal_rig *rig = *state;
    struct disk *disk = disk_mem_disk(rig->mem);
    char name[WAL_NAME_SIZE];
    for (unsigned segment = 3; segment <= SEGMENTS + 4; segment++) {
        wal_name(segment, name);
        (void)disk->ops->remove(disk, name, &rig->err);
    }
    wal_name(3, name);
    refused(rig, name);
}

LOG_TEST(a_log_that_is_gone_beside_a_term_is_refused)
{
    struct wal_rig *rig = *state;
    struct disk *disk = disk_mem_disk(rig->mem);
    char name[WAL_NAME_SIZE];
    for (unsigned segment = 1; segment <= SEGMENTS + 4; segment++) {
        wal_name(segment, name);
        (void)disk->ops->remove(disk, name, &rig->err);
    }
    struct disk_file *file = NULL;
    assert_int_equal(
        disk->ops->open(disk, "meta-a", DISK_OPEN_WRITE | DISK_OPEN_CREATE, &file, &rig->err),
        KTH_OK);
    disk->ops->close(file);
    refused(rig, "wal-");
}

LOG_TEST(a_segment_that_was_cut_off_is_refused)
{
    struct wal_rig *rig = *state;
    struct disk *disk = disk_mem_disk(rig->mem);
    static const uint64_t sizes[] = {RIG_SEGMENT_BYTES - 1, RIG_SEGMENT_BYTES / 2, 100, 0};
    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        struct disk_file *file = NULL;
        assert_int_equal(disk->ops->open(disk, WAL_FIRST, DISK_OPEN_WRITE, &file, &rig->err),
                         KTH_OK);
        assert_int_equal(disk->ops->truncate(file, sizes[i], &rig->err), KTH_OK);
        disk->ops->close(file);
        refused(rig, WAL_FIRST);
    }
}

LOG_TEST(a_segment_in_the_place_of_another_is_refused)
{
    struct wal_rig *rig = *state;
    struct disk *disk = disk_mem_disk(rig->mem);
    char name[WAL_NAME_SIZE];
    wal_name(2, name);
    assert_int_equal(disk->ops->rename(disk, WAL_FIRST, name, &rig->err), KTH_OK);
    refused(rig, name);
}

/* Overwrites @size bytes of a segment with zeros or with what lies at @from of it. */
static void overwrite(struct wal_rig *rig, const char *name, uint64_t offset, size_t size,
                      const uint64_t *from)
{
    static uint8_t bytes[4096];
    struct disk *disk = disk_mem_disk(rig->mem);
    struct disk_file *file = NULL;
    assert_true(size <= sizeof(bytes));
    memset(bytes, 0, sizeof(bytes));
    if (from != NULL) memcpy(bytes, disk_mem_bytes(rig->mem, name).data + *from, size);
    struct slice piece = slice_of(bytes, size);
    assert_int_equal(disk->ops->open(disk, name, DISK_OPEN_WRITE, &file, &rig->err), KTH_OK);
    assert_int_equal(disk->ops->write(file, offset, &piece, 1, &rig->err), KTH_OK);
    disk->ops->close(file);
}

LOG_TEST(a_zeroed_page_or_a_misplaced_sector_loses_nothing)
{
    struct wal_rig *rig = *state;
    unsigned refusals = 0;
    for (unsigned segment = 1; segment <= SEGMENTS; segment++) {
        char name[WAL_NAME_SIZE];
        wal_name(segment, name);
        for (uint64_t page = 0; page < RIG_SEGMENT_BYTES; page += 4096) {
            uint64_t from = (page + 8192) % RIG_SEGMENT_BYTES;
            overwrite(rig, name, page, page % 8192 == 0 ? 4096 : 512,
                      page % 8192 == 0 ? NULL : &from);
            enum kth_status status = rig_open(rig);
            if (status == KTH_OK) {
                assert_true(whole(rig));
            } else {
                assert_int_equal(status, KTH_ERR_CORRUPT);
                refusals++;
            }
            (void)teardown(state);
            assert_int_equal(setup(state), 0);
            rig = *state;
        }
    }
    assert_in_range(refusals, 30, 64);
}

LOG_TEST(a_record_damaged_while_the_log_is_open_is_refused_when_it_is_read)
{
    struct wal_rig *rig = *state;
    assert_int_equal(rig_open(rig), KTH_OK);
    char name[WAL_NAME_SIZE];
    uint64_t offset = last_entry_find(rig, name);
    disk_mem_flip(rig->mem, name, offset + 48, 7);
    assert_false(rig_reads(rig, LAST, 1, SIZE(LAST)));
    assert_int_equal(rig->err.status, KTH_ERR_CORRUPT);
    disk_mem_flip(rig->mem, name, offset + 48, 7);
    assert_true(rig_reads(rig, LAST, 1, SIZE(LAST)));
}

LOG_TEST(a_later_format_is_refused_as_such)
{
    struct wal_rig *rig = *state;
    struct disk *disk = disk_mem_disk(rig->mem);
    uint8_t block[WAL_HEADER_BYTES];
    struct disk_file *file = NULL;
    struct slice piece = slice_of(block, sizeof(block));
    memcpy(block, disk_mem_bytes(rig->mem, WAL_FIRST).data, sizeof(block));
    put_u32(block + 8, WAL_VERSION + 1);
    put_u64(block + sizeof(block) - 8, XXH3_64bits(block, sizeof(block) - 8));
    assert_int_equal(disk->ops->open(disk, WAL_FIRST, DISK_OPEN_WRITE, &file, &rig->err), KTH_OK);
    assert_int_equal(disk->ops->write(file, 0, &piece, 1, &rig->err), KTH_OK);
    disk->ops->close(file);
    assert_int_equal(rig_open(rig), KTH_ERR_VERSION);
    assert_non_null(strstr(rig->err.text, WAL_FIRST));
}
