/* hashed_id.h - ids that are worked out and not drawn: UUIDs of version 8 that hold a hash. The cluster gives
 * them to the jobs that it makes by itself, so that they are the same on each node and in each repeat. */
#ifndef KTH_RAFT_FSM_BASE_HASHED_ID_H
#define KTH_RAFT_FSM_BASE_HASHED_ID_H

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/job_id.h"

/* The id that belongs to @of and @seed, for ever. */
struct kth_id hashed_id(struct slice of, uint64_t seed);

/* True if it has the marks of one. Clients may use such ids as well. */
bool hashed_id_is_v8(const struct kth_id *id);

#endif
