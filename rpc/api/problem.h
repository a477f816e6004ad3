/* problem.h - Formats errors as RFC 9457 problem details, and maps each kth_status to an HTTP
 * status. */
#ifndef KTH_RPC_API_PROBLEM_H
#define KTH_RPC_API_PROBLEM_H

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/job_id.h"
#include "raft_fsm/base/status.h"
#include "rpc/json/json_write.h"

#define PROBLEM_TYPE "application/problem+json"

struct problem {
    enum kth_status status;
    const char *field;           /* The invalid request field; NULL or "" if none. */
    struct slice detail;         /* Human-readable message. */
    struct slice queue;          /* The queue that the user may not claim from, or empty. */
    const struct kth_id *job;    /* The affected job of a bulk request, or NULL. */
    const struct kth_id *holder; /* The job that holds the unique key, or NULL. */
    const struct kth_id *member; /* The duplicate that is stored in its batch, or NULL. */
    bool is_partial;             /* The request may have had an effect before it failed. */
};

/* Returns the HTTP status for @status. After a status of 503 or higher, the client may retry
 * later. */
unsigned problem_code(enum kth_status status);

/* Appends @problem as JSON. problem_write() writes a complete object. problem_put() writes only the
 * members, into an object that the caller has opened. */
void problem_write(const struct problem *problem, struct buffer *to);
void problem_put(const struct problem *problem, struct json_out *out);

/* Appends a problem that has no kth_status, such as 405, 415 or 421. @type is the last part of the
 * type URN, such as "method". */
void problem_write_http(unsigned code, const char *type, const char *title, struct slice detail,
                        struct buffer *to);

#endif
