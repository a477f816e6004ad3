/* process.h - what the node asks of the system about its own process. */
#ifndef KTH_NODE_SYSTEM_PROCESS_H
#define KTH_NODE_SYSTEM_PROCESS_H

#include <stdint.h>

#include "rpc/net/error.h"

/* Raises the limit of descriptors to @wanted, or as far as it may. Returns what it is then; 0: unknown. */
uint64_t process_raise_fds(uint64_t wanted);

/* A random number; from clocks and the process id if the system has none. */
uint64_t process_seed(void);

/* Bytes of memory that this process may have: the machine's, its control group's, or its own limit. */
uint64_t process_memory_max(void);

/* The feature level that this program knows: FSM_LEVEL, unless a test has it pretend to be another release
 * (KTH_PRETEND_LEVEL in the environment). */
uint32_t process_level(void);

#define CONTROL_GROUP_OF_SELF "/proc/self/cgroup"
#define CONTROL_GROUP_FOLDER  "/sys/fs/cgroup"

/* The memory that a container, a service or a batch system leaves this process: the smallest limit of the group that @own
 * names, as cgroups(7) has it, and of all groups around it. @folder: where they are mounted. UINT64_MAX: there is none.
 * libuv 1.44 of Debian 12 knows only version 1 of control groups, and only their root. */
uint64_t control_group_memory(const char *own, const char *folder);

void process_pause(uint32_t ms);

/* As root: this process is from now on the user to whom @path belongs, or the folder in which it would be made. For who
 * only looks, since there is no way back. Does nothing for other users. */
enum kth_status process_become_owner(const char *path, struct error *err);

struct process_usage {
    uint64_t memory_bytes;
    uint64_t cpu_ms;
};

struct process_usage process_usage(void);

/* How many descriptors are open. Takes longer the more they are. */
uint64_t process_fds(void);

#endif
