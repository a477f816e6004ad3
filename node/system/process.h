/* process.h - Resource limits, resource usage and other information about this process. */
#ifndef KTH_NODE_SYSTEM_PROCESS_H
#define KTH_NODE_SYSTEM_PROCESS_H

#include <stdint.h>

#include "rpc/net/error.h"

/* Raises the file descriptor limit to @wanted, or to the hard limit if that is lower. Returns the
 * new limit, or 0 if it is unknown. */
uint64_t process_raise_fds(uint64_t wanted);

/* Returns a random number. Falls back to the clock and the process id if getrandom() fails. */
uint64_t process_seed(void);

/* Returns the memory available to this process, in bytes. This is the smallest of the physical
 * memory, the cgroup limit and RLIMIT_AS. */
uint64_t process_memory_max(void);

/* Returns the free pages of the heap to the operating system. May be called on any thread. */
void process_trim_heap(void);

/* Returns the highest feature level that this binary supports. This is FSM_LEVEL, unless a test
 * sets KTH_PRETEND_LEVEL in the environment to imitate another release. */
uint32_t process_level(void);

#define CGROUP_SELF_PATH  "/proc/self/cgroup"
#define CGROUP_MOUNT_PATH "/sys/fs/cgroup"

/* Returns the smallest memory limit of this process's cgroup and its ancestors, or UINT64_MAX if
 * there is no limit. @own is a file in the format of /proc/self/cgroup, and @dir is the cgroup
 * mount point. This replaces libuv's function, which in version 1.44 (Debian 12) reads only the
 * root cgroup of cgroup v1. */
uint64_t cgroup_memory_limit(const char *own, const char *dir);

void process_pause(uint32_t ms);

/* If the process runs as root, permanently switches to the user that owns @path. If @path does not
 * exist, uses the owner of its nearest existing parent directory. Does nothing if the process is
 * not root. Intended for read-only checks. */
enum kth_status process_become_owner(const char *path, struct error *err);

struct process_usage {
    uint64_t memory_bytes;
    uint64_t cpu_ms;
};

struct process_usage process_usage(void);

/* Returns the number of open file descriptors. Before Linux 6.2, this lists them all, so it is
 * slow if many are open. */
uint64_t process_fds(void);

/* Returns the first directory that has time zone files: $TZDIR, @usual, or the copy that a release
 * archive has in share/kathikon/zoneinfo. Returns @usual if none has. Not thread-safe. */
const char *process_zone_directory(const char *usual);

#endif
