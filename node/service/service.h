/* service.h - Implements the RPC server's service interface (rpc/service.h) on top of the replica.
 * Loop thread only. */
#ifndef KTH_NODE_SERVICE_SERVICE_H
#define KTH_NODE_SERVICE_SERVICE_H

#include "node/access/access.h"
#include "node/access/audit.h"
#include "node/access/proposed_ids.h"
#include "node/replica/replica.h"
#include "node/service/backups.h"
#include "rpc/service.h"
#include "rpc/wire/message.h"

/* The reason that a node gives for being unavailable after a forced recovery has fenced it off. */
#define NODE_FENCED_MESSAGE   "this node is fenced off: a forced recovery created a new cluster"
#define NODE_DIVERGED_MESSAGE "this node is fenced off: its data differs from the majority's"

struct node_health;
struct history_sampler;
struct node_vitals;

struct node_service {
    struct service service;
    struct replica *replica; /* NULL before startup and after shutdown; requests then fail. */
    struct schedule_planner *calendar; /* If NULL, cron expressions are not validated. */
    struct backups backups;
    struct access access;
    struct proposed_ids proposed;
    struct audit *audit; /* NULL if the audit log is disabled. */
    /* Writes @text to the process log. An @important line bypasses the rate limit. */
    void (*on_line)(void *context, int level, bool important, const char *text);
    void *context;
    struct node_health *health;            /* Serves QUERY_NODE. */
    const struct history_sampler *sampler; /* Serves the history queries. */
    const struct node_vitals *vitals;
    uint64_t node_id;
    uint64_t requests; /* Total number of commands and queries. */
    bool remote; /* Other nodes may be on other machines, because TLS or `insecure` is enabled. */
    bool leader_stale; /* The cached fields below need a refresh. */
    uint64_t leader_id;
    uint64_t cluster_id;
    char leader_address[PEER_ADDRESS_MAX + 1];
    char nodes[WIRE_NODES_MAX + 1]; /* The members' client addresses, separated by commas. */
};

void node_service_init(struct node_service *service, uint64_t node_id);
void node_service_release(struct node_service *service);

/* Invalidates the cached leader information. Call this when the role, the leader, the cluster id or
 * a member's client address may have changed. */
void node_service_changed(struct node_service *service);

/* Validates @command, so that a command that cannot be executed never enters the log. See check()
 * in struct service_ops. */
enum kth_status node_validate(struct service *base, const struct caller *caller,
                              const struct command *command, struct error *err);

#endif
