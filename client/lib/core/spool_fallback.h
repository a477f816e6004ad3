/* spool_fallback.h - what a handle does with new jobs while no node can be reached: see kth_client_set_spool(). */
#ifndef KTH_CLIENT_LIB_CORE_SPOOL_FALLBACK_H
#define KTH_CLIENT_LIB_CORE_SPOOL_FALLBACK_H

#include <kathikon/kathikon.h>

struct bulk_call;

struct spool_fallback {
    bool is_set;
    int folder;
    _Atomic uint64_t try_ms; /* when the cluster is asked again; 0: it has answered */
};

/* As bulk_call_run() for @jobs, which are the items of @many; jobs without an answer are spooled. */
enum kth_status spool_fallback_enqueue(struct kth_client *client, struct kth_new_job *jobs,
                                       struct bulk_call *many);

#endif
