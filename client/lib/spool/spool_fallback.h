/* spool_fallback.h - Spools new jobs to disk while the cluster is unreachable or full. See
 * kth_client_set_spool(). */
#ifndef KTH_CLIENT_LIB_SPOOL_SPOOL_FALLBACK_H
#define KTH_CLIENT_LIB_SPOOL_SPOOL_FALLBACK_H

#include <kathikon/kathikon.h>

struct bulk_call;

/* Like bulk_call_run(), but spools the jobs that get no response or must follow a spooled job. */
enum kth_status spool_fallback_enqueue(struct kth_client *client, struct bulk_call *bulk);

#endif
