/* twice.h - Duplicate delivery: fails each job's attempt just before its first completion.
 *
 * The proxy holds back a COMPLETE request, and the frames that arrived with it. For each job in those
 * frames, it reads the job and its queue, and then sends FAIL. These requests are pipelined on the
 * same connection, so they have the worker's permissions. The recorded error marks a job as repeated.
 *
 * This module does no I/O. */
#ifndef KTH_CLIENT_CLI_SANDBOX_TWICE_H
#define KTH_CLIENT_CLI_SANDBOX_TWICE_H

#include "client/cli/sandbox/faults.h"
#include "rpc/wire/frame.h"

struct twice {
    struct buffer held;     /* Whole frames, in order. Empty if nothing is held. */
    struct buffer jobs;     /* An array with the progress of each job in `held`. */
    struct buffer requests; /* Frames to send to the node. The owner empties this buffer. */
    size_t started;
    size_t finished;
};

void twice_init(struct twice *twice);
void twice_release(struct twice *twice);

/* Holds back the client's @bytes and returns true if they are a valid COMPLETE, or follow one that is
 * held. @frame is their decoded form, or zeroed. */
bool twice_hold(struct twice *twice, struct slice bytes, const struct frame *frame);

/* Consumes @response and returns true if it responds to one of `requests`. */
bool twice_consume(struct twice *twice, const struct frame *response, struct fault_counts *counts);

/* Starts work on further jobs. Returns true if none is left, so that `held` can be sent. The owner
 * then releases @twice and initializes it again. */
bool twice_advance(struct twice *twice);

#endif
