/* server.h - The RPC server on the client port.
 *
 * The server accepts connections, validates requests and passes them to the service. If this node
 * is not the leader, the server forwards requests to the leader.
 *
 * A connection must start with a hello of at most 1 KiB, within hello_ms. For backpressure, the
 * server stops reading from a connection that has requests_max outstanding requests or a full write
 * queue. It closes a connection that reads no responses for write_stall_ms. An invalid frame closes
 * its connection, after a FRAME_ERROR if one can still be sent.
 *
 * All limits are options. Loop thread only. */
#ifndef KTH_RPC_SERVER_SERVER_H
#define KTH_RPC_SERVER_SERVER_H

#include <uv.h>

#include "rpc/net/error.h"
#include "rpc/net/tls.h"
#include "rpc/service.h"

/* The limit on links to the leader, which is enough for 256 users with four access tokens each. */
#define SERVER_LINKS_MAX 1024u

struct server;

struct server_options {
    uv_loop_t *loop;
    struct service *service;
    const char *listen;       /* In the format of address_resolve(); port 0 means any. */
    uint32_t connections_max; /* Further connections get KTH_ERR_OVERLOADED. Default 4096. */
    uint32_t requests_max;    /* Outstanding requests per connection. Default 1024. */
    /* The file descriptors reserved for links to the leader. Each further link takes the place of a
     * client connection. Default SERVER_LINKS_MAX. */
    uint32_t links_reserved;
    /* Limit on unsent bytes per connection. The server stops reading requests at half of this
     * limit. Responses to requests that it has already read may fill the queue to four times the
     * limit. Default 16 MiB. */
    uint32_t write_queue_max;
    /* Limit on the bytes in all connection buffers. Above the limit, requests get
     * KTH_ERR_OVERLOADED. Default 1 GiB. */
    uint64_t memory_max;
    /* Time for a client to send its hello. The server waits longer, up to idle_ms, while more than
     * 1/8 of connections_max is free. Default 5000. */
    uint32_t hello_ms;
    uint32_t login_retry_ms; /* Delay before a failed login is retried. Default 500. */
    /* Timeout for a connection without input or outstanding requests. Default 60,000. */
    uint32_t idle_ms;
    uint32_t write_stall_ms; /* How long a client may read none of its responses. Default 30,000. */
    uint32_t request_ms_max; /* Timeout for a request without a deadline. Default 60,000. */
    const struct tls *tls;   /* NULL for plain TCP. Also used for links to the leader. */
    bool tls_clients;        /* Require client certificates. */
    void *context;
    void (*on_note)(void *context, int level, const char *text);
};

struct server_stats {
    uint32_t connections;
    uint32_t connections_max;
    uint32_t forwards; /* Forwarded requests in flight. */
    uint64_t accepted;
    uint64_t requests;
    uint64_t refused;
    uint64_t logins_refused;
    uint64_t held_bytes; /* See gate.h. */
    uint64_t window_bytes;
    bool forwarding_fails; /* See forward_is_failing(). */
};

void server_options_init(struct server_options *options);

/* Opens the client port. Copies @options, and does not use `listen` after the call. Returns
 * KTH_ERR_INVALID for a malformed address, KTH_ERR_BUSY if the port is in use, and
 * KTH_ERR_NOT_FOUND for an unknown host. Nothing remains allocated after an error. */
enum kth_status server_start(const struct server_options *options, struct server **server_out,
                             struct error *err);

/* Takes ownership of @fd, a socket whose other end is in this process, and serves it as a client
 * connection. Closes @fd on failure. The connection is unencrypted and counts toward
 * connections_max. */
void server_adopt(struct server *server, int fd);

uint16_t server_port(const struct server *server);
void server_stats(const struct server *server, struct server_stats *stats_out);

/* Tries the leader's client port, so that an idle node also learns whether forwarding fails. */
void server_probe_leader(struct server *server);

/* Briefly holds back a flood of large commands. See gate_pause(). */
void server_pause_flood(struct server *server);

/* Notifies the server of a leader change, so that it retries or fails the requests that are waiting
 * for the leader. */
void server_leader_changed(struct server *server);

/* Starts a graceful shutdown. The server sends FRAME_GOODBYE to all clients and accepts no new
 * connections or requests. Outstanding requests still complete, except that blocking claims fail
 * with KTH_ERR_SHUTDOWN. @drained is called once from the event loop, when all connections have
 * closed or after @grace_ms. */
void server_drain(struct server *server, uint32_t grace_ms, void (*drained)(void *context),
                  void *context);

/* Closes all connections immediately, frees the server, and calls @stopped once from the event
 * loop. If a drain is in progress, its callback is not called. */
void server_stop(struct server *server, void (*stopped)(void *context), void *context);

#endif
