/* async.c - Opens and closes an asynchronous handle, and runs the handle's I/O and callbacks on its
 * libuv loop. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/lib/async/async_internal.h"
#include "rpc/client/os.h"

#define IN_FLIGHT_DEFAULT 4096u
#define GOODBYE_MS        1000u /* Time allowed for ending the session when the handle closes. */

static void rearm(struct kth_async *async);

void kth_async_options_init(struct kth_async_options *options)
{
    struct kth_client_options defaults;
    if (options == NULL) return;
    kth_client_options_init(&defaults);
    *options = (struct kth_async_options){
        .size = sizeof *options,
        .timeout_ms = defaults.timeout_ms,
        .connect_timeout_ms = defaults.connect_timeout_ms,
        .in_flight_max = IN_FLIGHT_DEFAULT,
    };
}

/* ---- Closing ---- */

static void on_driver_closed(struct loop_driver *driver)
{
    struct kth_async *async = RING_OWNER(driver, struct kth_async, driver);
    void (*closed)(void *data) = async->closed;
    void *data = async->closed_data;
    client_session_clear(&async->session);
    tls_free(async->tls);
    credential_release(&async->credential);
    free(async);
    if (closed != NULL) closed(data);
}

static void on_goodbye(struct call *call)
{
    struct kth_async *async = call->owner;
    async->goodbye_over = true;
}

/* Finishes all open operations, then ends the session so that its jobs are requeued immediately. */
static void begin_end(struct kth_async *async)
{
    struct call *goodbye = &async->goodbye;
    while (!ring_is_empty(&async->open)) {
        struct operation *newest = RING_OWNER(async->open.previous, struct operation, in_open);
        operation_settle(newest, "the handle was closed");
        operation_end(newest);
    }
    call_init(goodbye, KTH_COMMAND_BYTES_MAX);
    goodbye->owner = async;
    goodbye->done = on_goodbye;
    goodbye->deadline_ms = os_now_ms() + GOODBYE_MS;
    async->goodbye_over = !client_session_is_known(&async->session);
    if (async->goodbye_over) return;
    command_encode_session_end(&goodbye->command,
                               &(struct command_session_end){.session = async->session.id});
    call_engine_submit(&async->calls, goodbye);
}

static void end(struct kth_async *async)
{
    call_release(&async->goodbye);
    call_engine_release(&async->calls);
    request_ids_release(&async->tickets);
    loop_driver_close(&async->driver, on_driver_closed);
}

void kth_async_close(struct kth_async *async, void (*closed)(void *data), void *data)
{
    if (async == NULL || async->closing) return;
    async->closing = true;
    async->closed = closed;
    async->closed_data = data;
    loop_driver_soon(&async->driver);
}

/* ---- Stepping ---- */

/* Lets the call engine do its pending I/O, then runs the callbacks of finished calls. A callback
 * may start calls, abandon calls or close the handle. */
static void step(struct kth_async *async)
{
    /* The operations that have finished so far. If a callback finishes another operation, that
     * operation waits for the next event-loop iteration. */
    struct ring settled;
    if (!async->closing || async->ending) call_engine_step(&async->calls);
    ring_init(&settled);
    ring_move(&settled, &async->settled);
    while (!ring_is_empty(&settled) && !async->closing) {
        operation_end(RING_OWNER(settled.previous, struct operation, in_settled));
    }
    if (async->closing && !async->ending) {
        async->ending = true;
        begin_end(async);
    }
    /* NOLINTBEGIN(clang-analyzer-core.StackAddressEscape): begin_end() has emptied the ring */
    if (async->ending && async->goodbye_over) {
        end(async);
    } else {
        rearm(async);
    }
    /* NOLINTEND(clang-analyzer-core.StackAddressEscape) */
}

/* Replaces step() in a child of fork() that inherited a handle that the parent uses. The
 * connection, session and calls belong to the parent, so no callbacks run in the child. */
static void step_in_child(struct kth_async *async)
{
    if (!async->closing) {
        loop_driver_suspend(&async->driver);
        return;
    }
    while (!ring_is_empty(&async->open)) {
        struct operation *newest = RING_OWNER(async->open.previous, struct operation, in_open);
        newest->done = NULL;
        operation_settle(newest, FORK_GUARD_ERROR);
        operation_end(newest);
    }
    call_engine_drop(&async->calls);
    request_ids_release(&async->tickets);
    loop_driver_close(&async->driver, on_driver_closed);
}

static void on_step(struct loop_driver *driver)
{
    struct kth_async *async = RING_OWNER(driver, struct kth_async, driver);
    if (fork_guard_is_foreign(&async->fork_guard)) {
        step_in_child(async);
    } else {
        step(async);
    }
}

static void rearm(struct kth_async *async)
{
    uint64_t due_ms = ring_is_empty(&async->settled) ? UINT64_MAX : 0;
    /* An idle connection does not keep the loop alive. */
    loop_driver_rearm(&async->driver, due_ms, async->tickets.count > 0 || async->ending);
}

/* ---- Opening ---- */

/* Opens a temporary blocking handle and copies its settings, so that both APIs interpret options in
 * the same way. */
enum kth_status kth_async_open(uv_loop_t *loop, const struct kth_async_options *options,
                               struct kth_async **async_out, const char **error_out)
{
    struct kth_async_options defaults;
    struct kth_client_options plain;
    struct kth_client *model = NULL;
    kth_async_options_init(&defaults);
    if (options == NULL) options = &defaults;
    kth_client_options_init(&plain);
    if (loop == NULL || async_out == NULL || options->size != sizeof *options) {
        if (error_out != NULL) {
            *error_out = "loop or async_out is NULL, or kth_async_options_init() was not called";
        }
        return KTH_ERR_MISUSE;
    }
    plain.nodes = options->nodes;
    plain.timeout_ms = options->timeout_ms;
    plain.connect_timeout_ms = options->connect_timeout_ms;
    plain.name = options->name;
    plain.session_ttl_ms = options->session_ttl_ms;
    plain.tls_ca = options->tls_ca;
    plain.tls_cert = options->tls_cert;
    plain.tls_key = options->tls_key;
    enum kth_status status = kth_client_open(&plain, &model, error_out);
    if (status != KTH_OK) return status;
    struct kth_async *async = calloc(1, sizeof *async);
    if (async == NULL) {
        kth_client_close(model, 0);
        if (error_out != NULL) *error_out = "not enough memory for a handle in the client";
        return KTH_ERR_NOMEM;
    }
    ring_init(&async->open);
    ring_init(&async->settled);
    request_ids_init(&async->tickets);
    async->why = "";
    async->timeout_ms = model->timeout_ms_default;
    async->session_ttl_ms = model->session_ttl_ms;
    async->open_max = options->in_flight_max == 0 ? IN_FLIGHT_DEFAULT : options->in_flight_max;
    (void)snprintf(async->name, sizeof async->name, "%s", model->name);
    async->calls.endpoints = model->engine.calls.endpoints;
    call_engine_init(&async->calls, async->name, model->engine.calls.connect_timeout_ms);
    async->calls.dial.program = CLIENT_PROGRAM;
    async->tls = model->tls; /* Take over the TLS context from the temporary handle. */
    async->calls.dial.tls = async->tls;
    model->tls = NULL;
    async->credential = model->credential; /* Take over the credential from the temporary handle. */
    model->credential = (struct credential){0};
    async->calls.dial.get_token = credential_get;
    async->calls.dial.token_context = &async->credential;
    kth_client_close(model, 0);
    loop_driver_init(&async->driver, loop, &async->calls, on_step);
    *async_out = async;
    return KTH_OK;
}

const char *kth_async_error(const struct kth_async *async)
{
    return async == NULL ? "the handle is NULL" : async->why;
}

size_t kth_async_open_count(const struct kth_async *async)
{
    return async == NULL ? 0 : async->tickets.count;
}
