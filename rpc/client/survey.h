/* survey.h - Client-side split-brain detection: finds out which clusters the listed nodes belong
 * to.
 *
 * After a forced recovery, the old nodes keep serving until they reach the new cluster. Nodes of
 * release 0.2.0 never stop serving. A client that lists all nodes can tell the two clusters apart
 * by the cluster id in each node's welcome. */
#ifndef KTH_RPC_CLIENT_SURVEY_H
#define KTH_RPC_CLIENT_SURVEY_H

#include "rpc/client/calls.h"

struct survey {
    uint32_t count;
    uint64_t cluster_ids[ENDPOINTS_MAX]; /* Per endpoint. 0: no response, or not in a cluster. */
};

/* Connects to all @endpoints in parallel, with the TLS settings, access token and program name of
 * @model. Blocks until every node has responded or failed, or until @deadline_ms. Returns false if
 * memory runs out. */
bool survey_run(const struct endpoints *endpoints, const struct dial *model, uint64_t deadline_ms,
                struct survey *survey_out);

/* Returns the newest cluster that a forced recovery created from another surveyed cluster, or 0 if
 * there is none. */
uint64_t survey_successor(const struct survey *survey);

/* Returns a surveyed cluster other than @cluster_id and the clusters that it replaced, or 0 if
 * there is none. */
uint64_t survey_rival(const struct survey *survey, uint64_t cluster_id);

#endif
