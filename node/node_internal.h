/* node_internal.h - the parts of a node, for node*.c alone: node_start.c starts them upward, node_stop.c stops
 * them downward, node.c runs the loop between. */
#ifndef KTH_NODE_NODE_INTERNAL_H
#define KTH_NODE_NODE_INTERNAL_H

#include "node/coalesce.h"
#include "node/cron/calendar.h"
#include "node/http_thread.h"
#include "node/node.h"
#include "node/peers/peers.h"
#include "node/replica/replica.h"
#include "node/service/first_admin.h"
#include "node/service/history_sampler.h"
#include "node/service/node_health.h"
#include "node/service/service.h"
#include "node/service/vitals.h"
#include "node/storage/disk/data_dir.h"
#include "node/storage/disk/disk_uv.h"
#include "rpc/server/server.h"

#define NODE_SIGNALS 3u

enum node_phase { NODE_STARTING, NODE_RUNNING, NODE_STOPPING };

struct node {
    void (*on_reload)(void);
    const struct config *config;
    struct log *log;
    enum node_phase phase;
    enum node_exit exit;
    uv_loop_t loop;
    uv_prepare_t prepare; /* the end of each loop turn */
    struct coalesce gather;
    uv_timer_t timer; /* when the replica wants to be woken */
    uv_signal_t signals[NODE_SIGNALS];
    uint64_t wake_ms;         /* what the timer is set to; 0: nothing */
    uint64_t hello_ms;        /* when the others are told our clock again */
    uint64_t connections_max; /* as configured, or as many as there are descriptors for */
    uint32_t web_connections; /* of the HTTP port: the same */
    struct data_dir dir;
    uint32_t waited_ms; /* for what another process holds */
    bool dir_is_open;
    struct disk_uv *disk;
    struct peers *peers;
    struct tls *tls; /* NULL: plain TCP */
    bool is_local;   /* only this machine reaches the client port */
    struct planner *calendar;
    struct replica *replica;
    struct node_service service;
    struct first_admin first_admin;
    struct audit audit;
    struct server *server;
    struct node_health about;
    struct history_sampler figures;
    struct node_vitals vitals;
    struct web *web; /* NULL: the port is not open */
};

/* A line of the node's own. @event begins with "event=", as everywhere: a test compares the names in the
 * sources with deploy/events.md. */
void node_log(struct node *node, enum log_level level, const char *event, const char *why);

/* Starts every part; what has started when one fails stays, and node_stop_parts() stops it. */
enum node_exit node_start(struct node *node);

/* Hands the lead over, answers what is open, then stops every part. */
void node_stop(struct node *node);

/* Stops every part at once; the loop ends with the last. */
void node_stop_parts(struct node *node);

#endif
