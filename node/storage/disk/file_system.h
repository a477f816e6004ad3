/* file_system.h - which kind of file system a folder is on, and what is known of that kind. */
#ifndef KTH_NODE_STORAGE_DISK_FILE_SYSTEM_H
#define KTH_NODE_STORAGE_DISK_FILE_SYSTEM_H

#include <stdbool.h>
#include <stdint.h>

#define FILE_SYSTEM_NAME_MAX 24u

struct file_system {
    char name[FILE_SYSTEM_NAME_MAX]; /* "ext4"; of a kind that is not known here: its number */
    /* A write with O_DIRECT and RWF_DSYNC that the kernel makes by itself is durable when it has ended. */
    bool syncs_writes;
};

/* Of the folder that is open as @dir_fd. */
struct file_system file_system_of(int dir_fd);

/* Of the kind @magic, as statfs(2) has it, under the kernel @release ("6.1.0-18-amd64"). */
struct file_system file_system_known(uint32_t magic, const char *release);

#endif
