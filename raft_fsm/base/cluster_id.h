/* cluster_id.h - cluster ids after a forced recovery.
 *
 * A forced cluster gets an id slightly above that of the cluster that it replaces, so nodes and clients can tell which of the
 * two is newer. A bootstrapped or restored cluster gets a random id. 0 is not an id. */
#ifndef KTH_RAFT_FSM_BASE_CLUSTER_ID_H
#define KTH_RAFT_FSM_BASE_CLUSTER_ID_H

#include <stdbool.h>
#include <stdint.h>

/* Returns the id for a cluster that is forced out of @cluster_id. @random is any number. */
uint64_t cluster_id_after(uint64_t cluster_id, uint64_t random);

/* Returns true if cluster @id was forced out of cluster @older, directly or in several steps. */
bool cluster_id_is_after(uint64_t id, uint64_t older);

#endif
