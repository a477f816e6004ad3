/* user_json.h - Writes users, their permissions and their access tokens as JSON. */
#ifndef KTH_RPC_JSON_USER_JSON_H
#define KTH_RPC_JSON_USER_JSON_H

#include "raft_fsm/command/types/user_commands.h"
#include "rpc/json/json_write.h"

/* Adds the permissions, for example "rights": ["enqueue,claim:mail.*"]. */
void user_json_rights(struct json_out *out, struct slice rights);

/* Writes the id of an access token as eight hex digits. */
void user_json_token_id(struct json_out *out, uint32_t id);

/* Writes an access token's id, creation time and expiry time. */
void user_json_token(struct json_out *out, const struct user_token_row *token);

void user_json(struct json_out *out, const struct user_row *row);

#endif
