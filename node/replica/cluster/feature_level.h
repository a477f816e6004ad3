/* feature_level.h - Sets the feature level of a new cluster, and detects when an existing cluster
 * can be upgraded. */
#ifndef KTH_NODE_REPLICA_CLUSTER_FEATURE_LEVEL_H
#define KTH_NODE_REPLICA_CLUSTER_FEATURE_LEVEL_H

#include <stdbool.h>
#include <stdint.h>

struct peer;
struct replica;

struct feature_level {
    bool is_new_cluster; /* This process bootstrapped the cluster with an empty state. */
    uint32_t logged;     /* Highest level that this leader has logged as available. */
    uint32_t proposed;   /* Level proposed for a new cluster and not yet applied, or 0. */
};

/* Returns the features field for an AppendEntries response: @features, with this node's highest
 * supported level in the high byte. */
uint16_t feature_level_encode(const struct replica *r, uint16_t features);
/* Records the level that @peer reported in an AppendEntries response. */
void feature_level_receive(struct peer *peer, uint16_t features);
/* Forgets the reported levels. Call when this node becomes leader. */
void feature_level_on_leader(struct replica *r);
/* Proposes the newest level if the cluster is new. Call when the leader becomes ready, before it
 * proposes anything else. */
void feature_level_bootstrap(struct replica *r);
/* Returns the feature level that the cluster will have when the next proposed command is
 * applied. */
uint64_t feature_level_effective(const struct replica *r);
/* Returns the highest level that all members support. Returns 0 if this node is not the leader or
 * if a member has not reported its level. */
uint32_t feature_level_possible(const struct replica *r);
/* Logs once that the cluster can be upgraded. Call periodically on the leader. */
void feature_level_check(struct replica *r);

#endif
