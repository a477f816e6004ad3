/* api.h - the HTTP port: JSON for every language, metrics and probes. README.md says how it is built.
 *
 * It runs on a loop of its own, in whatever thread that is, and knows the node only as a client does. */
#ifndef KTH_RPC_API_API_H
#define KTH_RPC_API_API_H

#include "rpc/client/values/token.h"
#include "rpc/http/http.h"

struct api;

struct api_options {
    uv_loop_t *loop;
    const char *listen;    /* as address_resolve(), port 0: any */
    const struct tls *tls; /* outlives it; NULL: plain */
    /* Who may be a client must show a certificate: with TLS everybody but probes has to; a plain port then
     * answers metrics and probes alone. */
    bool clients_only;
    /* The client port is on this machine alone: so others get metrics and probes, and nothing else. */
    bool local_only;
    const char *hosts; /* names beside those that it knows: "a.example,b.example". Outlives it */
    struct token pass; /* the node's own, to ask for itself, or for a user whom it knows */
    int (*open_fd)(void *context); /* see node_conn.h */
    void *context;
    bool names_each; /* see calls.h */
    struct http_limits limits;
    uint32_t hsts_s; /* see http.h */
};

/* Errors as server_start(). */
enum kth_status api_start(const struct api_options *options, struct api **api_out,
                          struct error *err);
uint16_t api_port(const struct api *api);

/* Takes no new connections, answers what waits for jobs with none, and ends when all that is open was answered or
 * @grace_ms have passed. @stopped comes once from the loop; then the memory is gone. */
void api_stop(struct api *api, uint32_t grace_ms, void (*stopped)(void *context), void *context);

#endif
