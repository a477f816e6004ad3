/* http.h - An HTTP/1.1 server that runs on the caller's libuv loop. It has no routing or JSON code.
 *
 * The server reads and validates each request head, then passes the request to the application as
 * an exchange (exchange.h). The application can respond immediately, later, or with a stream.
 * Connections are persistent, and pipelined requests get their responses in order. Limits protect
 * the server from slow, idle and memory-hungry clients. Use this module only on the event-loop
 * thread. */
#ifndef KTH_RPC_HTTP_HTTP_H
#define KTH_RPC_HTTP_HTTP_H

#include <uv.h>

#include "rpc/http/exchange.h"
#include "rpc/net/error.h"
#include "rpc/net/tls.h"

struct http;

struct http_events {
    /* Called when a valid request head has arrived. The application can respond or start reading
     * the body before returning, or do so in a later event-loop iteration. */
    void (*on_request)(void *context, struct exchange *exchange);

    /* Called when the exchange ends: the response was sent, the client disconnected or timed out,
     * or the server is stopping. Called exactly once for each on_request. The exchange must not be
     * used afterwards. */
    void (*on_end)(struct exchange *exchange);

    /* Returns true if the request may use the connections and memory reserved for urgent requests.
     * Called when a limit is reached, either before or after on_request. If NULL, no request is
     * urgent. */
    bool (*is_urgent)(void *context, const struct exchange *exchange);

    /* Formats an error that the server itself generates (400, 413, 431, 500, 503, 504). Writes the
     * response body and returns its content type, and may add headers. @why is a human-readable
     * message. The exchange's path is NULL if its head is malformed. If this callback is NULL, the
     * server sends the message as plain text. */
    const char *(*format_error)(void *context, struct exchange *exchange, unsigned status,
                                const char *why, struct buffer *body);
};

/* A field that is 0 gets the default shown in its comment. README.md describes what happens when
 * each limit is exceeded. */
struct http_limits {
    uint32_t connections; /* Maximum open connections. Default 4096. */
    /* Sockets that may wait for a TLS handshake beyond the free connections. Default 0. */
    uint32_t spare_sockets;
    /* Maximum concurrent long polls and streams; see exchange_reserve_wait_slot(). Default:
     * three quarters of `connections`. */
    uint32_t waiting;
    uint32_t head_bytes; /* Maximum size of a request head. Default 16 KiB. */
    /* Time to receive a request head, counted from the connect or, for later requests, from their
     * first byte. The server may take half as long to notice that byte. Default 60 s. */
    uint32_t head_ms;
    /* Idle time between requests. The default of 75 s exceeds the 60 s for which load balancers
     * keep connections. */
    uint32_t idle_ms;
    uint32_t min_rate_bytes; /* Minimum upload rate per second. Default 1 KiB. */
    uint32_t min_rate_ms;    /* Window over which the upload rate is measured. Default 10 s. */
    uint32_t stall_ms;       /* How long a client may read none of its response. Default 30 s. */
    /* Time for the application to respond, unless it calls exchange_set_deadline(). Default 11
     * minutes. */
    uint32_t wait_ms;
    uint64_t memory_bytes; /* Memory for all request bodies and responses. Default 256 MiB. */
};

struct http_options {
    uv_loop_t *loop;
    const char *listen; /* Parsed by address_resolve(); port 0 picks a free port. */
    /* Must outlive the server. NULL means plain HTTP. Client certificates are optional. */
    const struct tls *tls;
    struct http_limits limits;
    /* The max-age of the Strict-Transport-Security header, or 0 to omit the header. Browsers apply
     * the header to every port of the host. */
    uint32_t hsts_s;
    struct http_stats *stats;         /* Must outlive the server. May be NULL. */
    const struct http_events *events; /* Must outlive the server. */
    void *context;                    /* Passed to the event callbacks. */
};

/* Starts listening. On failure, sets @err and returns KTH_ERR_INVALID, KTH_ERR_BUSY, KTH_ERR_IO or
 * KTH_ERR_NOMEM. */
enum kth_status http_start(const struct http_options *options, struct http **http_out,
                           struct error *err);
uint16_t http_port(const struct http *http);

/* Stops accepting connections and closes the idle ones. Every remaining connection is closed after
 * its next response. */
void http_drain(struct http *http);

/* Ends all exchanges and connections immediately, and calls on_end for each exchange before
 * returning. Must not be called from a server callback. @stopped is called once from the event
 * loop, after the server has been freed. */
void http_stop(struct http *http, void (*stopped)(void *context), void *context);

#endif
