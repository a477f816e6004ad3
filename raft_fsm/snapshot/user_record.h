/* user_record.h - a user in a snapshot: {u8 name bytes, u8 rights, u8 tokens, u16 rights bytes}, the name, the
 * rights, each token {u64 created, u64 expires, 32 bytes hash}. */
#ifndef KTH_RAFT_FSM_SNAPSHOT_USER_RECORD_H
#define KTH_RAFT_FSM_SNAPSHOT_USER_RECORD_H

#include "raft_fsm/state/state.h"

#define USER_TOKEN_BYTES (16u + KTH_TOKEN_HASH_BYTES)
#define USER_RECORD_BYTES_MAX \
    (5u + KTH_USER_NAME_MAX + KTH_RIGHTS_MAX * USER_RIGHT_SIZE + KTH_TOKENS_MAX * USER_TOKEN_BYTES)

/* Returns how many bytes it wrote. */
size_t user_record_encode(const struct user *user, uint8_t to[USER_RECORD_BYTES_MAX]);

/* Adds the user that @fields tell to @fsm, whose head was read; trusts no byte. */
enum kth_status user_record_restore(struct fsm *fsm, struct slice fields);

#endif
