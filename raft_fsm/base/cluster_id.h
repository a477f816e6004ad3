/* cluster_id.h - Cluster ids after a forced recovery.
 *
 * A forced recovery gives the new cluster an id slightly above the id of the old cluster, so nodes
 * and clients can tell which cluster is newer. A bootstrapped or restored cluster gets a random id.
 * 0 is not a valid id. */
#ifndef KTH_RAFT_FSM_BASE_CLUSTER_ID_H
#define KTH_RAFT_FSM_BASE_CLUSTER_ID_H

#include <stdint.h>

/* Returns the id for the cluster that replaces @cluster_id in a forced recovery. @random is a
 * random number. */
uint64_t cluster_id_after(uint64_t cluster_id, uint64_t random);

/* Returns true if cluster @id has replaced cluster @older through one or more forced recoveries. */
bool cluster_id_is_after(uint64_t id, uint64_t older);

/* Like cluster_id_is_after(), but returns false if either id is 0, which means unknown. */
static inline bool cluster_id_has_replaced(uint64_t id, uint64_t older)
{
    return id != 0 && older != 0 && cluster_id_is_after(id, older);
}

#endif
