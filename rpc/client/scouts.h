/* scouts.h - Hedged connections, which find a working node while the engine's node is silent.
 *
 * A scout is an extra connection that asks another node who the leader is. It never carries a call,
 * and the engine keeps its own connection meanwhile, so a node that is merely slow loses nothing.
 *
 * A search tries each listed node at most once, and skips nodes that failed recently. It then tries
 * the other addresses of the silent node's host name, which may belong to other nodes, and finally
 * the other addresses of the scouts' own hosts. It starts one scout every SCOUT_DELAY_MS until a node
 * names a leader. If that leader is the silent node, the scout repeats the question until an election
 * has replaced the leader.
 *
 * The engine's owner polls only one descriptor, so a timer drives the scouts. Not thread-safe. */
#ifndef KTH_RPC_CLIENT_SCOUTS_H
#define KTH_RPC_CLIENT_SCOUTS_H

#include "rpc/client/dial.h"
#include "rpc/client/endpoints.h"

#define SCOUT_DELAY_MS 250u /* The connection attempt delay of Happy Eyeballs (RFC 8305). */

/* Describes the silent node, and the node that the engine wants instead. */
struct scout_task {
    struct endpoints *endpoints;
    const struct dial *dial; /* The connection to the silent node. Scouts copy its settings. */
    const char *name;        /* The program's name. */
    uint32_t node;           /* Index of the silent endpoint. */
    uint64_t node_id;        /* From the silent node's welcome. 0: there was no welcome. */
    uint64_t leader_id;      /* The leader that this welcome named, or 0. */
    uint64_t cluster_id;     /* Accept only this cluster or a successor. 0: any cluster. */
    bool needs_leader;       /* If false, the first node that responds is good enough. */
};

struct scouts;

/* Starts a search. Returns NULL if memory runs out. */
struct scouts *scouts_new(void);

/* Closes all scouts. The nodes that have not responded move to the end of the rotation, so that the
 * next search continues where this one stopped. Accepts NULL. */
void scouts_free(struct scouts *scouts, struct endpoints *endpoints);

/* Advances the search. Returns true if the engine should leave the silent node, and then makes the
 * better node the next one that endpoints_take() returns. */
bool scouts_step(struct scouts *scouts, const struct scout_task *task, uint64_t now_ms);

/* Returns the time of the next scouts_step(), or UINT64_MAX if no node is left to ask. */
uint64_t scouts_due_ms(const struct scouts *scouts);

#endif
