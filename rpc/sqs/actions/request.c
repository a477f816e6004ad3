#include "rpc/sqs/actions/request.h"

#include <stdio.h>

#include "rpc/client/new_id.h"
#include "rpc/client/os.h"
#include "rpc/sqs/format/queue_command.h"

#define DEFAULT_REGION "us-east-1"
#define REGION_MAX     32u
#define URL_SIZE       512u

struct slice sqs_header(const struct sqs_request *request, const char *name)
{
    const char *value = exchange_header(request->http->exchange, name);
    return slice_text(value == NULL ? "" : value);
}

struct slice sqs_region(const struct sqs_request *request)
{
    struct slice region = request->signature.region;
    return region.size <= REGION_MAX && sqs_is_name(region) ? region : slice_text(DEFAULT_REGION);
}

/* ---- Calling the node ---- */

static void on_result(struct api_request *http)
{
    struct sqs_request *request = sqs_request_of(http);
    request->then(request);
}

uint64_t sqs_wall_ms(const struct sqs_request *request)
{
    return os_wall_ms() - (uint64_t)request->sqs->clock_error_ms;
}

void sqs_call(struct sqs_request *request, void (*then)(struct sqs_request *request))
{
    request->then = then;
    request->http->handles_errors = true;
    api_call(request->http, on_result);
}

bool sqs_reject_if_call_failed(struct sqs_request *request)
{
    return api_reject_if_call_failed(request->http);
}

void sqs_query_queue(struct sqs_request *request, struct slice name,
                     void (*then)(struct sqs_request *request))
{
    const struct query_queue_facts query = {.queue = name};
    command_encode_query_queue_facts(api_command(request->http), &query);
    sqs_call(request, then);
}

void sqs_store_queue(struct sqs_request *request, const struct sqs_queue *queue,
                     struct command_queue_attributes *command,
                     void (*then)(struct sqs_request *request))
{
    /* api_command() frees the previous result, into which @queue points. */
    struct buffer encoded;
    buffer_init(&encoded, KTH_COMMAND_BYTES_MAX);
    sqs_queue_encode_command(queue, command, &encoded);
    struct buffer *to = api_command(request->http);
    buffer_put(to, encoded.data, encoded.size);
    to->failed = to->failed || encoded.failed;
    buffer_release(&encoded);
    sqs_call(request, then);
}

static void reject_missing_queue(struct sqs_request *request)
{
    sqs_fail(&request->error, SQS_NO_QUEUE,
             "the queue '%.*s' does not exist, or the user '%s' has no permission on it",
             SQS_QUOTE(request->queue), request->identity.user);
    sqs_reject(request);
}

bool sqs_read_facts(struct sqs_request *request, struct queue_facts *facts_out)
{
    const struct call *call = sqs_result(request);
    if (call->status == KTH_ERR_NOT_FOUND) {
        reject_missing_queue(request);
        return false;
    }
    return !sqs_reject_if_call_failed(request) &&
           !api_reject_if_bad_result(request->http, queue_facts_decode(call->body, facts_out));
}

bool sqs_reject_if_no_queue_name(struct sqs_request *request)
{
    if (sqs_is_ok(&request->error) && sqs_is_queue_name(request->queue)) return false;
    reject_missing_queue(request);
    return true;
}

/* ---- Responses ---- */

static const char *content_type(enum sqs_protocol protocol)
{
    return protocol == SQS_JSON ? "application/x-amz-json-1.0" : "text/xml; charset=utf-8";
}

/* Generates a request id into @text and adds it to the response headers. */
static const char *add_request_id(struct exchange *exchange, char text[SQS_UUID_SIZE])
{
    struct kth_id id;
    new_id(&id);
    (void)sqs_uuid(&id, text);
    exchange_add_header(exchange, "x-amzn-RequestId", text);
    return text;
}

static void send_response(struct sqs_request *request, enum sqs_code code, const char *type)
{
    struct api_request *http = request->http;
    request->sqs->responses[request->action - sqs_actions][code]++;
    exchange_respond(http->exchange, sqs_code_info(code)->status, type, &http->response);
}

struct sqs_writer *sqs_response(struct sqs_request *request)
{
    buffer_clear(&request->http->response);
    sqs_writer_begin(&request->writer, request->protocol, request->action->name,
                     &request->http->response);
    return &request->writer;
}

void sqs_respond(struct sqs_request *request)
{
    char id[SQS_UUID_SIZE];
    sqs_writer_end(&request->writer, add_request_id(request->http->exchange, id));
    send_response(request, SQS_OK, content_type(request->protocol));
}

void sqs_respond_empty(struct sqs_request *request)
{
    (void)sqs_response(request);
    sqs_respond(request);
}

/* Several clients send their requests to this URL, so it names the host that the client used. */
void sqs_put_queue_url(struct sqs_request *request, const char *member, struct slice name)
{
    char url[URL_SIZE];
    char address[ADDRESS_SHOW_MAX];
    const struct exchange *exchange = request->http->exchange;
    const char *host = exchange_header(exchange, "Host");
    struct slice forwarded = sqs_header(request, "X-Forwarded-Proto");
    bool is_https = forwarded.size == 0
                        ? exchange_is_encrypted(exchange)
                        : sqs_equals_nocase(sqs_take_until(&forwarded, ','), "https");
    (void)snprintf(url, sizeof url, "%s://%.300s/" SQS_ACCOUNT "/%.*s", is_https ? "https" : "http",
                   host != NULL ? host : address_show(exchange_address(exchange), address),
                   SQS_QUOTE(name));
    sqs_put(&request->writer, member, slice_text(url));
}

const char *sqs_format_error(struct exchange *exchange, enum sqs_protocol protocol,
                             const struct sqs_error *err, struct buffer *body)
{
    char text[96];
    if (protocol == SQS_JSON) {
        /* SDKs read the code from this header, so that it is the same in both protocols. */
        (void)snprintf(text, sizeof text, "%s;%s", sqs_code_info(err->code)->code,
                       sqs_error_side(err));
        exchange_add_header(exchange, "x-amzn-query-error", text);
    }
    sqs_write_error(err, protocol, add_request_id(exchange, text), body);
    return content_type(protocol);
}

void sqs_reject(struct sqs_request *request)
{
    struct api_request *http = request->http;
    buffer_release(&http->response);
    const char *type =
        sqs_format_error(http->exchange, request->protocol, &request->error, &http->response);
    send_response(request, request->error.code, type);
}

bool sqs_reject_if_failed(struct sqs_request *request)
{
    if (sqs_is_ok(&request->error)) return false;
    sqs_reject(request);
    return true;
}
