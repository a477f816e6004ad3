/* request.h - The interface for action handlers: the state of one SQS request, calls to the node,
 * and responses.
 *
 * A handler follows the rules of rpc/api/request.h. It records errors in request->error, and ends
 * with sqs_respond() or sqs_reject(). Use this module only on the event-loop thread. */
#ifndef KTH_RPC_SQS_ACTIONS_REQUEST_H
#define KTH_RPC_SQS_ACTIONS_REQUEST_H

#include "rpc/api/protocol.h"
#include "rpc/api/request.h"
#include "rpc/sqs/actions/cache.h"
#include "rpc/sqs/actions/table.h"
#include "rpc/sqs/format/incoming.h"

/* Escapes can make a message six times as long as its content. */
#define SQS_REQUEST_BYTES_MAX (8u * 1024 * 1024)
/* Celery gives up on a request after 30 seconds. */
#define SQS_REQUEST_MS 20000u

/* The state of the SQS API on one HTTP port. */
struct sqs {
    struct api_protocol protocol;
    struct sqs_cache cache;
    bool disks_encrypted;
    _Atomic int64_t clock_error_ms; /* See sqs_set_clock_error(). */
    uint32_t mover_count;           /* The move tasks that this node runs or is starting. */
    uint32_t delayed_count; /* Requests with an unknown key that wait for their second check. */
    uint64_t responses[SQS_ACTION_COUNT][SQS_CODE_COUNT];
};

struct sqs_request {
    struct sqs *sqs;
    struct api_request *http;
    enum sqs_protocol protocol;
    struct sqs_error error;

    /* Authentication; see auth.h. */
    struct sqs_signature signature; /* Zeroed if the request is not signed. */
    struct sqs_identity identity;
    bool is_delayed; /* The request is counted in sqs->delayed_count. */

    struct slice body;
    struct sqs_document document;
    const struct sqs_value *parameters; /* The root of the document. */
    struct slice action_name;           /* As the client sent it. */
    const struct sqs_action *action;

    struct slice queue;           /* The name of the request's queue. */
    struct sqs_settings settings; /* See SQS_ACTION_SETTINGS. */
    uint64_t generation;          /* See struct sqs_queue_lookup. */

    /* The messages that the request acts on; see entries.h. */
    struct sqs_entry *entries;
    uint32_t entry_count;
    uint32_t calls_left;
    struct buffer claimed; /* A copy of a claim's result, for a receive that makes further calls. */
    struct buffer *back;   /* For such a receive; see claim_deliver. */

    void (*then)(struct sqs_request *request);
    struct sqs_writer writer;
};

static inline struct sqs_request *sqs_request_of(const struct api_request *http)
{
    return http->protocol_state;
}

/* Returns a header's value, or an empty string. */
struct slice sqs_header(const struct sqs_request *request, const char *name);

/* Returns the region for ARNs, which is the region of the request's signature. */
struct slice sqs_region(const struct sqs_request *request);

/* Returns the Unix time that the cluster agrees on, even if this node's clock is wrong. */
uint64_t sqs_wall_ms(const struct sqs_request *request);

/* ---- Calling the node ---- */

/* Sends the command from api_command(), and calls @then with the result, even if that is an error.
 * The result is in sqs_result(). */
void sqs_call(struct sqs_request *request, void (*then)(struct sqs_request *request));

static inline const struct call *sqs_result(const struct sqs_request *request)
{
    return &request->http->upstream.call;
}

/* Rejects the request and returns true if the call has failed. */
bool sqs_reject_if_call_failed(struct sqs_request *request);

/* Queries the facts of the queue @name and calls @then. */
void sqs_query_queue(struct sqs_request *request, struct slice name,
                     void (*then)(struct sqs_request *request));

/* Decodes the result of sqs_query_queue(). Rejects the request and returns false if the queue does
 * not exist or the call has failed. The facts are valid until the next api_command(). */
bool sqs_read_facts(struct sqs_request *request, struct queue_facts *facts_out);

/* Works like sqs_call() for @command, with the stored form of @queue as the command's data. */
void sqs_store_queue(struct sqs_request *request, const struct sqs_queue *queue,
                     struct command_queue_attributes *command,
                     void (*then)(struct sqs_request *request));

/* Rejects the request and returns true if request->queue cannot be the name of an SQS queue. */
bool sqs_reject_if_no_queue_name(struct sqs_request *request);

/* ---- Responses ---- */

/* Starts the response. Write its members to the returned writer, then call sqs_respond(). */
struct sqs_writer *sqs_response(struct sqs_request *request);
void sqs_respond(struct sqs_request *request);
void sqs_respond_empty(struct sqs_request *request);

/* Writes the URL of the queue @name as the member @member. */
void sqs_put_queue_url(struct sqs_request *request, const char *member, struct slice name);

/* Responds with request->error. */
void sqs_reject(struct sqs_request *request);

/* Calls sqs_reject() and returns true if request->error holds an error. */
bool sqs_reject_if_failed(struct sqs_request *request);

/* Adds the headers of an error response to @exchange, writes its body, and returns its content
 * type. */
const char *sqs_format_error(struct exchange *exchange, enum sqs_protocol protocol,
                             const struct sqs_error *err, struct buffer *body);

#endif
