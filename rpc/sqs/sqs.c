#include "rpc/sqs/sqs.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include "rpc/api/upstream/api_clients.h"
#include "rpc/client/os.h"
#include "rpc/json/json_read.h"
#include "rpc/sqs/actions/entries.h"
#include "rpc/sqs/auth.h"

#define TARGET_HEADER "X-Amz-Target"
#define TARGET_PREFIX "AmazonSQS."
#define FORM_TYPE     "application/x-www-form-urlencoded"
#define METRIC        "kathikon_sqs_requests_total"
/* The action of a form is unknown until its body has been read. Any form that is small enough to be
 * a batch of deletes therefore counts as urgent. */
#define URGENT_FORM_BYTES_MAX 4096u

static struct sqs *sqs_of(struct api_protocol *protocol)
{
    return RING_OWNER(protocol, struct sqs, protocol);
}

/* ---- Recognizing a request ---- */

static struct slice header_of(const struct exchange *exchange, const char *name)
{
    const char *value = exchange_header(exchange, name);
    return slice_text(value == NULL ? "" : value);
}

static enum sqs_protocol protocol_of(const struct exchange *exchange)
{
    return sqs_starts_with(header_of(exchange, TARGET_HEADER), TARGET_PREFIX) ? SQS_JSON
                                                                              : SQS_QUERY;
}

/* Returns the action's name in the JSON protocol, and an empty string in the Query protocol. */
static struct slice target_of(const struct exchange *exchange)
{
    struct slice target = header_of(exchange, TARGET_HEADER);
    (void)sqs_take_until(&target, '.');
    return target;
}

/* Returns true if @path is the root or can be a queue's URL, which starts with an account number or,
 * as in ElasticMQ, with "queue". */
static bool is_query_path(const char *path)
{
    path += strspn(path, "/");
    return path[0] == '\0' || path[strspn(path, "0123456789")] == '/' ||
           sqs_starts_with(slice_text(path), "queue/");
}

static bool is_post(const struct exchange *exchange)
{
    return strcmp(exchange_method(exchange), "POST") == 0;
}

static bool matches(const struct exchange *exchange)
{
    struct slice action;
    if (protocol_of(exchange) == SQS_JSON) return true;
    if (!is_query_path(exchange_path(exchange))) return false;
    struct slice type = header_of(exchange, "Content-Type");
    return (is_post(exchange) && sqs_equals_nocase(sqs_take_until(&type, ';'), FORM_TYPE)) ||
           exchange_query_param(exchange, "Action", &action);
}

static bool is_urgent(const struct exchange *exchange)
{
    uint64_t size = 0;
    if (protocol_of(exchange) == SQS_JSON) {
        return sqs_action_has(sqs_action_find(target_of(exchange)), SQS_ACTION_URGENT);
    }
    return json_u64(header_of(exchange, "Content-Length"), &size) && size <= URGENT_FORM_BYTES_MAX;
}

/* ---- The lifecycle of a request ---- */

static const char *format_error(struct api_protocol *protocol, struct exchange *exchange,
                                unsigned status, const char *why, struct buffer *body)
{
    struct sqs_error err = {.code = SQS_OK};
    if (status == 413) {
        sqs_fail(&err, SQS_INVALID_VALUE,
                 "the request body has more than %u bytes; a message or a batch can have at most "
                 "%u bytes",
                 SQS_REQUEST_BYTES_MAX, SQS_MESSAGE_BYTES_MAX);
    } else if (status == 403 || status == 421) {
        sqs_fail(&err, SQS_DENIED, "%s", why);
    } else {
        sqs_fail(&err, status < 500 ? SQS_INVALID_VALUE : SQS_UNAVAILABLE, "%s", why);
    }
    sqs_of(protocol)->responses[sqs_action_find(target_of(exchange)) - sqs_actions][err.code]++;
    return sqs_format_error(exchange, protocol_of(exchange), &err, body);
}

static bool begin(struct api_protocol *protocol, struct api_request *http)
{
    struct slice name;
    struct slice value;
    size_t at = 0;
    struct sqs_request *request = calloc(1, sizeof *request);
    if (request == NULL) return false;
    http->protocol_state = request;
    http->deadline_ms = os_now_ms() + SQS_REQUEST_MS;
    request->sqs = sqs_of(protocol);
    request->http = http;
    request->protocol = protocol_of(http->exchange);
    request->action_name = target_of(http->exchange);
    request->action = sqs_action_find(request->action_name);
    /* Any request of the Query protocol may be a receive, because its action is in the body. */
    if (request->protocol == SQS_QUERY || request->action->handler == sqs_receive) {
        exchange_check_hangup(http->exchange);
    }
    /* Any web page can make a browser send a GET, and the check of the origin lets a GET pass. */
    if (is_post(http->exchange) && !exchange_next_query_param(http->exchange, &at, &name, &value)) {
        sqs_authenticate(request);
        return true;
    }
    sqs_fail(&request->error, SQS_UNSUPPORTED,
             "GET requests, query strings and presigned URLs are not supported; send a POST with "
             "the parameters in its body");
    sqs_reject(request);
    return true;
}

static void reject(struct api_request *http, const struct problem *problem)
{
    struct sqs_request *request = sqs_request_of(http);
    bool is_login_error = problem->status == KTH_ERR_REFUSED && http->api_client != NULL &&
                          !node_conn_is_open(&http->api_client->node_conn);
    if (is_login_error && api_client_is_anonymous(http->api_client)) {
        sqs_fail(&request->error, SQS_UNKNOWN_KEY,
                 "this cluster requires authentication; use an access token as the secret key, and "
                 "the output of kathikon token --access-key as the access key. An administrator "
                 "can allow other keys with 'kathikon user set anonymous cluster'");
    } else if (is_login_error) {
        sqs_fail(&request->error, SQS_UNKNOWN_KEY, "%.*s", (int)problem->detail.size,
                 (const char *)problem->detail.data);
    } else {
        sqs_fail_status(&request->error, problem->status, problem->detail);
    }
    sqs_reject(request);
}

static void end(struct api_request *http)
{
    struct sqs_request *request = sqs_request_of(http);
    if (request == NULL) return;
    sqs_auth_release(request);
    sqs_entries_free(request);
    sqs_document_release(&request->document);
    buffer_release(&request->claimed);
    free(request);
}

/* ---- Metrics ---- */

static void put_samples(const struct sqs *sqs, struct buffer *to)
{
    for (size_t action = 0; action < SQS_ACTION_COUNT; action++) {
        for (unsigned code = 0; code < SQS_CODE_COUNT; code++) {
            char line[192];
            uint64_t count = sqs->responses[action][code];
            if (count == 0) continue;
            (void)snprintf(line, sizeof line, METRIC "{action=\"%s\",code=\"%s\"} %" PRIu64 "\n",
                           sqs_actions[action].name, sqs_code_info((enum sqs_code)code)->code,
                           count);
            buffer_put(to, line, strlen(line));
        }
    }
}

/* The node declares the metric, and the samples must follow that declaration. */
static void write_metrics(struct api_protocol *protocol, struct slice metrics, struct buffer *to)
{
    static const char type[] = "# TYPE " METRIC " counter\n";
    const uint8_t *at =
        metrics.size == 0 ? NULL : memmem(metrics.data, metrics.size, type, sizeof type - 1);
    size_t before = at == NULL ? metrics.size : (size_t)(at - metrics.data) + sizeof type - 1;
    buffer_put(to, metrics.data, before);
    if (at == NULL) return;
    put_samples(sqs_of(protocol), to);
    buffer_put(to, metrics.data + before, metrics.size - before);
}

struct api_protocol *sqs_new(bool disks_encrypted)
{
    struct sqs *sqs = calloc(1, sizeof *sqs);
    if (sqs == NULL) return NULL;
    sqs->disks_encrypted = disks_encrypted;
    os_random_fill(&sqs->cache.seed, sizeof sqs->cache.seed);
    sqs->protocol = (struct api_protocol){
        .matches = matches,
        .is_urgent = is_urgent,
        .format_error = format_error,
        .begin = begin,
        .reject = reject,
        .end = end,
        .write_metrics = write_metrics,
    };
    return &sqs->protocol;
}

void sqs_set_clock_error(struct api_protocol *protocol, int64_t error_ms)
{
    atomic_store_explicit(&((struct sqs *)protocol)->clock_error_ms, error_ms,
                          memory_order_relaxed);
}

void sqs_free(struct api_protocol *protocol)
{
    if (protocol == NULL) return;
    struct sqs *sqs = sqs_of(protocol);
    secret_wipe(sqs->cache.keys, sizeof sqs->cache.keys);
    free(sqs);
}
