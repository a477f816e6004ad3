/* key_hash.h - Keyed hashes of client-chosen ids, names and keys, for use in hash indexes only.
 *
 * The hashes depend on a secret to prevent hash flooding. A client that could predict the hashes
 * could create thousands of colliding ids and slow down every lookup. Neither the replicated state
 * nor any response depends on these hashes, so each node can use a different secret. Hashing is
 * thread-safe. */
#ifndef KTH_RAFT_FSM_BASE_CONTAINERS_KEY_HASH_H
#define KTH_RAFT_FSM_BASE_CONTAINERS_KEY_HASH_H

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/job_id.h"

/* Sets the secret. Call this once, before creating the first state machine. The default secret is a
 * fixed value that is suitable only for tests. */
void key_hash_set_secret(const uint64_t secret[2]);

uint64_t key_hash_id(const struct kth_id *id);
uint64_t key_hash_text(struct slice text);

#endif
