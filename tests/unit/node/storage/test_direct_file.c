#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "node/storage/disk/direct_file.h"
#include "tests/support/prng.h"
#include "tests/support/test.h"

#define PAGE       4096u
#define FILE_BYTES (2u * 1024 * 1024)
#define NAME       "log"

struct rig {
    char folder[256];
    int dir_fd;
    int fd; /* of usual reads and writes */
    struct direct_file *direct;
    uint8_t *expected;
};

static int setup(void **state)
{
    struct rig *rig = calloc(1, sizeof(*rig));
    if (rig == NULL) return 1;
    const char *base = getenv("TMPDIR");
    (void)snprintf(rig->folder, sizeof(rig->folder), "%s/kathikon-test-XXXXXX",
                   base == NULL ? "/tmp" : base);
    assert_non_null(mkdtemp(rig->folder));
    rig->dir_fd = open(rig->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    rig->fd = openat(rig->dir_fd, NAME, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    rig->expected = calloc(1, FILE_BYTES);
    assert_non_null(rig->expected);
    assert_int_equal(pwrite(rig->fd, rig->expected, FILE_BYTES, 0), FILE_BYTES);
    rig->direct = direct_file_open(rig->dir_fd, NAME);
    *state = rig;
    return 0;
}

static int teardown(void **state)
{
    struct rig *rig = *state;
    direct_file_close(rig->direct);
    (void)close(rig->fd);
    (void)unlinkat(rig->dir_fd, NAME, 0);
    (void)close(rig->dir_fd);
    (void)rmdir(rig->folder);
    free(rig->expected);
    free(rig);
    return 0;
}

static void require_direct_io(const struct rig *rig)
{
    if (rig->direct != NULL) return;
    print_message("SKIPPED: the temporary directory does not support O_DIRECT\n");
    skip();
}

static void check_file(const struct rig *rig)
{
    uint8_t *found = malloc(FILE_BYTES);
    assert_non_null(found);
    assert_int_equal(pread(rig->fd, found, FILE_BYTES, 0), FILE_BYTES);
    assert_memory_equal(found, rig->expected, FILE_BYTES);
    free(found);
}

/* Bytes at @offset, then zeros to the end of the page, in two pieces, as the log writes them. */
static enum direct_result put(struct rig *rig, uint64_t offset, const uint8_t *bytes, size_t size)
{
    static const uint8_t zeros[PAGE];
    size_t rest = (PAGE - (offset + size) % PAGE) % PAGE;
    struct slice pieces[2] = {slice_of(bytes, size), slice_of(zeros, rest)};
    enum direct_result result = direct_file_write(rig->direct, offset, pieces, 2);
    memcpy(rig->expected + offset, bytes, size);
    memset(rig->expected + offset + size, 0, rest);
    return result;
}

TEST(what_is_written_in_any_pieces_is_in_the_file)
{
    struct rig *rig = *state;
    struct prng prng;
    require_direct_io(rig);
    uint8_t *bytes = malloc(FILE_BYTES);
    uint64_t offset = 0;
    assert_non_null(bytes);
    prng_init(&prng, 1);
    prng_fill(&prng, bytes, FILE_BYTES);
    for (uint32_t i = 0; i < 200; i++) {
        size_t size = (size_t)(i % 50 == 49 ? 300000 : 1 + prng_below(&prng, 9000));
        if (offset + size + PAGE > FILE_BYTES) offset = prng_below(&prng, 10000);
        assert_int_equal(put(rig, offset, bytes + i, size), DIRECT_WRITTEN);
        offset += size;
    }
    free(bytes);
    check_file(rig);
}

TEST(a_write_that_ends_within_a_page_is_left_to_others_and_seen_afterwards)
{
    struct rig *rig = *state;
    static const uint8_t text[] = "not a whole page";
    struct slice piece = slice_of(text, sizeof(text));
    require_direct_io(rig);
    assert_int_equal(put(rig, 0, text, sizeof(text)), DIRECT_WRITTEN);
    assert_int_equal(direct_file_write(rig->direct, 100, &piece, 1), DIRECT_UNSUPPORTED);
    assert_int_equal(pwrite(rig->fd, text, sizeof(text), 100), sizeof(text));
    memcpy(rig->expected + 100, text, sizeof(text));
    assert_int_equal(put(rig, 200, text, sizeof(text)), DIRECT_WRITTEN);
    check_file(rig);
}

EACH_TEST_WITH(setup, teardown)
