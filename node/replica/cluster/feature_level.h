/* feature_level.h - the feature level of a new cluster, and when that of an older one could rise. */
#ifndef KTH_NODE_REPLICA_CLUSTER_FEATURE_LEVEL_H
#define KTH_NODE_REPLICA_CLUSTER_FEATURE_LEVEL_H

#include <stdbool.h>
#include <stdint.h>

struct peer;
struct replica;

struct feature_level {
    bool founds;    /* the cluster was founded in the life of this process, with an empty state */
    uint32_t noted; /* the level to which this leader has said that the cluster can rise */
    uint32_t begun; /* that this leader has proposed for a new cluster; 0: none, or it holds */
};

uint16_t feature_level_send(const struct replica *r,
                            uint16_t features);                   /* of a result to a leader */
void feature_level_receive(struct peer *peer, uint16_t features); /* the same at the leader */
void feature_level_lead(struct replica *r);                       /* from now on */
void feature_level_bootstrap(
    struct replica *r); /* the leader is ready, and nothing was proposed yet */
uint64_t feature_level_ahead(
    const struct replica *r); /* the level at which what is proposed next will be applied */
/* The level that all members know, as far as this leader has heard; 0: not of all, or it does not lead. */
uint32_t feature_level_possible(const struct replica *r);
void feature_level_look(struct replica *r); /* says so once the cluster could rise */

#endif
