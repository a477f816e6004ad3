/* claims.h - claims that wait without an entry in the log. */
#ifndef KTH_NODE_REPLICA_BLOCKING_CLAIMS_H
#define KTH_NODE_REPLICA_BLOCKING_CLAIMS_H

#include "node/replica/replica.h"
#include "raft_fsm/command/command.h"

enum kth_status claims_submit(struct replica *r, const struct command *command,
                              struct proposal *proposal);
/* Right after @jobs were appended. */
void claims_follow(struct replica *r, struct command_enqueue jobs);
/* The result of a proposed claim: true if it waits on, or was answered here. */
bool claims_result(struct replica *r, struct proposal *proposal, struct slice result);
void claims_applied(struct replica *r); /* after one or more entries */
void claims_expire(struct replica *r);
void claims_answer_idle(struct replica *r, enum kth_status status);
void claims_forget_idle(struct replica *r);
void claims_forget(struct replica *r, struct proposal *proposal);

#endif
