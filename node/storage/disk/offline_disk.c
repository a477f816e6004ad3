#include "node/storage/disk/offline_disk.h"

#include "raft_fsm/base/assert.h"

enum kth_status offline_disk_open(struct offline_disk *offline, const char *path, bool readonly,
                                  struct error *err)
{
    enum kth_status status = readonly ? data_dir_open_readonly(path, &offline->dir, err)
                                      : data_dir_open_for_repair(path, &offline->dir, err);
    if (status != KTH_OK) return status;
    int code = uv_loop_init(&offline->loop);
    KTH_ASSERT(code == 0); /* There is no way to recover from running out of memory here. */
    status = disk_uv_open(&offline->loop, &offline->dir, &offline->disk, err);
    if (status == KTH_OK) return KTH_OK;
    (void)uv_loop_close(&offline->loop);
    data_dir_close(&offline->dir);
    return status;
}

void offline_disk_close(struct offline_disk *offline)
{
    disk_uv_close(offline->disk, NULL, NULL);
    int left = uv_run(&offline->loop, UV_RUN_DEFAULT);
    KTH_ASSERT(left == 0);
    (void)uv_loop_close(&offline->loop);
    data_dir_close(&offline->dir);
}
