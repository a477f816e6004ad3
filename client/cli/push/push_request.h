/* push_request.h - Builds the requests for jobs and pings. */
#ifndef KTH_CLIENT_CLI_PUSH_PUSH_REQUEST_H
#define KTH_CLIENT_CLI_PUSH_PUSH_REQUEST_H

#include <kathikon/kathikon.h>

#include "raft_fsm/base/buffer.h"

#define PUSH_TRACEPARENT_BYTES 55u

struct push_request {
    char id[64]; /* The webhook-id, which differs for each delivery. */
    char traceparent[PUSH_TRACEPARENT_BYTES + 1]; /* Empty if the job has no valid trace. */
    struct buffer body;                           /* Marked as failed if memory ran out. */
};

/* Initializes the request for a @job from a claim. @deadline_ms is a wall-clock time. */
void push_request_init_job(struct push_request *request, const struct kth_claimed *job,
                           uint64_t deadline_ms);
void push_request_init_ping(struct push_request *request);
void push_request_release(struct push_request *request);

/* Returns true if the first word of @trace is a valid W3C traceparent. */
bool push_has_traceparent(struct slice trace);

#endif
