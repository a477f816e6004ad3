/* cluster_survey.h - Finds out which cluster each listed node belongs to, so that a client can
 * detect a split brain.
 *
 * After a forced recovery, the old nodes keep serving until they make contact with the new cluster.
 * A client that lists all nodes can tell the two clusters apart by the cluster id in each node's
 * welcome frame. */
#ifndef KTH_RPC_CLIENT_CLUSTER_SURVEY_H
#define KTH_RPC_CLIENT_CLUSTER_SURVEY_H

#include "rpc/client/call_engine.h"

struct cluster_survey {
    uint32_t count;
    /* The cluster id of each endpoint. 0: no response, or not in a cluster. */
    uint64_t cluster_ids[ENDPOINTS_MAX];
    uint32_t silent; /* Bit i is set if endpoint i neither responded nor failed in time. */
};

/* Connects to all @endpoints in parallel, with the TLS settings, access token and program name of
 * @model. Blocks until every node has responded or failed, or until @deadline_ms. Returns false if
 * memory runs out. */
bool cluster_survey_run(const struct endpoints *endpoints, const struct dial *model,
                        uint64_t deadline_ms, struct cluster_survey *survey_out);

/* Checks whether a forced recovery created one of the surveyed clusters from another surveyed
 * cluster. Returns the id of the newest cluster that was created in this way, or 0 if there is
 * none. */
uint64_t cluster_survey_successor(const struct cluster_survey *survey);

/* Returns the id of a surveyed cluster that competes with @cluster_id, or 0 if there is none.
 * Clusters that @cluster_id replaced through forced recovery do not count. */
uint64_t cluster_survey_rival(const struct cluster_survey *survey, uint64_t cluster_id);

#endif
