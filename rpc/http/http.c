#include "rpc/http/http.h"

#include <gnutls/abstract.h>
#include <stdlib.h>
#include <unistd.h>

#include "raft_fsm/base/assert.h"
#include "rpc/http/connection.h"
#include "rpc/http/head.h"
#include "rpc/http/linger.h"

/* libmicrohttpd's connection limit is higher than the server's by this number. A connection that
 * the server has shut down still counts in libmicrohttpd until the next event-loop iteration. */
#define SPARE_CONNECTIONS 64u
#define RESPONSE_HEAD_BYTES \
    (8u * 1024) /* Buffer space for the response head and for reading the body. */
#define SWEEP_MS 250u

/* ---- Event loop ---- */

static void on_soon(uv_idle_t *idle);

/* Uses an idle handle, which runs once per event-loop iteration. In libuv 1.44, a 0 ms timer that
 * restarts itself from its callback would keep the iteration from ever ending. */
void http_run_soon(struct http *http)
{
    http->has_resumed = true;
    int code = uv_idle_start(&http->soon, on_soon);
    KTH_ASSERT(code == 0);
}

/* Runs libmicrohttpd once, and schedules another run if work remains. Before version 1.0,
 * libmicrohttpd does not report a resumed connection as pending work, so the server tracks
 * resumptions itself. The server configures no libmicrohttpd timeouts, so MHD_get_timeout() can
 * only report a timeout of 0. */
static void run(struct http *http)
{
    MHD_UNSIGNED_LONG_LONG wait_ms = 0;
    http->has_resumed = false;
    (void)MHD_run(http->daemon);
    if (http->has_resumed || MHD_get_timeout(http->daemon, &wait_ms) == MHD_YES) {
        http_run_soon(http);
    } else {
        (void)uv_idle_stop(&http->soon);
    }
}

static void on_soon(uv_idle_t *idle)
{
    run(idle->data);
}

static void on_ready(uv_poll_t *poll, int status, int events)
{
    (void)status;
    (void)events;
    run(poll->data);
}

static void on_sweep(uv_timer_t *timer)
{
    connections_sweep(timer->data);
    linger_sweep(timer->data, false);
}

/* ---- Start ---- */

static void fill_u32(uint32_t *limit, uint32_t value)
{
    if (*limit == 0) *limit = value;
}

static void fill_limits(struct http_limits *limits)
{
    fill_u32(&limits->connections, 4096);
    fill_u32(&limits->waiting, limits->connections - limits->connections / 4);
    fill_u32(&limits->head_bytes, 16u * 1024);
    fill_u32(&limits->head_ms, 60000);
    fill_u32(&limits->idle_ms, 75000);
    fill_u32(&limits->min_rate_bytes, 1024);
    fill_u32(&limits->min_rate_ms, 10000);
    fill_u32(&limits->stall_ms, 30000);
    fill_u32(&limits->wait_ms, 11u * 60 * 1000);
    if (limits->memory_bytes == 0) limits->memory_bytes = 256u * 1024 * 1024;
}

/* Placeholder for the certificate callback that libmicrohttpd requires. Each connection gets its
 * certificate before the callback could run.
 * NOLINTBEGIN(readability-function-size,readability-non-const-parameter): GnuTLS's signature */
static int no_certificate(gnutls_session_t session, const gnutls_datum_t *authorities, int count,
                          const gnutls_pk_algorithm_t *algorithms, int algorithm_count,
                          gnutls_pcert_st **certificates, unsigned *certificate_count,
                          gnutls_privkey_t *key)
/* NOLINTEND(readability-function-size,readability-non-const-parameter) */
{
    (void)session;
    (void)authorities;
    (void)count;
    (void)algorithms;
    (void)algorithm_count;
    (void)certificates;
    (void)certificate_count;
    (void)key;
    return -1;
}

static enum kth_status daemon_start(struct http *http, struct error *err)
{
    const struct http_limits *limits = &http->options.limits;
    bool is_tls = http->options.tls != NULL;
    http->daemon = MHD_start_daemon(
        MHD_USE_EPOLL | MHD_USE_NO_LISTEN_SOCKET | MHD_ALLOW_SUSPEND_RESUME |
            (is_tls ? MHD_USE_TLS : 0),
        0, NULL, NULL, request_on_call, http, MHD_OPTION_CONNECTION_LIMIT,
        limits->connections + SPARE_CONNECTIONS, MHD_OPTION_CONNECTION_MEMORY_LIMIT,
        (size_t)limits->head_bytes + RESPONSE_HEAD_BYTES, MHD_OPTION_STRICT_FOR_CLIENT,
        head_strictness(), MHD_OPTION_URI_LOG_CALLBACK, request_on_target, http,
        MHD_OPTION_NOTIFY_COMPLETED, request_on_completed, http, MHD_OPTION_NOTIFY_CONNECTION,
        connection_on_change, http, is_tls ? MHD_OPTION_HTTPS_CERT_CALLBACK : MHD_OPTION_END,
        no_certificate, MHD_OPTION_END);
    if (http->daemon != NULL) return KTH_OK;
    return error_set(err, KTH_ERR_NOMEM, "cannot start the HTTP server");
}

/* Passes an accepted socket to libmicrohttpd, which can listen on only one socket itself.
 * libmicrohttpd closes @fd if it cannot take the connection. */
static void on_connection(void *context, int fd)
{
    struct http *http = context;
    struct sockaddr_storage from;
    socklen_t size = sizeof(from);
    if (getpeername(fd, (struct sockaddr *)&from, &size) != 0) {
        (void)close(fd);
        return;
    }
    (void)MHD_add_connection(http->daemon, fd, (struct sockaddr *)&from, size);
    http_run_soon(http);
}

static void handles_open(struct http *http)
{
    const union MHD_DaemonInfo *info = MHD_get_daemon_info(http->daemon, MHD_DAEMON_INFO_EPOLL_FD);
    KTH_ASSERT(info != NULL);
    uv_loop_t *loop = http->options.loop;
    int code = uv_poll_init(loop, &http->poll, info->epoll_fd);
    if (code == 0) code = uv_idle_init(loop, &http->soon);
    if (code == 0) code = uv_timer_init(loop, &http->sweep);
    http->poll.data = http->soon.data = http->sweep.data = http;
    http->handles = 5; /* The count includes the socket watcher and the acceptor. */
    if (code == 0) code = uv_poll_start(&http->poll, UV_READABLE, on_ready);
    if (code == 0) code = uv_timer_start(&http->sweep, on_sweep, SWEEP_MS, SWEEP_MS);
    KTH_ASSERT(code == 0); /* An epoll descriptor can always be polled. */
}

enum kth_status http_start(const struct http_options *options, struct http **http_out,
                           struct error *err)
{
    struct address_list addresses;
    struct listeners listeners = {.count = 0};
    enum kth_status status = address_resolve(options->listen, &addresses, err);
    if (status != KTH_OK) return status;
    struct http *http = calloc(1, sizeof(*http));
    if (http == NULL) {
        return error_set(err, KTH_ERR_NOMEM, "cannot start the HTTP server: out of memory");
    }
    http->options = *options;
    fill_limits(&http->options.limits);
    ring_init(&http->idle);
    ring_init(&http->busy);
    ring_init(&http->lingering);
    status = listeners_open(&addresses, &listeners, err);
    if (status == KTH_OK) status = daemon_start(http, err);
    if (status == KTH_OK && !socket_watcher_open(&http->watcher, options->loop)) {
        MHD_stop_daemon(http->daemon);
        status =
            error_set(err, KTH_ERR_IO, "cannot start the HTTP server: out of file descriptors");
    }
    if (status != KTH_OK) {
        listeners_close(&listeners);
        free(http);
        return status;
    }
    handles_open(http);
    acceptor_open(&http->acceptor, options->loop, &listeners, on_connection, http);
    *http_out = http;
    return KTH_OK;
}

uint16_t http_port(const struct http *http)
{
    return http->acceptor.listeners.port;
}

/* ---- Stop ---- */

static void closed_one(struct http *http)
{
    http->handles--;
    if (http->handles > 0) return;
    void (*stopped)(void *context) = http->stopped;
    void *context = http->stopped_context;
    free(http);
    stopped(context);
}

static void on_closed(uv_handle_t *handle)
{
    closed_one(handle->data);
}

static void on_port_closed(void *context)
{
    closed_one(context);
}

void http_drain(struct http *http)
{
    if (http->draining) return;
    http->draining = true;
    acceptor_close(&http->acceptor, on_port_closed);
    connections_cut_idle(http);
}

void http_stop(struct http *http, void (*stopped)(void *context), void *context)
{
    http->stopped = stopped;
    http->stopped_context = context;
    http->stopping = true;
    /* libmicrohttpd must not be stopped while a connection is suspended. Resume all connections,
     * and let one more run end them. */
    connections_resume_all(http);
    (void)MHD_run(http->daemon);
    KTH_ASSERT(http->suspended_count == 0);
    (void)uv_poll_stop(&http->poll); /* Must happen before the descriptor is closed. */
    acceptor_close(&http->acceptor, on_port_closed);
    MHD_stop_daemon(http->daemon);
    linger_sweep(http, true);
    uv_close((uv_handle_t *)&http->poll, on_closed);
    uv_close((uv_handle_t *)&http->soon, on_closed);
    uv_close((uv_handle_t *)&http->sweep, on_closed);
    socket_watcher_close(&http->watcher, on_closed, http);
}
