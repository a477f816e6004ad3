/* cluster.h - Runs a cluster of kathikond processes in a temporary directory, on loopback or
 * with one host address per node.
 *
 * cluster_free() stops the processes and removes the directory. After a failure the directory is
 * kept and its path is printed. */
#ifndef KTH_TESTS_INTEGRATION_HARNESS_CLUSTER_H
#define KTH_TESTS_INTEGRATION_HARNESS_CLUSTER_H

#include <kathikon/kathikon.h>

#include "tests/integration/harness/process.h"
#include "tests/integration/harness/proxy.h"

#define CLUSTER_NODES_MAX 5

struct cluster {
    unsigned count;
    unsigned founders; /* the first so many; the others are to be added */
    char folder[PROCESS_PATH_MAX / 4];
    char extra[1024];
    char hosts[CLUSTER_NODES_MAX][16]; /* IPv4 */
    uint16_t client_ports[CLUSTER_NODES_MAX];
    uint16_t peer_ports[CLUSTER_NODES_MAX];
    struct process nodes[CLUSTER_NODES_MAX];
    char list[256];                          /* "host:port,..." of all nodes */
    uint16_t proxy_ports[CLUSTER_NODES_MAX]; /* 0: none */
    struct proxy *proxies[CLUSTER_NODES_MAX];
    char proxy_list[256]; /* as list, through the proxies */
};

/* Creates the directory and the configuration files without starting any node. @extra is added
 * to each file, and may be NULL. */
void cluster_init(struct cluster *cluster, unsigned count, const char *extra);

/* The same for nodes that have addresses of their own, and whose processes will be there
 * (process.prepare). */
void cluster_init_hosts(struct cluster *cluster, unsigned count, const char *extra,
                        const char hosts[][16]);
void cluster_free(struct cluster *cluster);

/* Makes a cluster and starts it; returns the node that leads. */
unsigned cluster_up(struct cluster *cluster, unsigned count, const char *extra);

/* Returns the configuration for a test that needs its leader to stay, followed by the lines @extra.
 * The election timeout detects a hung leader, so it is scaled like any other deadline. The result
 * is valid until the next call. */
const char *cluster_steady_conf(const char *extra);

/* Frees the cluster to which the setup has set *@state. */
int cluster_teardown(void **state);

/* Only the first @founders nodes found the cluster; the others wait to be added. Before the first start. */
void cluster_found_by(struct cluster *cluster, unsigned founders);

/* Where other nodes reach @node. */
void cluster_peer_address(const struct cluster *cluster, unsigned node, char address[32]);

/* Puts a proxy in front of each node, which advertises the proxy as its client address. Clients
 * that start from proxy_list always use the proxies, but the functions below bypass them. Call
 * this before the first start. */
void cluster_add_proxies(struct cluster *cluster);

void cluster_start(struct cluster *cluster, unsigned node);
void cluster_start_all(struct cluster *cluster);
void cluster_kill(struct cluster *cluster, unsigned node); /* kill -9 */
void cluster_stop(struct cluster *cluster,
                  unsigned node); /* SIGTERM; fails unless it exits with 0 */
/* Removes the data directory of a stopped node. */
void cluster_wipe(struct cluster *cluster, unsigned node);

/* kathikond with @option (and @value, or NULL) for a node that does not run; its exit code. What it said is
 * in @output. */
int cluster_offline(struct cluster *cluster, unsigned node, const char *option, const char *value,
                    char *output, size_t output_size);

/* Where node @node keeps its data, its configuration and its log. */
void cluster_data(const struct cluster *cluster, unsigned node, char path[PROCESS_PATH_MAX]);
void cluster_conf(const struct cluster *cluster, unsigned node, char path[PROCESS_PATH_MAX]);
void cluster_log(const struct cluster *cluster, unsigned node, char path[PROCESS_PATH_MAX]);

/* A handle that knows all nodes. */
struct kth_client *cluster_client(const struct cluster *cluster, uint32_t timeout_ms);
/* A handle that knows only @node. */
struct kth_client *cluster_client_of(const struct cluster *cluster, unsigned node,
                                     uint32_t timeout_ms);

/* Waits until a leader answers a linearizable read, and returns its node. */
unsigned cluster_wait_leader(const struct cluster *cluster, uint64_t ms);
/* What @node says of itself, without the texts. False: it does not answer, or knows no members. */
bool cluster_self(const struct cluster *cluster, unsigned node, struct kth_member *self_out);
/* The node that says it leads now, or -1. Asks each running node itself. */
int cluster_leader(const struct cluster *cluster);

/* Waits until all running nodes have come as far as the furthest was, and have the same digest at the same
 * index, asked of each node itself. They may go on meanwhile. */
void cluster_wait_equal(const struct cluster *cluster, uint64_t ms);

#endif
