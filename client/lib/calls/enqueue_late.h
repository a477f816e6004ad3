/* enqueue_late.h - Enqueues jobs on behalf of a producer whose call has long returned. */
#ifndef KTH_CLIENT_LIB_CALLS_ENQUEUE_LATE_H
#define KTH_CLIENT_LIB_CALLS_ENQUEUE_LATE_H

#include "client/lib/calls/enqueue.h"

/* The call time of a job that is late by an unknown amount. The cluster treats a call time in the
 * future as the present. */
#define CALL_TIME_UNKNOWN KTH_TIME_MS_MAX

/* Like enqueue_pending(), for jobs that may have call times.
 *
 * A cluster below feature level 4 does not support call times. It gets each delay as a fixed time,
 * counted from the call. A job with rules then gets the status KTH_ERR_VERSION, and does not keep
 * the other jobs from being stored. */
enum kth_status enqueue_late(struct kth_client *client, struct pending_job *jobs, size_t count);

#endif
