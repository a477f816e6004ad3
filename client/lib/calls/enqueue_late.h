/* enqueue_late.h - Enqueues jobs on behalf of a producer whose call has long returned. */
#ifndef KTH_CLIENT_LIB_CALLS_ENQUEUE_LATE_H
#define KTH_CLIENT_LIB_CALLS_ENQUEUE_LATE_H

#include "client/lib/calls/enqueue.h"

/* The call time of a job that is late by an unknown amount. The cluster treats a call time in the
 * future as the present. */
#define CALL_TIME_UNKNOWN KTH_TIME_MS_MAX

/* Like enqueue_pending(), for jobs that may have call times. A delayed job also matches a stored job
 * that has the same delay as a fixed time. */
enum kth_status enqueue_late(struct kth_client *client, struct pending_job *jobs, size_t count);

#endif
