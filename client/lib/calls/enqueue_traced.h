/* enqueue_traced.h - jobs that are stored with their traces: struct kth_new_job never changes its form. */
#ifndef KTH_CLIENT_LIB_CALLS_ENQUEUE_TRACED_H
#define KTH_CLIENT_LIB_CALLS_ENQUEUE_TRACED_H

#include "client/lib/core/client.h"

/* Like kth_enqueue_many(), but jobs[i] gets traces[i] (1 to KTH_TRACE_MAX bytes; NULL: none). All are without a member. A cluster that knows no traces
 * stores the jobs without them. */
enum kth_status traced_enqueue(struct kth_client *client, struct kth_new_job *jobs,
                               const char *const *traces, size_t count);

#endif
