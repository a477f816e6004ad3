#include "node/storage/disk/offline_disk.h"

#include "raft_fsm/base/assert.h"

enum kth_status folder_open(struct folder *folder, const char *path, bool looks, struct error *err)
{
    enum kth_status status =
        looks ? data_dir_look(path, &folder->dir, err) : data_dir_open(path, &folder->dir, err);
    if (status != KTH_OK) return status;
    int code = uv_loop_init(&folder->loop);
    KTH_ASSERT(code == 0); /* There is no way to recover from running out of memory here. */
    status = disk_uv_open(&folder->loop, &folder->dir, &folder->disk, err);
    if (status == KTH_OK) return KTH_OK;
    (void)uv_loop_close(&folder->loop);
    data_dir_close(&folder->dir);
    return status;
}

void folder_close(struct folder *folder)
{
    disk_uv_close(folder->disk, NULL, NULL);
    int left = uv_run(&folder->loop, UV_RUN_DEFAULT);
    KTH_ASSERT(left == 0);
    (void)uv_loop_close(&folder->loop);
    data_dir_close(&folder->dir);
}
