/* user_rights.h - the rights of a user as people write them: "enqueue,claim:mail.*", or "cluster". Pure. */
#ifndef KTH_RPC_CLIENT_VALUES_USER_RIGHTS_H
#define KTH_RPC_CLIENT_VALUES_USER_RIGHTS_H

#include <stdbool.h>

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/command/types/user_commands.h"
#include "rpc/net/error.h"

#define USER_RIGHTS_BYTES_MAX (KTH_RIGHTS_MAX * (KTH_PATTERN_MAX + 2u))
#define USER_VERBS_TEXT_SIZE  32u /* of a right's text, what is not the pattern */
#define USER_RIGHT_TEXT_SIZE  (KTH_PATTERN_MAX + USER_VERBS_TEXT_SIZE)
#define USER_RIGHTS_NONE      "none" /* in the place of rights: that there are none */
#define USER_RIGHTS_CLUSTER   "cluster"

/* Adds the right that @text means to @rights, as commands have them. KTH_ERR_INVALID: it is none, and @err says what
 * would be one. */
enum kth_status user_right_read(struct slice text, struct buffer *rights, struct error *err)
    __attribute__((warn_unused_result));

/* Writes @right as user_right_read() takes it; returns @text. */
const char *user_right_show(const struct user_right *right, char text[USER_RIGHT_TEXT_SIZE]);

#endif
