/* endpoints.h - The client's list of nodes, with round-robin selection, leader hints and backoff.
 *
 * Nodes are tried in rotation, with the most recently failed node last. The rotation starts at a
 * random node to spread the load of many clients. When a node names the leader (a "hint"), that
 * leader is tried next, even if it is not in the list. If the hinted leader fails, further hints
 * for it are ignored for ENDPOINT_HINT_IGNORE_MS. After every node has failed once, the client
 * pauses with a jittered backoff that doubles up to ENDPOINTS_PAUSE_MS_MAX.
 *
 * The client stays with its *home* cluster, the first one that served it, because the address of a
 * node can pass to a node of another cluster. See endpoints_welcomed() for the exceptions.
 *
 * Does no I/O and reads no clock. Not thread-safe. */
#ifndef KTH_RPC_CLIENT_ENDPOINTS_H
#define KTH_RPC_CLIENT_ENDPOINTS_H

#include <stdint.h>

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/status.h"
#include "rpc/net/dns/last_known.h"

#define ENDPOINTS_MAX           32u
#define ENDPOINT_HOST_MAX       253u /* The longest DNS name. */
#define ENDPOINT_TEXT_SIZE      272u /* "[host]:port" and a NUL. */
#define ENDPOINT_PORT_DEFAULT   7600u
#define ENDPOINT_HINT_IGNORE_MS 5000u
#define ENDPOINTS_PAUSE_MS_MIN  20u
#define ENDPOINTS_PAUSE_MS_MAX  1000u
#define ENDPOINTS_WHY_SIZE      384u

struct endpoint {
    char host[ENDPOINT_HOST_MAX + 1]; /* Host name or IP address, without brackets. */
    uint16_t port;
    union socket_address first_address; /* Tried first, if the host still resolves to it. */
    /* Orders the nodes by their last failure; a copy of failure_no. 0: healthy. */
    uint64_t failed_no;
    uint64_t failed_at_ms; /* Time of the last failure. 0: healthy. */
    uint64_t cluster_id;   /* From the node's last welcome. 0: unknown. */
    bool is_http;          /* The port responded with HTTP last time. */
    /* A handshake failed at a last known address, so connections wait for their DNS lookups. */
    bool needs_lookup;
};

struct endpoints {
    uint32_t count;
    uint32_t configured; /* The first nodes came from the user, and the others from welcomes. */
    uint64_t home_id;    /* The home cluster. 0: none yet. */
    bool alone;          /* Ignore leader hints and never use another node. */
    uint32_t rotation;   /* Where the rotation continues. */
    uint32_t hinted;     /* The node to try first, or ENDPOINTS_NONE. */
    uint32_t streak;     /* Failures since the last success. */
    uint64_t failure_no;
    uint64_t random;
    /* A hinted leader that is not in the list. Its host is empty if there is no such hint. This
     * hint takes precedence over `hinted`. Only endpoints_take() moves it to the extra slot in
     * `nodes`, because until then that slot may describe the connected node. */
    struct endpoint unlisted;
    /* The extra slot holds a hinted leader that is not in the list. */
    struct endpoint nodes[ENDPOINTS_MAX + 1];
};

#define ENDPOINTS_NONE UINT32_MAX

/* Parses "host:port,host,[v6]:port", with an optional "kathikon://" prefix. @seed seeds the
 * rotation and the jitter. On error, returns KTH_ERR_INVALID, describes the bad entry in @why, and
 * leaves @endpoints_out unchanged. */
enum kth_status endpoints_parse(const char *text, uint64_t seed, struct endpoints *endpoints_out,
                                char why[ENDPOINTS_WHY_SIZE]);

/* Formats @endpoint as "host:port". */
void endpoint_show(const struct endpoint *endpoint, char text[ENDPOINT_TEXT_SIZE]);

/* Returns the host and port of @endpoint. */
struct address endpoint_name(const struct endpoint *endpoint);

/* Returns true if @address ("host:port") names @endpoint. */
bool endpoint_is(const struct endpoint *endpoint, struct slice address);

/* Returns the listed node to try in parallel with the current one, or ENDPOINTS_NONE. Skips the
 * nodes whose bit is set in @excluded, and the nodes that failed recently. */
uint32_t endpoints_spare(const struct endpoints *endpoints, uint32_t excluded, uint64_t now_ms);

/* Makes @node the next one to try. */
void endpoints_prefer(struct endpoints *endpoints, uint32_t node);

/* Returns the index of the next node to try, and consumes any leader hint. */
uint32_t endpoints_take(struct endpoints *endpoints);

/* Records a hint that the leader is at @address. Returns false if the address is malformed or that
 * node failed recently. */
bool endpoints_hint(struct endpoints *endpoints, struct slice address, uint64_t now_ms);

/* Adds the cluster members in @nodes ("host:port,host:port") that are not listed yet. They are
 * tried last, and malformed entries are skipped. Does nothing if only one node is configured,
 * because that node may be a load balancer, or the user may want to query exactly that node. */
void endpoints_learn(struct endpoints *endpoints, struct slice nodes);

/* Record the result of using @node. A failed node is tried last. */
void endpoints_failed(struct endpoints *endpoints, uint32_t node, uint64_t now_ms);
void endpoints_succeeded(struct endpoints *endpoints, uint32_t node);

/* Makes the node the last one to try, without counting a failure. */
void endpoints_defer(struct endpoints *endpoints, uint32_t node);

/* Records that @node belongs to cluster @cluster_id, or to no cluster if that is 0. That cluster
 * becomes the home if it replaced the home in a forced recovery. It also becomes the home if all
 * configured addresses lead to it, which is the case after a restore from a backup. */
void endpoints_welcomed(struct endpoints *endpoints, uint32_t node, uint64_t cluster_id);

/* Returns true if every node is known to belong to a cluster other than @cluster_id. */
bool endpoints_are_foreign(const struct endpoints *endpoints, uint64_t cluster_id);

/* Records that @node's port speaks HTTP. */
void endpoints_note_http(struct endpoints *endpoints, uint32_t node);

/* Returns true if every port speaks HTTP, which makes retrying pointless. */
bool endpoints_are_http(const struct endpoints *endpoints);

/* Returns the delay before the next connection, which is 0 until every node has failed once. */
uint32_t endpoints_pause_ms(struct endpoints *endpoints);

/* Returns the backoff before retry number @attempt, counted from 1. Half of it is jitter. */
uint32_t endpoints_backoff_ms(struct endpoints *endpoints, uint32_t attempt);

#endif
