#include "tests/integration/harness/files.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static int name_order(const void *a, const void *b)
{
    return strcmp(a, b);
}

unsigned files_list(const char *folder, const char *prefix, char names[FILES_MAX][64])
{
    unsigned count = 0;
    struct dirent *entry;
    DIR *dir = opendir(folder);
    if (dir == NULL) process_fail("cannot list %s", folder);
    while ((entry = readdir(dir)) != NULL) {
        if (strncmp(entry->d_name, prefix, strlen(prefix)) != 0) continue;
        PROCESS_CHECK(count < FILES_MAX && strlen(entry->d_name) < 64);
        (void)snprintf(names[count++], 64, "%.63s", entry->d_name);
    }
    (void)closedir(dir);
    if (count > 0) qsort(names, count, 64, name_order);
    return count;
}

static int file_open(const char *folder, const char *name, int flags)
{
    char path[2 * PROCESS_PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    int fd = open(path, flags | O_CLOEXEC);
    if (fd < 0) process_fail("cannot open %s", path);
    return fd;
}

uint64_t file_size(const char *folder, const char *name)
{
    struct stat st;
    int fd = file_open(folder, name, O_RDONLY);
    PROCESS_CHECK(fstat(fd, &st) == 0);
    (void)close(fd);
    return (uint64_t)st.st_size;
}

uint8_t file_byte(const char *folder, const char *name, uint64_t offset)
{
    uint8_t byte = 0;
    int fd = file_open(folder, name, O_RDONLY);
    PROCESS_CHECK(pread(fd, &byte, 1, (off_t)offset) == 1);
    (void)close(fd);
    return byte;
}

void file_flip_bit(const char *folder, const char *name, uint64_t offset)
{
    uint8_t byte = 0;
    int fd = file_open(folder, name, O_RDWR);
    PROCESS_CHECK(pread(fd, &byte, 1, (off_t)offset) == 1);
    byte ^= 4;
    PROCESS_CHECK(pwrite(fd, &byte, 1, (off_t)offset) == 1);
    (void)close(fd);
}

void file_zero(const char *folder, const char *name, uint64_t offset, uint64_t size)
{
    static const uint8_t zeros[4096];
    int fd = file_open(folder, name, O_RDWR);
    while (size > 0) {
        size_t piece = size < sizeof(zeros) ? (size_t)size : sizeof(zeros);
        PROCESS_CHECK(pwrite(fd, zeros, piece, (off_t)offset) == (ssize_t)piece);
        offset += piece;
        size -= piece;
    }
    (void)close(fd);
}

uint64_t file_used(const char *folder, const char *name)
{
    static uint8_t bytes[65536];
    uint64_t used = 0;
    uint64_t offset = 0;
    int fd = file_open(folder, name, O_RDONLY);
    for (;;) {
        ssize_t got = pread(fd, bytes, sizeof(bytes), (off_t)offset);
        PROCESS_CHECK(got >= 0);
        if (got == 0) break;
        for (ssize_t i = 0; i < got; i++) {
            if (bytes[i] != 0) used = offset + (uint64_t)i + 1;
        }
        offset += (uint64_t)got;
    }
    (void)close(fd);
    return used;
}

void file_remove(const char *folder, const char *name)
{
    char path[2 * PROCESS_PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    if (unlink(path) != 0) process_fail("cannot remove %s", path);
}

void file_rename(const char *from, const char *to)
{
    if (rename(from, to) != 0) process_fail("cannot rename %s to %s", from, to);
}

void log_wait(const char *log, const char *text, uint64_t ms)
{
    PROCESS_WAIT(ms, file_contains(log, text), "%s never said '%s'", log, text);
}
