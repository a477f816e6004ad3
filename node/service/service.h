/* service.h - the node as the RPC server sees it (rpc/service.h), over the replica. Loop thread. */
#ifndef KTH_NODE_SERVICE_SERVICE_H
#define KTH_NODE_SERVICE_SERVICE_H

#include "node/access/access.h"
#include "node/access/audit.h"
#include "node/replica/replica.h"
#include "node/service/backups.h"
#include "rpc/service.h"
#include "rpc/wire/message.h"

/* Why a node that was left behind (replica/behind.h) is not ready, and serves nobody. */
#define NODE_LEFT_BEHIND "this node was left behind: another one was made a new cluster"

struct node_health;
struct history_sampler;
struct node_vitals;

struct node_service {
    struct service service;
    struct replica *replica;  /* NULL: not started yet, or no more: requests are refused */
    struct planner *calendar; /* NULL: cron text is not looked at */
    struct backups backups;
    struct access access;
    struct audit *audit; /* NULL: there is no audit log */
    /* A line for the log; @weighs: one that is not held back. */
    void (*on_line)(void *context, int level, bool weighs, const char *text);
    void *context;
    struct node_health *about;             /* what QUERY_NODE asks */
    const struct history_sampler *figures; /* what QUERY_HISTORY does */
    const struct node_vitals *vitals;
    uint64_t node_id;
    uint64_t requests; /* commands and queries so far */
    bool remote;       /* other nodes may be on other machines */
    bool leader_stale; /* what follows is to be asked for again */
    uint64_t leader_id;
    uint64_t cluster_id;
    char leader_address[PEER_ADDRESS_MAX + 1];
    char nodes[WIRE_NODES_MAX + 1]; /* client addresses of the members, parted by commas */
};

void node_service_init(struct node_service *service, uint64_t node_id);

/* Role, leader, cluster or a member's client address may have changed. */
void node_service_changed(struct node_service *service);

/* Asks this node's state, for the node itself: whoever asks it must have been let in. Returns the body of @answer, which is
 * emptied first; of size 0: there is none. */
struct slice node_service_query_local(const struct node_service *service,
                                      const struct buffer *query, struct buffer *answer);

/* What could not be carried out must not get into the log; see struct service_ops, check(). */
enum kth_status node_check(struct service *base, const struct caller *caller,
                           const struct command *command, struct error *err);

/* The clocks, as the replica wants them. */
struct replica_time node_time(void);

#endif
