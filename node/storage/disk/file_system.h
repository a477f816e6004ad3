/* file_system.h - Identifies a directory's file system and whether io_uring writes are safe on
 * it. */
#ifndef KTH_NODE_STORAGE_DISK_FILE_SYSTEM_H
#define KTH_NODE_STORAGE_DISK_FILE_SYSTEM_H

#include <stdint.h>
#include <sys/types.h>

#define FILE_SYSTEM_NAME_MAX 24u

struct file_system {
    /* For example "ext4", or the magic number if the type is unknown. */
    char name[FILE_SYSTEM_NAME_MAX];
    /* True if an asynchronous write with O_DIRECT and RWF_DSYNC is durable when it completes. */
    bool syncs_writes;
    /* True if the free space ignores quotas, and an exhausted quota also blocks overwrites. */
    bool hides_quotas;
    /* True if overwriting a small file needs free space. See vote_reserve.h. */
    bool inlines_small_files;
};

/* Returns the properties of the file system that holds @dir_fd. */
struct file_system file_system_of(int dir_fd);

/* Returns the properties of a file system with the type @magic, from statfs(2), on @device, from
 * stat(2). */
struct file_system file_system_known(uint32_t magic, dev_t device);

#endif
