/* survey.h - split-brain detection for a client: finds out which clusters the listed nodes belong to.
 *
 * After a forced recovery the old nodes keep serving until they reach the new cluster, and nodes of release 0.2.0 never stop. A
 * client that lists all nodes can tell the two clusters apart by the cluster id in each node's welcome. */
#ifndef KTH_RPC_CLIENT_SURVEY_H
#define KTH_RPC_CLIENT_SURVEY_H

#include "rpc/client/calls.h"

struct survey {
    uint32_t count;
    uint64_t cluster_ids[ENDPOINTS_MAX]; /* of each endpoint; 0: no answer, or not in a cluster */
};

/* Connects to all @endpoints in parallel, with the TLS settings, token and program name of @model. Blocks until each node has
 * answered or failed, or until @deadline_ms. Returns false if memory runs out. */
bool survey_run(const struct endpoints *endpoints, const struct dial *model, uint64_t deadline_ms,
                struct survey *survey_out);

/* Returns the newest cluster that was forced out of another surveyed cluster, or 0 if there is none. */
uint64_t survey_successor(const struct survey *survey);

/* Returns a surveyed cluster that is neither @cluster_id nor replaced by it, or 0 if there is none. */
uint64_t survey_rival(const struct survey *survey, uint64_t cluster_id);

#endif
