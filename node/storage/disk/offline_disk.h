/* offline_disk.h - the disk of a data folder, without a node's loop: for commands that run while no node does. */
#ifndef KTH_NODE_STORAGE_DISK_OFFLINE_DISK_H
#define KTH_NODE_STORAGE_DISK_OFFLINE_DISK_H

#include "node/storage/disk/disk_uv.h"

struct folder { /* stays where it is while it is open */
    uv_loop_t loop;
    struct data_dir dir;
    struct disk_uv *disk;
};

/* @looks: the folder is there, and nothing in it is to change (data_dir_look()). */
enum kth_status folder_open(struct folder *folder, const char *path, bool looks, struct error *err);
void folder_close(struct folder *folder);

#endif
