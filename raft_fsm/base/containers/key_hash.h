/* key_hash.h - hashes of what clients choose (ids, names, keys), for indexes alone.
 *
 * They depend on a secret: who knew the hashes could make thousands of ids with the same one, and each
 * look-up would pass by all of them. Nothing that is replicated, and no answer, depends on them, so that
 * each node may have a secret of its own. Any thread. */
#ifndef KTH_RAFT_FSM_BASE_CONTAINERS_KEY_HASH_H
#define KTH_RAFT_FSM_BASE_CONTAINERS_KEY_HASH_H

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/job_id.h"

/* Once, before the first state machine is made. Without it the secret is a known one, for tests. */
void key_hash_set_secret(const uint64_t secret[2]);

uint64_t key_hash_id(const struct kth_id *id);
uint64_t key_hash_text(struct slice text);

#endif
