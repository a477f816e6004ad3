#include "node/system/process.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

/* Returns the limit in the file @path, or UINT64_MAX if the file is missing or contains "max". */
static uint64_t limit_in(const char *path)
{
    unsigned long long bytes = 0;
    FILE *file = fopen(path, "re");
    if (file == NULL) return UINT64_MAX;
    bool is_number = fscanf(file, "%llu", &bytes) == 1; /* NOLINT(cert-err34-c) */
    (void)fclose(file);
    return is_number ? bytes : UINT64_MAX;
}

/* Returns the smallest memory limit of the cgroup @group and its ancestors. Missing directories are
 * skipped. Inside a container, @group may be a path that exists only on the host, while the
 * container's cgroup is mounted as the root. */
static uint64_t smallest(const char *dir, char *group, const char *name)
{
    char path[PATH_MAX];
    uint64_t least = UINT64_MAX;
    for (;;) {
        size_t size = strlen(group);
        while (size > 0 && group[size - 1] == '/') {
            group[--size] = '\0';
        }
        int used = snprintf(path, sizeof path, "%s%s/%s", dir, group, name);
        uint64_t limit = (size_t)used < sizeof path ? limit_in(path) : UINT64_MAX;
        if (limit < least) least = limit;
        char *last = strrchr(group, '/');
        if (last == NULL) return least;
        *last = '\0';
    }
}

/* Returns the limit for one line of /proc/self/cgroup. The line looks like "0::/group" for cgroup
 * v2 and "4:cpu,memory:/group" for v1. */
static uint64_t limit_of(const char *dir, char *line)
{
    char path[PATH_MAX];
    char *rest = line;
    (void)strsep(&rest, ":");
    const char *parts = strsep(&rest, ":");
    if (parts == NULL || rest == NULL) return UINT64_MAX;
    rest[strcspn(rest, "\n")] = '\0';
    if (*parts == '\0') return smallest(dir, rest, "memory.max");
    const char *memory = strstr(parts, "memory");
    if (memory == NULL) return UINT64_MAX;
    int used = snprintf(path, sizeof path, "%s/memory", dir);
    return (size_t)used < sizeof path ? smallest(path, rest, "memory.limit_in_bytes") : UINT64_MAX;
}

uint64_t cgroup_memory_limit(const char *own, const char *dir)
{
    char line[PATH_MAX + 64];
    uint64_t least = UINT64_MAX;
    FILE *file = fopen(own, "re");
    if (file == NULL) return least;
    while (fgets(line, sizeof line, file) != NULL) {
        uint64_t limit = limit_of(dir, line);
        if (limit < least) least = limit;
    }
    (void)fclose(file);
    return least;
}
