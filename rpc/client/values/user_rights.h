/* user_rights.h - Parses and formats permissions, such as "enqueue,claim:mail.*" or "cluster". */
#ifndef KTH_RPC_CLIENT_VALUES_USER_RIGHTS_H
#define KTH_RPC_CLIENT_VALUES_USER_RIGHTS_H

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/command/types/user_commands.h"
#include "rpc/net/error.h"

#define USER_RIGHTS_BYTES_MAX (KTH_RIGHTS_MAX * (KTH_PATTERN_MAX + 2u))
#define USER_VERBS_TEXT_SIZE  48u /* Size of a permission's text without the queue pattern. */
#define USER_RIGHT_TEXT_SIZE  (KTH_PATTERN_MAX + USER_VERBS_TEXT_SIZE)
#define USER_RIGHTS_NONE      "none" /* Written for an empty list of permissions. */
#define USER_RIGHTS_CLUSTER   "cluster"

/* Parses one permission and appends it to @rights in the wire format. If @text is malformed,
 * returns KTH_ERR_INVALID and describes the expected syntax in @err. */
enum kth_status user_right_read(struct slice text, struct buffer *rights, struct error *err)
    __attribute__((warn_unused_result));

/* Formats @right in the syntax that user_right_read() accepts. Returns @text. */
const char *user_right_show(const struct user_right *right, char text[USER_RIGHT_TEXT_SIZE]);

#endif
