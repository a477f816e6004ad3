#include "rpc/api/bulk/carried_claim.h"

#include <stdlib.h>

#include "raft_fsm/base/limits.h"
#include "rpc/api/auth.h"
#include "rpc/api/claim_response.h"
#include "rpc/api/parse/claim_body.h"

#define REPEAT "; repeat the claim with the same number at POST /v1/jobs/claim"

struct carried_claim {
    struct api_request *request;
    void (*then)(struct api_request *request);
    struct command_claim command;
    struct node_call upstream;
    struct field_error fault; /* An error of the API. The node's errors are in `upstream`. */
};

static void on_result(struct call *call)
{
    struct carried_claim *claim = call->owner;
    node_conn_finished(&claim->upstream);
    claim->then(claim->request);
}

struct carried_claim *carried_claim_new(struct api_request *request, struct slice object,
                                        void (*then)(struct api_request *request))
{
    struct carried_claim *claim = calloc(1, sizeof *claim);
    if (claim == NULL) return NULL;
    claim->request = request;
    claim->then = then;
    call_init(&claim->upstream.call, KTH_COMMAND_BYTES_MAX);
    buffer_clear(&request->texts);
    api_payloads(request, &claim->fault);
    claim_body_read(object, CLAIM_CARRIED, &request->texts, &claim->command, &claim->fault);
    if (claim->fault.status != KTH_OK) return claim;
    command_encode_claim(node_conn_reset(&claim->upstream), &claim->command);
    if (!api_call_parallel(request, &claim->upstream, claim, on_result)) {
        field_error_set(&claim->fault, KTH_ERR_OVERLOADED, NULL, API_TOO_MANY_WAITING);
    }
    return claim;
}

void carried_claim_free(struct carried_claim *claim)
{
    if (claim == NULL) return;
    node_conn_cancel(&claim->upstream);
    call_release(&claim->upstream.call);
    free(claim);
}

bool carried_claim_is_open(const struct carried_claim *claim)
{
    return claim->upstream.channel != NULL;
}

/* Writes all the claimed jobs to @json, or sets the claim's fault. The request is urgent, but the
 * jobs must fit in the memory for ordinary responses. */
static void write_jobs(struct carried_claim *claim, struct buffer *json)
{
    const struct api_request *request = claim->request;
    const struct slice claimed = claim->upstream.call.body;
    struct reader reader;
    struct buffer left_out;
    reader_init(&reader, claimed);
    uint64_t capacity =
        read_u16(&reader) == 0 ? UINT64_MAX : exchange_response_capacity(request->exchange);
    buffer_init(&left_out, KTH_COMMAND_BYTES_MAX);
    bool is_whole =
        capacity > 0 &&
        claim_response_write(claimed, api_wants_text(request), capacity, json, &left_out) &&
        !claim_response_is_full(json, capacity) && left_out.size == 0 && !left_out.failed;
    buffer_release(&left_out);
    if (is_whole) return;
    buffer_release(json);
    field_error_set(&claim->fault, KTH_ERR_UNKNOWN, NULL,
                    "this response cannot hold the claimed jobs" REPEAT);
}

static void write_problem(const struct carried_claim *claim, struct buffer *json)
{
    const struct field_error *fault = &claim->fault;
    const struct call *call = &claim->upstream.call;
    struct problem problem = {
        .status = fault->status, .field = fault->field, .detail = slice_text(fault->text)};
    if (fault->status == KTH_OK) {
        problem = claim_response_problem(&claim->command, call->status, call->message);
    }
    if (auth_is_required(claim->request, problem.status)) {
        auth_write_challenge(problem.detail, json);
    } else {
        problem_write(&problem, json);
    }
}

static bool has_failed(const struct carried_claim *claim)
{
    return claim->fault.status != KTH_OK || claim->upstream.call.status != KTH_OK;
}

void carried_claim_put(struct carried_claim *claim)
{
    struct api_request *request = claim->request;
    struct buffer json;
    if (carried_claim_is_open(claim)) {
        node_conn_cancel(&claim->upstream);
        field_error_set(&claim->fault, KTH_ERR_UNKNOWN, NULL,
                        "the claim took longer than the completions" REPEAT);
    }
    buffer_init(&json, REQUEST_RESPONSE_MAX);
    if (!has_failed(claim)) write_jobs(claim, &json);
    if (has_failed(claim)) write_problem(claim, &json);
    call_reset(&claim->upstream.call); /* Frees a large result. */
    if (!json.failed) {
        json_put_key(&request->out, "claim");
        json_put_raw(&request->out, buffer_slice(&json));
    }
    buffer_release(&json);
}
