/* user_record.h - The snapshot records of a user and of a revoked access token.
 *
 * A user starts with {u8 name size, u8 permission count, u8 token count, u16 permissions size}.
 * The name and the permissions follow, and then each access token as {u64 created, u64 expires,
 * 32-byte hash}. The record of a revoked access token has only the hash. */
#ifndef KTH_RAFT_FSM_SNAPSHOT_USER_RECORD_H
#define KTH_RAFT_FSM_SNAPSHOT_USER_RECORD_H

#include "raft_fsm/state/state.h"

#define USER_TOKEN_BYTES (16u + KTH_TOKEN_HASH_BYTES)
#define USER_RECORD_BYTES_MAX \
    (5u + KTH_USER_NAME_MAX + KTH_RIGHTS_MAX * USER_RIGHT_SIZE + KTH_TOKENS_MAX * USER_TOKEN_BYTES)

/* Encodes @user into @to and returns the number of bytes written. */
size_t user_record_encode(const struct user *user, uint8_t to[USER_RECORD_BYTES_MAX]);

/* Validates the untrusted record in @fields and adds the user to @fsm. The head record must already
 * be restored. Returns KTH_OK, KTH_ERR_FORMAT or KTH_ERR_CORRUPT. */
enum kth_status user_record_restore(struct fsm *fsm, struct slice fields);

/* Does the same for the record of a revoked access token. */
enum kth_status revoked_record_restore(struct fsm *fsm, struct slice fields);

#endif
