/* checkpoint.h - Checkpoints, which let a job's next attempt resume where the last attempt stopped.
 *
 * The worker that holds a job's lease may save up to 32 KiB, which the cluster never interprets. The
 * checkpoint survives every end of an attempt except completion. Work that was done after the last
 * save runs again, so that work must be idempotent.
 *
 * Since 0.4.0. */
#ifndef KATHIKON_CHECKPOINT_H
#define KATHIKON_CHECKPOINT_H

#include <kathikon/kathikon.h>

#ifdef __cplusplus
extern "C" {
#endif

struct kth_checkpoint {
    struct kth_id id; /* The job. */
    uint64_t token;   /* The lease token. */
    /* At least 1. Use a higher number for each save of one lease, even after a save has failed. A
     * save whose number is not higher succeeds and stores nothing, so a delayed duplicate cannot
     * undo a later save. */
    uint64_t number;
    const void *data;
    size_t size; /* At most 32 KiB. 0 clears the checkpoint. */
};

/* Replaces the job's checkpoint and renews the lease. Returns KTH_OK once a majority of nodes have
 * written the checkpoint to disk. Returns KTH_ERR_FENCED or KTH_ERR_NOT_FOUND if the lease is lost,
 * KTH_ERR_TOO_LARGE, or KTH_ERR_MEMORY if the cluster is full and the checkpoint would grow. */
KTH_API KTH_MUST enum kth_status kth_checkpoint_save(struct kth_client *client,
                                                     const struct kth_checkpoint *checkpoint);

/* Fetches the checkpoint of job @id. Its size is 0 if the job has none, and its data is followed by
 * a NUL that the size does not count. This call never uses a stale read. Returns KTH_ERR_NOT_FOUND
 * if the job does not exist. */
KTH_API KTH_MUST enum kth_status kth_checkpoint_load(struct kth_client *client,
                                                     const struct kth_id *id,
                                                     struct kth_bytes **checkpoint_out);

/* Frees a loaded checkpoint. Does nothing if @checkpoint is NULL. */
KTH_API void kth_checkpoint_free(struct kth_bytes *checkpoint);

#ifdef __cplusplus
}
#endif

#endif
