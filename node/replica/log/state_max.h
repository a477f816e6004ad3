/* state_max.h - The cluster-wide limit on the memory that the state may use. */
#ifndef KTH_NODE_REPLICA_LOG_STATE_MAX_H
#define KTH_NODE_REPLICA_LOG_STATE_MAX_H

#include <stdbool.h>
#include <stdint.h>

struct replica;

struct state_max {
    uint64_t sent_term; /* Term in which this node last reported its limit. */
    uint64_t sent_ms;   /* Time of that report. */
    uint64_t retry_ms;  /* Leader only: earliest time for the next proposal. */
    bool is_short;      /* Leader only: the state is close to the limit. */
};

/* Returns the state size above which this node rejects new jobs. */
uint64_t state_max_bytes(const struct replica *r);
/* Returns true if the state would stay within the limit after all pending commands and @growth more
 * bytes. */
bool state_max_fits(const struct replica *r, uint64_t growth);
/* Resets the reported limits. Call when this node becomes leader. */
void state_max_on_leader(struct replica *r);
/* Reports this node's limit to the leader or, on the leader, proposes the cluster-wide limit. Call
 * periodically on every node. */
void state_max_update(struct replica *r);

#endif
