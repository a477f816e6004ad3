/* cluster_survey.h - Finds out which cluster each listed node belongs to, so that a client can
 * detect a split brain.
 *
 * After a forced recovery, the old nodes keep serving until they make contact with the new cluster.
 * Nodes of release 0.2.0 never stop serving. A client that lists all nodes can tell the two
 * clusters apart by the cluster id in each node's welcome frame. */
#ifndef KTH_RPC_CLIENT_CLUSTER_SURVEY_H
#define KTH_RPC_CLIENT_CLUSTER_SURVEY_H

#include "rpc/client/call_engine.h"

struct cluster_survey {
    uint32_t count;
    uint64_t cluster_ids[ENDPOINTS_MAX]; /* Per endpoint. 0: no response, or not in a cluster. */
};

/* Connects to all @endpoints in parallel, with the TLS settings, access token and program name of
 * @model. Blocks until every node has responded or failed, or until @deadline_ms. Returns false if
 * memory runs out. */
bool cluster_survey_run(const struct endpoints *endpoints, const struct dial *model,
                        uint64_t deadline_ms, struct cluster_survey *survey_out);

/* Returns the newest cluster that a forced recovery created from another surveyed cluster, or 0 if
 * there is none. */
uint64_t cluster_survey_successor(const struct cluster_survey *survey);

/* Returns a surveyed cluster other than @cluster_id and the clusters that it replaced, or 0 if
 * there is none. */
uint64_t cluster_survey_rival(const struct cluster_survey *survey, uint64_t cluster_id);

#endif
