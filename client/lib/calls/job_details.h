/* job_details.h - Fetches the full records of many jobs, including the arguments that lists
 * omit. */
#ifndef KTH_CLIENT_LIB_CALLS_JOB_DETAILS_H
#define KTH_CLIENT_LIB_CALLS_JOB_DETAILS_H

#include "client/lib/core/client.h"

typedef enum kth_status (*job_details_take)(void *context, const struct job_export *export);

/* Fetches the jobs in @ids with pipelined requests and passes each to @take, in order. Skips ids
 * that do not exist. Each job is freed when @take returns, and the iteration stops if @take returns
 * anything but KTH_OK. The args are decompressed. */
enum kth_status job_details_get(struct kth_client *client, const struct kth_id *ids, size_t count,
                                job_details_take take, void *context);

struct job_details_sink {
    job_details_take take;
    /* Called instead of take() for a job whose args no node can supply. If NULL, such a job ends the
     * iteration with KTH_ERR_CORRUPT. */
    void (*lost)(void *context, const struct kth_id *id);
    void *context;
};

/* Works like job_details_get(), but can continue after a job whose args are lost. */
enum kth_status job_details_read(struct kth_client *client, const struct kth_id *ids, size_t count,
                                 const struct job_details_sink *sink);

#endif
