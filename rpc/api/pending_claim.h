/* pending_claim.h - A claim in flight, which can outlive its HTTP request.
 *
 * If the client disconnects or the request times out, no job may stay leased without a worker.
 * The API therefore repeats the claim with the same claim number and no wait, and releases any jobs
 * that the node returns. The API also releases the jobs if it cannot send the whole response.
 * If the cluster stays unavailable for RELEASE_MS, the API gives up and the leases expire. */
#ifndef KTH_RPC_API_PENDING_CLAIM_H
#define KTH_RPC_API_PENDING_CLAIM_H

#include "raft_fsm/command/command.h"
#include "rpc/api/request.h"
#include "rpc/api/upstream/session_pool.h"

/* Responds to @request with the jobs in @claimed, the node's result, which is valid only during the
 * call. Appends a command to @back for each job that the response leaves out. @back stays valid
 * until the request ends, so the response may follow later. If the request is rejected instead, the
 * claim releases all its jobs. */
typedef void claim_deliver(struct api_request *request, struct slice claimed, struct buffer *back);

struct claim {
    struct ring link; /* In api->claims. */
    struct api_client *api_client;
    struct api_request *request;   /* NULL once the request has ended. */
    char client[ADDRESS_SHOW_MAX]; /* A copy of request->client, used as `from` in calls. */
    claim_deliver *deliver;
    struct command_claim command;
    struct buffer names;           /* Storage for the queue names. */
    struct lease_session *session; /* NULL if the client supplied a session. */
    struct node_call upstream;
    uint64_t deadline_ms;
    uint64_t wait_until_ms;
    bool opening; /* The session must be opened before claiming. */
    uint32_t tries;
    struct buffer releases; /* Commands that release the jobs that did not reach the client. */
    size_t released_bytes;  /* The part of `releases` that has been sent. */
    bool is_pooled;         /* The client supplied no session. */
    bool is_abandoned;      /* The claim timed out, and is repeated only to release its jobs. */
    bool has_result;
    struct buffer rollback; /* Commands that release all the jobs, in case the response fails. */
};

/* Allocates a claim with space for @names_size bytes of queue names. If allocation fails, rejects the
 * request and returns NULL. */
struct claim *claim_new(struct api_request *request, size_t names_size, claim_deliver *delivers);

/* Sends the claim, once the caller has set its command and its two times. The claim frees itself
 * after @request has been rejected or has ended. */
void claim_start(struct claim *claim, struct api_request *request);

/* Returns the capacity for a response with the jobs in @claimed; see claim_response_is_full().
 * Returns 0 if @request, whose claim has delivered those jobs, must be rejected instead. */
uint64_t claim_capacity(const struct api_request *request, struct slice claimed);

/* Frees the claim without releasing its jobs, for example when the port has closed. */
void claim_drop(struct claim *claim);

#endif
