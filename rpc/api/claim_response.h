/* claim_response.h - the answer to a claim. A job that the caller does not get by it must not stay leased to nobody. */
#ifndef KTH_RPC_API_CLAIM_RESPONSE_H
#define KTH_RPC_API_CLAIM_RESPONSE_H

#include <stdbool.h>

#include "raft_fsm/base/buffer.h"

/* Writes the jobs of @claimed, the node's answer, as JSON as far as @answer has room: their arguments came packed, and are
 * much longer there. Appends to @back the commands that release the others, and those that fail jobs whose arguments are
 * damaged. False: there was no memory for any job. */
bool claim_answer_write(struct slice claimed, bool text_only, struct buffer *answer,
                        struct buffer *back);

/* Appends to @back the commands that release all of them. */
void claim_answer_refuse(struct slice claimed, struct buffer *back);

#endif
