/* async_internal.h - what the two halves of the asynchronous API share: async.c has the handle on its
 * loop, async_calls.c the calls. */
#ifndef KTH_CLIENT_LIB_ASYNC_ASYNC_INTERNAL_H
#define KTH_CLIENT_LIB_ASYNC_ASYNC_INTERNAL_H

#include <kathikon/async.h>

#include "client/lib/core/bulk_call.h"
#include "client/lib/core/client.h"
#include "rpc/client/loop_driver.h"
#include "rpc/client/request_ids.h"
#include "rpc/net/ring.h"

enum operation_kind {
    OPERATION_ITEMS,
    OPERATION_OPEN, /* of the session; goes on as a claim */
    OPERATION_CLAIM,
    OPERATION_HEARTBEAT,
    OPERATION_MOVE,
    OPERATION_GET,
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
    struct bulk_call many; /* ITEMS */
    size_t *indexes;
    size_t index_count;
    struct command_claim *claim; /* OPEN, CLAIM */
    char *queue_names;           /* that the claim's slices lie in */
    uint64_t wait_until_ms;
    uint64_t piece_until_ms; /* of that; see kth_claim() */
    uint64_t asked_ms;       /* OPEN, HEARTBEAT */
    struct kth_id session;   /* HEARTBEAT */
};

struct kth_async {
    struct calls calls;
    struct home home;
    struct client_session session;
    struct ring open;    /* all operations, the oldest first */
    struct ring settled; /* of them, those that wait for their callback alone */
    struct request_ids tickets;
    size_t open_max;
    uint32_t timeout_ms;
    uint32_t session_ttl_ms;
    const char *why; /* of the last call that was refused; fixed text */
    enum kth_status refused;
    bool claiming;
    bool closing;
    bool ending; /* no call is open any more, but the one that ends the session */
    bool goodbye_over;
    struct call goodbye;
    void (*closed)(void *data);
    void *closed_data;
    struct loop_driver pump;
    struct tls *tls; /* NULL: plain TCP */
    struct credential credential;
    struct error err; /* holds what `why` says of it */
    char name[KTH_SESSION_NAME_MAX + 1];
};

/* Refuses a call at once (KTH_OK: does not); returns @status. */
enum kth_status async_refuse(struct kth_async *async, enum kth_status status, const char *why);

/* Ends @operation in its callback and frees it. */
void operation_end(struct operation *operation);

/* Takes it back from the engine and gives it a status, unless it has one. */
void operation_settle(struct operation *operation, const char *words);

#endif
