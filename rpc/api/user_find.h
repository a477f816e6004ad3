/* user_find.h - one user by his name: the page of QUERY_USERS on which he would be the first. */
#ifndef KTH_RPC_API_USER_FIND_H
#define KTH_RPC_API_USER_FIND_H

#include "raft_fsm/command/command.h"

/* Requires: user_name_is_valid(). */
void user_encode_find(struct slice name, struct buffer *to);

/* Reads the answer @body. False: there is no such user, or who asks may not see him. */
bool user_find(struct slice body, struct slice name, struct user_row *row_out);

#endif
