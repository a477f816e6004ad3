/* state_max.h - how much memory the state may take, for the whole cluster. */
#ifndef KTH_NODE_REPLICA_LOG_STATE_MAX_H
#define KTH_NODE_REPLICA_LOG_STATE_MAX_H

#include <stdbool.h>
#include <stdint.h>

struct replica;

struct state_max {
    uint64_t told_term; /* the leader of that term has heard what the state may take here... */
    uint64_t told_ms;   /* ...then */
    uint64_t again_ms;  /* as leader: proposes no other bound before */
    bool is_short;      /* as leader: the state has nearly reached it */
};

/* That the state may take before jobs are refused here. */
uint64_t state_max_bytes(const struct replica *r);
bool state_max_fits(const struct replica *r, uint64_t growth); /* beside all that is on its way */
void state_max_lead(struct replica *r);                        /* this node has become leader */
void state_max_look(struct replica *r);                        /* once in a while, on each node */

#endif
