#include "tests/integration/harness/shim.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

/* Uses a link to the shim, because LD_PRELOAD cannot contain a path with a space, and the
 * project's path might. */
static void enter(void *context)
{
    const char *folder = context;
    char shim[PROCESS_PATH_MAX];
    char page[PROCESS_PATH_MAX];
    (void)snprintf(shim, sizeof(shim), "%s/shim.so", folder);
    (void)snprintf(page, sizeof(page), "%s/control", folder);
    if (setenv("LD_PRELOAD", shim, 1) != 0 || setenv(SHIM_VARIABLE, page, 1) != 0) _exit(125);
}

struct shim_control *shim_load(struct cluster *cluster)
{
    char program[PROCESS_PATH_MAX];
    char path[PROCESS_PATH_MAX];
    program_path("tests/chaos/shim.so", program);
    char *shim = realpath(program, NULL);
    PROCESS_CHECK(shim != NULL);
    (void)snprintf(path, sizeof(path), "%s/shim.so", cluster->folder);
    PROCESS_CHECK(symlink(shim, path) == 0);
    free(shim);
    (void)snprintf(path, sizeof(path), "%s/control", cluster->folder);
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    PROCESS_CHECK(fd >= 0 && ftruncate(fd, 4096) == 0);
    void *page = mmap(NULL, sizeof(struct shim_control), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    PROCESS_CHECK(page != MAP_FAILED);
    (void)close(fd);
    for (unsigned i = 0; i < cluster->count; i++) {
        cluster->nodes[i].prepare = enter;
        cluster->nodes[i].context = cluster->folder;
    }
    return page;
}
