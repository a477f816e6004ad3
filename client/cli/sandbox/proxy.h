/* proxy.h - The TCP proxy in front of the nodes' client and HTTP ports. It carries no Raft traffic.
 *
 * The proxy has a separate thread, so that it serves clients while a command waits for the cluster.
 * Call these functions from the main thread. */
#ifndef KTH_CLIENT_CLI_SANDBOX_PROXY_H
#define KTH_CLIENT_CLI_SANDBOX_PROXY_H

#include "client/cli/sandbox/routing.h"
#include "rpc/net/error.h"

struct fault_proxy;

/* Binds the ports of @sandbox, which refuse connections until an update shows a running node. Raises
 * the process's limit on open files. Returns NULL on failure. */
struct fault_proxy *fault_proxy_start(const struct sandbox *sandbox, struct error *err);

/* Closes all connections and frees @proxy, which may be NULL. */
void fault_proxy_stop(struct fault_proxy *proxy);

/* Applies @routing to all bytes that arrive from now on. Returns false if a port cannot be
 * reopened. */
bool fault_proxy_update(struct fault_proxy *proxy, const struct routing *routing,
                        struct error *err);

struct fault_counts fault_proxy_counts(struct fault_proxy *proxy);

#endif
