/* carried_claim.h - The claim that a bulk completion can carry in its `claim` key.
 *
 * The claim follows the completions to the node at once, so both usually share a log entry. It
 * never waits for jobs, and no error of the claim affects a completion. It needs the client's own
 * session, and the API never releases its jobs. After any problem, the client repeats the claim
 * number on the claim route, which delivers the jobs or handles the problem. */
#ifndef KTH_RPC_API_BULK_CARRIED_CLAIM_H
#define KTH_RPC_API_BULK_CARRIED_CLAIM_H

#include "rpc/api/request.h"

/* How long the response to finished completions waits for the claim's result. */
#define CARRIED_CLAIM_GRACE_MS 1000u

struct carried_claim;

/* Sends the claim in the JSON @object, and calls @then when its result has arrived. A claim that
 * fails at once is never open, and does not call @then. Returns NULL if allocation fails. */
struct carried_claim *carried_claim_new(struct api_request *request, struct slice object,
                                        void (*then)(struct api_request *request));

/* Cancels the claim if it is open. Accepts NULL. */
void carried_claim_free(struct carried_claim *claim);

bool carried_claim_is_open(const struct carried_claim *claim);

/* Adds the member "claim" to the response, with either the jobs or a problem. An open claim is
 * cancelled, and its outcome is reported as unknown. */
void carried_claim_put(struct carried_claim *claim);

#endif
