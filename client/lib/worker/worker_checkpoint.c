/* worker_checkpoint.c - Lets a handler save and load its job's checkpoint. */
#include "client/lib/worker/worker_internal.h"

/* Logs the error of the call that returned @status, and returns @status. */
static enum kth_status logged(struct kth_task *task, const char *verb, enum kth_status status)
{
    char id[KTH_ID_TEXT_SIZE];
    if (status == KTH_OK) return status;
    kth_id_format(&task->job->id, id);
    worker_log(task->worker, "job %s: cannot %s the checkpoint: %s", id, verb,
               kth_client_error(task->worker->client));
    return status;
}

enum kth_status kth_task_save(struct kth_task *task, const void *data, size_t size)
{
    const struct kth_checkpoint checkpoint = {.id = task->job->id,
                                              .token = task->job->token,
                                              .number = atomic_fetch_add(&task->saves, 1) + 1,
                                              .data = data,
                                              .size = size};
    /* The cluster would accept a save after the time limit, because the job still has its lease. */
    if (atomic_load(&task->lost)) {
        return logged(task, "save",
                      client_fail(task->worker->client, KTH_ERR_FENCED, "the attempt has ended"));
    }
    enum kth_status status = kth_checkpoint_save(task->worker->client, &checkpoint);
    if (status == KTH_ERR_FENCED || status == KTH_ERR_NOT_FOUND) atomic_store(&task->lost, true);
    return logged(task, "save", status);
}

enum kth_status kth_task_load(struct kth_task *task, struct kth_bytes **checkpoint_out)
{
    return logged(task, "load",
                  kth_checkpoint_load(task->worker->client, &task->job->id, checkpoint_out));
}
