#include "client/lib/calls/enqueue_traced.h"

#include "client/lib/core/bulk_call.h"

enum kth_status enqueue_traced(struct kth_client *client, struct kth_new_job *jobs,
                               const struct kth_job_rules *rules, const char *const *traces,
                               size_t count)
{
    struct bulk_call bulk;
    size_t wrong = 0;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (!bulk_call_jobs(jobs, rules, count, &bulk, &wrong)) {
        return client_fail(client, KTH_ERR_MISUSE,
                           "jobs[%zu].size is wrong: call kth_new_job_init() first", wrong);
    }
    bulk.traces = traces;
    return bulk_call_run(client, &bulk);
}
