/* pending_claim.h - A claim in flight, which can outlive its HTTP request.
 *
 * If the client disconnects while the claim is waiting, no job may stay leased without a worker.
 * The API therefore repeats the claim with the same claim number and no wait, and releases any jobs
 * that the node returns. */
#ifndef KTH_RPC_API_PENDING_CLAIM_H
#define KTH_RPC_API_PENDING_CLAIM_H

#include "raft_fsm/command/command.h"
#include "rpc/api/request.h"
#include "rpc/api/upstream/session_pool.h"

struct claim {
    struct ring link; /* In api->claims. */
    struct api_client *api_client;
    struct api_request *request;   /* NULL once the request has ended. */
    char client[ADDRESS_SHOW_MAX]; /* A copy of request->client, used as `from` in calls. */
    struct command_claim command;
    struct buffer names;           /* Storage for the queue names. */
    struct lease_session *session; /* NULL if the client supplied a session. */
    struct node_call upstream;
    uint64_t deadline_ms;
    uint64_t wait_until_ms;
    bool opening; /* The session must be opened before claiming. */
    uint32_t tries;
    struct buffer releases; /* Commands that release the jobs that did not reach the client. */
    struct reader left;     /* The unsent part of `releases`. */
};

/* Sends the claim. The claim frees itself once its HTTP request has received a response or has
 * ended. */
void claim_send(struct claim *claim);

/* Detaches the claim from its request, which has ended. */
void claim_abandon(struct claim *claim);

/* Stops waiting for jobs, so that the claim completes immediately. */
void claim_stop_waiting(struct claim *claim);

/* Frees the claim without releasing its jobs, for example when the port has closed. */
void claim_drop(struct claim *claim);

#endif
