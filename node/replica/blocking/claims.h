/* claims.h - Blocking claims, which wait in the leader's memory instead of in the log. */
#ifndef KTH_NODE_REPLICA_BLOCKING_CLAIMS_H
#define KTH_NODE_REPLICA_BLOCKING_CLAIMS_H

#include "node/replica/replica.h"
#include "raft_fsm/command/command.h"

#define EXPECTED_QUEUES 256u

/* The most waiters with the same session and claim number: an original and its retries. */
#define CLAIM_COPIES_MAX 16u

/* The jobs that uncommitted commands will probably make claimable in one queue. This is only a hint.
 * If it is wrong, a claim gets no job and waits as usual. */
struct expected_jobs {
    uint64_t queue_hash;
    uint64_t entry;   /* `count` is valid until the entry with this sequence number is finished. */
    uint64_t command; /* `spare` is valid for the command with this sequence number. */
    uint32_t count;   /* The jobs for which no claim has been proposed. */
    uint32_t spare;   /* How many more jobs the last proposed claim can take. */
};

enum kth_status claims_submit(struct replica *r, const struct command *command,
                              struct proposal *proposal);
/* Proposes waiting claims for the jobs that @command is expected to make claimable. Call right after
 * appending the command. */
void claims_on_command(struct replica *r, const struct command *command);
/* Handles the result of a proposed claim. Returns true if the claim keeps waiting or was completed
 * here, or false if the caller must deliver @result. */
bool claims_on_result(struct replica *r, struct proposal *proposal, struct slice result);
void claims_on_applied(struct replica *r); /* Wakes waiters. Call after applying entries. */
void claims_expire(struct replica *r);
void claims_fail_idle(struct replica *r, enum kth_status status);
void claims_forget_idle(struct replica *r);
void claims_forget(struct replica *r, struct proposal *proposal);

#endif
