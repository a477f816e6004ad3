/* hashed_id.h - Deterministic ids: version 8 UUIDs that contain a hash.
 *
 * The jobs of schedules and the callback jobs of batches get these ids. An id depends only on its
 * inputs, so every node computes the same one, even if the command is repeated. */
#ifndef KTH_RAFT_FSM_BASE_HASHED_ID_H
#define KTH_RAFT_FSM_BASE_HASHED_ID_H

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/job_id.h"

/* Returns the id derived from @of and @seed. The result must be the same in every release. */
struct kth_id hashed_id(struct slice of, uint64_t seed);

/* Returns true if @id has the version and variant bits of a version 8 UUID. Ids chosen by clients
 * can have these bits too. */
bool hashed_id_is_v8(const struct kth_id *id);

#endif
