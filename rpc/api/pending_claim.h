/* pending_claim.h - a claim on its way, which outlives its request: who hangs up while it waits must not leave a job with
 * nobody. Then it is asked once more under its number, without waiting, and what that brings is released. */
#ifndef KTH_RPC_API_PENDING_CLAIM_H
#define KTH_RPC_API_PENDING_CLAIM_H

#include "raft_fsm/command/command.h"
#include "rpc/api/request.h"
#include "rpc/api/upstream/session_pool.h"

struct claim {
    struct ring link; /* in api->claims */
    struct api_client *api_client;
    struct api_request *request; /* NULL: it hung up */
    struct command_claim command;
    struct buffer names;           /* of its queues */
    struct lease_session *session; /* NULL: the caller has one */
    struct node_call asked;
    uint64_t deadline_ms;
    uint64_t wait_until_ms;
    bool opening; /* the session comes first */
    uint32_t tries;
    struct buffer releases; /* commands, for jobs that nobody wants any more */
    struct reader left;     /* of them */
};

/* Sends it. @claim->request is answered, or gone, in the end; then the claim frees itself. */
void claim_ask(struct claim *claim);

/* The request is over. */
void claim_abandon(struct claim *claim);

/* Does not wait any longer. */
void claim_hurry(struct claim *claim);

/* Drops it as it is: the port is closed. */
void claim_drop(struct claim *claim);

#endif
