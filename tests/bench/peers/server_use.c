#include "tests/bench/peers/server_use.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static bool is_listed(const char *pids, long pid)
{
    while (*pids != '\0') {
        char *end = NULL;
        if (strtol(pids, &end, 10) == pid) return true;
        if (end == pids) return false;
        pids = *end == ',' ? end + 1 : end;
    }
    return false;
}

/* Clock ticks of process @pid, its ended children included, if it or its parent is listed. */
static double ticks_of(const char *pids, long pid)
{
    char path[64];
    char line[1024] = "";
    (void)snprintf(path, sizeof(path), "/proc/%ld/stat", pid);
    FILE *file = fopen(path, "re");
    if (file == NULL) return 0; /* it has ended */
    size_t size = fread(line, 1, sizeof(line) - 1, file);
    (void)fclose(file);
    line[size] = '\0';
    const char *after_name = strrchr(line, ')');
    long parent = 0;
    long user = 0;
    long system = 0;
    long ended_user = 0;
    long ended_system = 0;
    if (after_name == NULL ||
        sscanf(after_name + 2,
               "%*c %ld %*d %*d %*d %*d %*u %*u %*u %*u %*u %ld %ld %ld %ld", /* NOLINT */
               &parent, &user, &system, &ended_user, &ended_system) != 5) {
        return 0;
    }
    if (!is_listed(pids, pid) && !is_listed(pids, parent)) return 0;
    return (double)(user + system + ended_user + ended_system);
}

double server_cpu_seconds(const char *pids)
{
    double ticks = 0;
    DIR *folder = opendir("/proc");
    const struct dirent *entry;
    if (folder == NULL) return 0;
    while ((entry = readdir(folder)) != NULL) {
        long pid = strtol(entry->d_name, NULL, 10);
        if (pid > 0) ticks += ticks_of(pids, pid);
    }
    (void)closedir(folder);
    return ticks / (double)sysconf(_SC_CLK_TCK);
}
