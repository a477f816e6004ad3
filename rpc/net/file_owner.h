/* file_owner.h - File ownership for a command that runs as root in a service's directory. */
#ifndef KTH_RPC_NET_FILE_OWNER_H
#define KTH_RPC_NET_FILE_OWNER_H

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

/* Gives @fd to the owner of the file @model in @dir_fd, if the process runs as root. @fd must be new
 * or empty. A group that can read the file keeps its access. Ignores a failure, because
 * some containers and file systems allow no change of owner. */
static inline void file_owner_copy(int fd, int dir_fd, const char *model)
{
    struct stat owner;
    struct stat file;
    if (geteuid() != 0 || fstatat(dir_fd, model, &owner, AT_SYMLINK_NOFOLLOW) != 0) return;
    if (owner.st_uid == 0 || fstat(fd, &file) != 0) return;
    (void)!fchown(fd, owner.st_uid, (file.st_mode & S_IRGRP) != 0 ? file.st_gid : owner.st_gid);
}

#endif
