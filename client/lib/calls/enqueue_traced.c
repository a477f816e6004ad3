#include "client/lib/calls/enqueue_traced.h"

#include "client/lib/core/bulk_call.h"

enum kth_status traced_enqueue(struct kth_client *client, struct kth_new_job *jobs,
                               const char *const *traces, size_t count)
{
    struct bulk_call many;
    size_t wrong = 0;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (!bulk_call_jobs(jobs, count, &many, &wrong)) {
        return client_fail(client, KTH_ERR_MISUSE, "jobs[%zu].size is wrong", wrong);
    }
    many.traces = traces;
    enum kth_status status = bulk_call_run(client, &many);
    return status == KTH_ERR_VERSION ? kth_enqueue_many(client, jobs, count) : status;
}
