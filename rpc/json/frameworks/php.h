/* php.h - Converts the output of PHP's serialize() to JSON for people to read. */
#ifndef KTH_RPC_JSON_FRAMEWORKS_PHP_H
#define KTH_RPC_JSON_FRAMEWORKS_PHP_H

#include "raft_fsm/base/buffer.h"

#define PHP_DEPTH_MAX 32u

/* Appends the value @serialized as JSON. A nested object has its class in the key "@class". Returns
 * false and appends nothing if the value is malformed or has more than PHP_DEPTH_MAX levels. */
bool php_to_json(struct slice serialized, struct buffer *to);

#endif
