#include "client/cli/dump/temporary_file.h"

#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "client/cli/cli.h"

#define MEMORY_MIB_MAX 256u

static uint64_t used_bytes[TEMPORARY_MEMORY + 1]; /* The size of all files in each location. */

static const char *location_name(enum temporary_location location)
{
    if (location == TEMPORARY_MEMORY) return "memory";
    if (location == TEMPORARY_VAR_TMP) return "/var/tmp";
    const char *path = getenv("TMPDIR"); /* NOLINT(concurrency-mt-unsafe): one thread */
    return path != NULL && access(path, W_OK | X_OK) == 0 ? path : "/tmp";
}

/* Returns the descriptor of a new unnamed file in @location, or -1. */
static int create_in(enum temporary_location location)
{
    char path[PATH_MAX];
    if (location == TEMPORARY_MEMORY) return memfd_create("kathikon-load", MFD_CLOEXEC);
    (void)snprintf(path, sizeof(path), "%s/kathikon-load-XXXXXX", location_name(location));
    int fd = mkostemp(path, O_CLOEXEC);
    if (fd >= 0) (void)unlink(path);
    return fd;
}

/* Returns true if @file may grow by @bytes. The files leave half of the space in /var/tmp free. */
static bool may_grow(const struct temporary_file *file, uint64_t bytes)
{
    struct statvfs disk;
    uint64_t total = used_bytes[file->location] + bytes;
    if (file->stream == NULL) return false;
    if (file->location == TEMPORARY_TMPDIR) return true;
    if (file->location == TEMPORARY_MEMORY) return total <= (uint64_t)MEMORY_MIB_MAX << 20;
    return fstatvfs(fileno(file->stream), &disk) == 0 &&
           total + bytes <= (uint64_t)disk.f_bavail * disk.f_frsize;
}

/* Moves the complete lines of @file to @location. Returns false and changes nothing on failure. */
static bool move_to(struct temporary_file *file, enum temporary_location location)
{
    int fd = create_in(location);
    if (fd < 0) return false;
    struct temporary_file moved = {.stream = fdopen(fd, "r"), .location = location};
    if (moved.stream == NULL) (void)close(fd);
    bool fits = may_grow(&moved, file->size);
    for (off_t at = 0; fits && (uint64_t)at < file->size;) {
        fits = sendfile(fd, fileno(file->stream), &at, file->size - (uint64_t)at) > 0;
    }
    if (!fits) {
        temporary_file_release(&moved);
        return false;
    }
    moved.size = file->size;
    used_bytes[location] += moved.size;
    temporary_file_release(file);
    *file = moved;
    return true;
}

/* Appends @line in the current location, and returns false if the line does not fit. */
static bool write_line(struct temporary_file *file, struct slice line)
{
    if (!may_grow(file, line.size + 1)) return false;
    int fd = fileno(file->stream);
    if (write(fd, line.data, line.size) != (ssize_t)line.size) return false;
    if (write(fd, "\n", 1) != 1) return false;
    file->size += line.size + 1;
    used_bytes[file->location] += line.size + 1;
    return true;
}

enum kth_status temporary_file_append(struct temporary_file *file, struct slice line)
{
    if (write_line(file, line)) return KTH_OK;
    for (enum temporary_location next = file->location + 1; next <= TEMPORARY_MEMORY; next++) {
        if (!move_to(file, next) || !write_line(file, line)) continue;
        if (next != TEMPORARY_TMPDIR) {
            cli_message("%s is full or not writable, so a temporary file is kept in %s",
                        location_name(TEMPORARY_TMPDIR), location_name(next));
        }
        return KTH_OK;
    }
    cli_message("cannot write a temporary file in %s, in /var/tmp or in %u MiB of memory; set "
                "TMPDIR to a writable directory with enough space for the dump",
                location_name(TEMPORARY_TMPDIR), MEMORY_MIB_MAX);
    return KTH_ERR_IO;
}

void temporary_file_release(struct temporary_file *file)
{
    if (file->stream != NULL) (void)fclose(file->stream);
    used_bytes[file->location] -= file->size;
    *file = (struct temporary_file){.stream = NULL};
}
