/* user_json.h - a user as JSON. */
#ifndef KTH_RPC_JSON_USER_JSON_H
#define KTH_RPC_JSON_USER_JSON_H

#include "raft_fsm/command/types/user_commands.h"
#include "rpc/json/json_write.h"

/* "rights": ["enqueue,claim:mail.*"] */
void user_json_rights(struct json_out *out, struct slice rights);

/* "3cf2af67" */
void user_json_token_id(struct json_out *out, uint32_t id);

/* {"id": ..., "created_at_ms": ..., "expires_at_ms": null} */
void user_json_token(struct json_out *out, const struct user_token_row *token);

void user_json(struct json_out *out, const struct user_row *row);

#endif
