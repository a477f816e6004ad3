/* claim_response.h - Builds the response to a claim. A claimed job that does not reach the client
 * must be released, or it would stay leased without a worker. */
#ifndef KTH_RPC_API_CLAIM_RESPONSE_H
#define KTH_RPC_API_CLAIM_RESPONSE_H

#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "rpc/api/problem.h"

/* Writes the jobs in @claimed, the node's result, to @response as JSON. Some jobs may not fit,
 * because their arguments arrive compressed and can be much larger as JSON. No further job fits
 * once claim_response_is_full() is true. For each job that does not fit, appends a release command
 * to @back. For each job with corrupt arguments, appends a fail command. Returns false if there
 * was not enough memory for even one job. */
bool claim_response_write(struct slice claimed, bool text_only, uint64_t capacity,
                          struct buffer *response, struct buffer *back);

/* Returns true if @response should take no further job. @capacity is the result of
 * claim_capacity(). A response always takes its first job. */
bool claim_response_is_full(const struct buffer *response, uint64_t capacity);

/* Appends a command to @back that releases @job. */
void claim_response_release(const struct claimed_job *job, struct buffer *back);

/* Appends a command to @back that fails a job with corrupt arguments permanently, as libkathikon
 * does. If the job were released instead, workers would claim it again and again. */
void claim_response_discard(const struct claimed_job *job, struct buffer *back);

/* Appends commands to @back that release all the jobs in @claimed. */
void claim_response_release_all(struct slice claimed, struct buffer *back);

/* Returns the problem for the failed claim @command. It names the forbidden queue, if @message does. */
struct problem claim_response_problem(const struct command_claim *command, enum kth_status status,
                                      const char *message);

#endif
