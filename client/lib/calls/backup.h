/* backup.h - Downloads a backup, and distinguishes a damaged backup from an incomplete one. */
#ifndef KTH_CLIENT_LIB_CALLS_BACKUP_H
#define KTH_CLIENT_LIB_CALLS_BACKUP_H

#include "client/lib/core/client.h"

struct backup_target {
    kth_backup_sink *sink;
    void *context;
    bool is_pending; /* The download counts as a backup only after backup_confirm(). */
    uint64_t bytes;  /* Set to the size of the backup before the first call of the sink. */
    uint64_t index;  /* Set on success to the log index that the backup reflects. */
    /* Set with KTH_ERR_CORRUPT if the sink has received a whole backup in which the args of some jobs
     * are damaged. */
    bool is_restorable;
};

/* Works like kth_backup(). */
enum kth_status backup_download(struct kth_client *client, uint64_t index,
                                struct backup_target *target);

/* Reports to a node that a pending backup is stored safely, and returns the status. */
enum kth_status backup_confirm(struct kth_client *client);

#endif
