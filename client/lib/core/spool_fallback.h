/* spool_fallback.h - Spools new jobs to disk while the cluster is unreachable or full. See
 * kth_client_set_spool(). */
#ifndef KTH_CLIENT_LIB_CORE_SPOOL_FALLBACK_H
#define KTH_CLIENT_LIB_CORE_SPOOL_FALLBACK_H

#include <kathikon/kathikon.h>

struct bulk_call;

struct spool_fallback {
    bool is_set;
    int folder;
    bool has_spooled;        /* The client's bulk_sequence has spooled an ordered job. */
    _Atomic uint64_t try_ms; /* When to try the cluster again. 0: the cluster is reachable. */
};

/* Like bulk_call_run(), but spools the jobs that get no response. */
enum kth_status spool_fallback_enqueue(struct kth_client *client, struct bulk_call *bulk);

#endif
