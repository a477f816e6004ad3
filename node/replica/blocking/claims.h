/* claims.h - Blocking claims, which wait in the leader's memory instead of in the log. */
#ifndef KTH_NODE_REPLICA_BLOCKING_CLAIMS_H
#define KTH_NODE_REPLICA_BLOCKING_CLAIMS_H

#include "node/replica/replica.h"
#include "raft_fsm/command/command.h"

enum kth_status claims_submit(struct replica *r, const struct command *command,
                              struct proposal *proposal);
/* Proposes the waiting claims that could take the newly enqueued @jobs. Call right after appending
 * the enqueue command. */
void claims_on_enqueue(struct replica *r, struct command_enqueue jobs);
/* Handles the result of a proposed claim. Returns true if the claim keeps waiting or was completed
 * here, or false if the caller must deliver @result. */
bool claims_on_result(struct replica *r, struct proposal *proposal, struct slice result);
void claims_on_applied(struct replica *r); /* Wakes waiters. Call after applying entries. */
void claims_expire(struct replica *r);
void claims_fail_idle(struct replica *r, enum kth_status status);
void claims_forget_idle(struct replica *r);
void claims_forget(struct replica *r, struct proposal *proposal);

#endif
