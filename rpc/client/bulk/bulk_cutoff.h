/* bulk_cutoff.h - Decides which of the listed jobs an action by filter takes.
 *
 * The cutoff is the cluster's position at the action's first page. The action takes the jobs that had a
 * selected state then, so it handles each job once, and spares the jobs that arrive later. A job whose
 * order stamp is at most the cutoff has not moved. For any other job, the history decides. A retry takes
 * no such job, while the other actions follow a job from one selected state to another. */
#ifndef KTH_RPC_CLIENT_BULK_BULK_CUTOFF_H
#define KTH_RPC_CLIENT_BULK_BULK_CUTOFF_H

#include "rpc/client/bulk/bulk_passes.h"

/* Returns the selection for the pages of @pass. The zero @cutoff stands for one that is not yet known. */
struct job_selection bulk_cutoff_selection(const struct bulk_request *request,
                                           const struct cluster_position *cutoff,
                                           const struct bulk_pass *pass);

/* Returns true if @pass takes @job, which that selection has returned with the stamp @order. */
bool bulk_cutoff_takes(const struct bulk_request *request, const struct cluster_position *cutoff,
                       const struct bulk_pass *pass, const struct kth_job *job, uint64_t order);

/* Returns true if a retry may still take @job, whose order stamp is unknown. */
bool bulk_cutoff_awaits_retry(const struct bulk_request *request,
                              const struct cluster_position *cutoff, const struct kth_job *job);

#endif
