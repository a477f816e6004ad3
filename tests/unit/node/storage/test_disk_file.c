/* test_disk_file.c - Tests reads and writes around a bad sector, with fake system calls. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/uio.h>
#include <unistd.h>

#include "node/storage/disk/disk_file.h"
#include "tests/support/test.h"

#define BAD_OFFSET (2 * DISK_BLOCK_BYTES)

static uint8_t contents[4 * DISK_BLOCK_BYTES + 100];
static bool is_evicted;

ssize_t fake_pread(int fd, void *to, size_t size, off_t offset) __asm__("__wrap_pread");
ssize_t fake_checked_pread(int fd, void *to, size_t size, off_t offset,
                           size_t capacity) __asm__("__wrap___pread_chk");
ssize_t fake_pwritev(int fd, const struct iovec *from, int count,
                     off_t offset) __asm__("__wrap_pwritev");
int fake_fadvise(int fd, off_t offset, off_t size, int advice) __asm__("__wrap_posix_fadvise");

/* Behaves like a kernel that caches the whole file as one unit. */
ssize_t fake_pread(int fd, void *to, size_t size, off_t offset)
{
    size_t at = (size_t)offset;
    if ((fcntl(fd, F_GETFL) & O_DIRECT) == 0 || (at <= BAD_OFFSET && BAD_OFFSET < at + size)) {
        errno = EIO;
        return -1;
    }
    assert_int_equal(((uintptr_t)to | size | at) % DISK_BLOCK_BYTES, 0);
    if (size > sizeof(contents) - at) size = sizeof(contents) - at;
    memcpy(to, contents + at, size);
    return (ssize_t)size;
}

/* With _FORTIFY_SOURCE, the compiler may call this instead of pread(). */
ssize_t fake_checked_pread(int fd, void *to, size_t size, off_t offset, size_t capacity)
{
    assert_true(size <= capacity);
    return fake_pread(fd, to, size, offset);
}

ssize_t fake_pwritev(int fd, const struct iovec *from, int count, off_t offset)
{
    (void)fd;
    size_t end = (size_t)offset % DISK_BLOCK_BYTES + from->iov_len;
    if (!is_evicted || count > 1 || end > DISK_BLOCK_BYTES) {
        errno = EIO;
        return -1;
    }
    memcpy(contents + offset, from->iov_base, from->iov_len);
    return (ssize_t)from->iov_len;
}

int fake_fadvise(int fd, off_t offset, off_t size, int advice)
{
    (void)fd;
    is_evicted = offset == 0 && size == 0 && advice == POSIX_FADV_DONTNEED;
    return 0;
}

static enum kth_status read_range(size_t begin, size_t end)
{
    static uint8_t bytes[sizeof(contents)];
    struct error err;
    int fds[2]; /* A pipe accepts O_DIRECT, which some file systems do not. */
    assert_int_equal(pipe2(fds, O_CLOEXEC), 0);
    struct disk_file file = {.fd = fds[0]};
    enum kth_status status = file_read(&file, begin, bytes, end - begin, &err);
    if (status == KTH_OK) assert_memory_equal(bytes, contents + begin, end - begin);
    assert_int_equal(fcntl(file.fd, F_GETFL) & O_DIRECT, 0);
    (void)close(fds[0]);
    (void)close(fds[1]);
    return status;
}

TEST(a_bad_sector_hides_only_its_own_block)
{
    for (size_t i = 0; i < sizeof(contents); i++) {
        contents[i] = (uint8_t)(i % 251);
    }
    assert_int_equal(read_range(7, BAD_OFFSET), KTH_OK);
    assert_int_equal(read_range(7, BAD_OFFSET + 1), KTH_ERR_IO);
    assert_int_equal(read_range(BAD_OFFSET + DISK_BLOCK_BYTES, sizeof(contents)), KTH_OK);
    assert_int_equal(read_range(sizeof(contents) - 1, sizeof(contents) + 1), KTH_ERR_FORMAT);
}

TEST(a_bad_sector_fails_no_write_to_other_blocks)
{
    const struct slice text = slice_text("This text spans two blocks.");
    const size_t offset = DISK_BLOCK_BYTES - 7;
    struct disk_file file = {.fd = memfd_create("file", MFD_CLOEXEC)};
    struct error err;
    assert_int_equal(ftruncate(file.fd, sizeof(contents)), 0);
    assert_int_equal(file_write(&file, offset, &text, 1, &err), KTH_OK);
    assert_memory_equal(contents + offset, text.data, text.size);
    (void)close(file.fd);
}

TEST(the_written_end_includes_data_after_a_hole)
{
    enum { MIB = 1 << 20 };
    char path[] = "/tmp/kathikon-holes-XXXXXX";
    struct disk_file file = {.fd = mkstemp(path)};
    assert_int_equal(unlink(path), 0);
    assert_int_equal(ftruncate(file.fd, 16 * MIB), 0);
    assert_int_equal(pwrite(file.fd, "a", 1, 0), 1);
    assert_int_equal(pwrite(file.fd, "b", 1, 8 * MIB), 1);
    assert_in_range(file_written_end(&file, 16 * MIB), 8 * MIB + 1, 10 * MIB);
    (void)close(file.fd);
}
