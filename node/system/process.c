#include "node/system/process.h"

#include <dirent.h>
#include <errno.h>
#include <grp.h>
#include <libgen.h>
#include <malloc.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>
#include <uv.h>

#include "raft_fsm/fsm.h"

uint64_t process_raise_fds(uint64_t wanted)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return 0;
    if (limit.rlim_cur < wanted) {
        limit.rlim_cur = limit.rlim_max < wanted ? limit.rlim_max : wanted;
        (void)setrlimit(RLIMIT_NOFILE, &limit);
    }
    return limit.rlim_cur;
}

uint64_t process_seed(void)
{
    uint64_t seed = 0;
    if (getrandom(&seed, sizeof(seed), 0) == (ssize_t)sizeof(seed)) return seed;
    struct timespec now = {0};
    (void)clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_nsec ^ (uint64_t)now.tv_sec << 30 ^ (uint64_t)getpid() << 48;
}

uint64_t process_memory_max(void)
{
    uint64_t most = uv_get_total_memory();
    uint64_t group = cgroup_memory_limit(CGROUP_SELF_PATH, CGROUP_MOUNT_PATH);
    struct rlimit own;
    if (group < most) most = group;
    if (getrlimit(RLIMIT_AS, &own) == 0 && own.rlim_cur < most) most = own.rlim_cur;
    return most;
}

void process_trim_heap(void)
{
    (void)malloc_trim(0);
}

uint32_t process_level(void)
{
    const char *pretended = getenv("KTH_PRETEND_LEVEL"); /* NOLINT(concurrency-mt-unsafe) */
    unsigned long level = pretended == NULL ? 0 : strtoul(pretended, NULL, 10);
    return level >= 1 && level <= FSM_LEVEL + 1 ? (uint32_t)level : FSM_LEVEL;
}

void process_pause(uint32_t ms)
{
    struct timespec time = {.tv_sec = ms / 1000, .tv_nsec = (long)(ms % 1000) * 1000000};
    (void)nanosleep(&time, NULL);
}

/* Calls stat() on @path, or on its nearest existing ancestor. Returns false on failure. */
static bool find_owner(const char *path, struct stat *info_out)
{
    char *copy = strdup(path);
    char *dir = copy;
    int code = copy == NULL ? -1 : stat(dir, info_out);
    while (copy != NULL && code != 0 && errno == ENOENT) { /* Ends at "/" or ".". */
        dir = dirname(dir);                                /* NOLINT(concurrency-mt-unsafe) */
        code = stat(dir, info_out);
    }
    free(copy);
    return code == 0;
}

enum kth_status process_become_owner(const char *path, struct error *err)
{
    struct stat info;
    if (geteuid() != 0 || !find_owner(path, &info) || info.st_uid == 0) return KTH_OK;
    const struct passwd *user = getpwuid(info.st_uid); /* NOLINT(concurrency-mt-unsafe) */
    gid_t group = user == NULL ? info.st_gid : user->pw_gid;
    int code = user == NULL ? setgroups(0, NULL) : initgroups(user->pw_name, group);
    if (code != 0 || setgid(group) != 0 || setuid(info.st_uid) != 0) {
        return error_sys(err, errno, "cannot switch from root to user id %u, the owner of '%.120s'",
                         (unsigned)info.st_uid, path);
    }
    return KTH_OK;
}

static bool has_zones(const char *directory)
{
    char path[PATH_MAX];
    int length = snprintf(path, sizeof(path), "%s/Europe", directory);
    return length > 0 && (size_t)length < sizeof(path) && access(path, F_OK) == 0;
}

const char *process_zone_directory(const char *usual)
{
    static char beside[PATH_MAX];
    char program[PATH_MAX / 2];
    size_t size = sizeof(program);
    const char *given = getenv("TZDIR"); /* NOLINT(concurrency-mt-unsafe): read only */
    if (given != NULL && has_zones(given)) return given;
    if (has_zones(usual) || uv_exepath(program, &size) != 0) return usual;
    /* NOLINTNEXTLINE(concurrency-mt-unsafe) */
    (void)snprintf(beside, sizeof(beside), "%s/../share/kathikon/zoneinfo", dirname(program));
    return has_zones(beside) ? beside : usual;
}

uint64_t process_fds(void)
{
    uint64_t count = 0;
    struct stat info;
    if (stat("/proc/self/fd", &info) == 0 && info.st_size > 0) return (uint64_t)info.st_size;
    DIR *dir = opendir("/proc/self/fd");
    if (dir == NULL) return 0;
    while (readdir(dir) != NULL) { /* NOLINT(concurrency-mt-unsafe) */
        count++;
    }
    (void)closedir(dir);
    return count > 3 ? count - 3 : 0; /* Exclude ".", ".." and the directory's descriptor. */
}

struct process_usage process_usage(void)
{
    struct process_usage found = {.memory_bytes = 0};
    struct rusage usage = {0};
    unsigned long long pages = 0;
    FILE *file = fopen("/proc/self/statm", "re");
    if (file != NULL) {
        if (fscanf(file, "%*s %llu", &pages) != 1) pages = 0; /* NOLINT(cert-err34-c) */
        (void)fclose(file);
    }
    found.memory_bytes = pages * (uint64_t)sysconf(_SC_PAGESIZE);
    (void)getrusage(RUSAGE_SELF, &usage);
    found.cpu_ms = (uint64_t)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) * 1000 +
                   (uint64_t)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1000;
    return found;
}
