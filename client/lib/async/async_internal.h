/* async_internal.h - Internals of the asynchronous API. async.c manages the handle, and
 * async_calls.c implements the calls. */
#ifndef KTH_CLIENT_LIB_ASYNC_ASYNC_INTERNAL_H
#define KTH_CLIENT_LIB_ASYNC_ASYNC_INTERNAL_H

#include <kathikon/async.h>

#include "client/lib/core/bulk_call.h"
#include "client/lib/core/client.h"
#include "client/lib/core/public_jobs.h"
#include "rpc/client/containers/request_ids.h"
#include "rpc/client/loop_driver.h"
#include "rpc/net/ring.h"

enum operation_kind {
    OPERATION_ITEMS,
    OPERATION_OPEN, /* Opens the session, then becomes OPERATION_CLAIM. */
    OPERATION_CLAIM,
    OPERATION_HEARTBEAT,
    OPERATION_MOVE,
    OPERATION_GET,
    OPERATION_CHECKPOINT, /* Loads a checkpoint. */
};

struct operation {
    struct call call;
    enum operation_kind kind;
    struct kth_async *async;
    struct ring in_open;
    struct ring in_settled;
    uint64_t ticket;
    kth_async_done *done;
    void *data;
    struct bulk_call bulk;   /* For OPERATION_ITEMS. */
    struct public_jobs jobs; /* The items of an enqueue. */
    size_t *indexes;
    size_t index_count;
    struct command_claim *claim; /* For OPERATION_OPEN and OPERATION_CLAIM. */
    char *queue_names;           /* Storage for the claim's queue names. */
    uint64_t wait_until_ms;
    /* A long wait is split into intervals with a keepalive between them. This is when the current
     * interval ends. */
    uint64_t interval_until_ms;
    uint64_t sent_ms;      /* When the open-session request or heartbeat was submitted. */
    struct kth_id session; /* For OPERATION_HEARTBEAT. */
    struct kth_bytes **checkpoint_out; /* For OPERATION_CHECKPOINT. */
};

struct kth_async {
    struct call_engine calls;
    struct fork_guard fork_guard;
    struct client_session session;
    struct ring open;    /* All operations, oldest first. */
    struct ring settled; /* Finished operations that are waiting for their callback. */
    struct request_ids tickets;
    size_t open_max;
    uint32_t timeout_ms;
    uint32_t session_ttl_ms;
    const char *why; /* Error message of the last rejected call. */
    enum kth_status refused;
    bool claiming;
    bool closing;
    /* The handle is closing, and the only call in flight is the request that ends the session. */
    bool ending;
    bool goodbye_over;
    struct call goodbye;
    void (*closed)(void *data);
    void *closed_data;
    struct loop_driver driver;
    struct tls *tls; /* NULL: plain TCP. */
    struct credential credential;
    /* Holds the message that `why` points to after an error with the access token. */
    struct error err;
    char name[KTH_SESSION_NAME_MAX + 1];
};

/* Records the immediate result of a call for kth_async_error(), and returns @status. */
enum kth_status async_set_status(struct kth_async *async, enum kth_status status, const char *why);

/* Runs the callback of @operation and frees the operation. */
void operation_end(struct operation *operation);

/* Withdraws @operation from the call engine. Sets the operation's status, unless the operation
 * already has a status. */
void operation_settle(struct operation *operation, const char *message);

#endif
