/* user_find.h - Looks up one user by name, by requesting the QUERY_USERS page that starts at that
 * name. */
#ifndef KTH_RPC_API_USER_FIND_H
#define KTH_RPC_API_USER_FIND_H

#include "raft_fsm/command/command.h"

/* Encodes the query. @name must satisfy user_name_is_valid(). */
void user_encode_find(struct slice name, struct buffer *to);

/* Decodes the query's result from @body. Returns false if the user does not exist or is not visible
 * to the client. */
bool user_find(struct slice body, struct slice name, struct user_row *row_out);

#endif
