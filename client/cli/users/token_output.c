#include "client/cli/users/token_output.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/cli.h"
#include "client/cli/output.h"

/* Prints errno as the reason why @path cannot be written, and returns false. */
static bool fail(const char *path)
{
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): one thread */
    cli_message("--token-to: cannot write '%.300s': %s", path, strerror(errno));
    return false;
}

/* Lets the programs that read the file @old also read @fd. Returns false on failure. */
static bool copy_access(int fd, const struct stat *old)
{
    return fchown(fd, old->st_uid, old->st_gid) == 0 && fchmod(fd, old->st_mode & 0777) == 0;
}

bool token_output_prepare(struct token_output *output, const char *path, const char *token)
{
    struct stat old;
    bool exists = stat(path, &old) == 0;
    if (!exists && (errno != ENOENT || path[0] == '\0')) return fail(path);
    if (strcmp(path, "-") == 0 || (exists && !S_ISREG(old.st_mode))) {
        cli_message("--token-to: '%.300s' is not a regular file; to print the access token, omit "
                    "the flag",
                    path);
        return false;
    }
    (void)snprintf(output->path, sizeof(output->path), "%s", path);
    if (exists && realpath(path, output->path) == NULL) return fail(path);
    (void)snprintf(output->temporary, sizeof(output->temporary), "%s.XXXXXX", output->path);
    int fd = mkostemp(output->temporary, O_CLOEXEC);
    if (fd < 0) return fail(path);
    bool is_stored = (!exists || copy_access(fd, &old)) && dprintf(fd, "%s\n", token) > 0 &&
                     fsync(fd) == 0 && output_check_close(fd);
    if (!is_stored) {
        (void)fail(path);
        token_output_discard(output);
    }
    (void)close(fd);
    return is_stored;
}

bool token_output_commit(const struct token_output *output)
{
    char copy[PATH_MAX];
    if (rename(output->temporary, output->path) != 0) {
        (void)fail(output->path);
        cli_message("the new access token is valid, and is in '%.300s'", output->temporary);
        return false;
    }
    (void)snprintf(copy, sizeof(copy), "%s", output->path);
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): one thread */
    int directory = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory >= 0) { /* The file is in place, even if its directory cannot be synced. */
        (void)fsync(directory);
        (void)close(directory);
    }
    return true;
}

void token_output_discard(const struct token_output *output)
{
    (void)unlink(output->temporary);
}
