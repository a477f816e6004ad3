/* http_thread.h - the HTTP port in a thread of its own, so that no handshake and no JSON stands between a leader and its
 * heartbeats. It reaches the node as any client does, over sockets that the client port adopts. Loop thread of
 * the node; both sides share nothing but what stands in http_thread.c between a lock. */
#ifndef KTH_NODE_HTTP_THREAD_H
#define KTH_NODE_HTTP_THREAD_H

#include "node/config/config.h"
#include "rpc/server/server.h"

struct web;

struct web_options {
    uv_loop_t *loop;
    const struct config *config;
    struct server *server; /* outlives it: there its requests go */
    const char *pass;      /* the node's (node/access): it speaks for who shows a certificate */
    uint32_t connections;  /* at most; see WEB_FDS */
    bool local_only;       /* only this machine reaches the client port */
};

#define WEB_CONNECTIONS 4096u

/* Descriptors for so many connections: each has its own, and a share of those between the port and the node, and of the
 * sockets that are only read away. */
#define WEB_FDS(connections) (2u * (connections))

/* Opens the port that the settings name, with certificates of its own if it is to be encrypted. Errors as
 * server_start(); KTH_ERR_FORMAT and others of certificates_open(). */
enum kth_status web_open(const struct web_options *options, struct web **web_out,
                         struct error *err);
uint16_t web_port(const struct web *web);

/* Reads the certificates again. */
void web_reload(struct web *web);

/* Answers what is open, for @grace_ms at most; @closed is called once from the node's loop. */
void web_close(struct web *web, uint32_t grace_ms, void (*closed)(void *context), void *context);

#endif
