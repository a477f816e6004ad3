#include "tests/bench/cluster/sqs.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <time.h>

#include "rpc/net/hash.h"
#include "rpc/net/secret.h"
#include "rpc/sqs/format/signature.h"
#include "tests/bench/cluster/http_load.h"

#define HTTP_PORT_AFTER 80u /* The HTTP port's distance from the client port. */
#define CONNECTIONS     64u
#define BATCH           10u
#define ROUNDS          3u
#define BYTES_MAX       (1u << 20)
#define SIGNED_HEADERS  "host;x-amz-date;x-amz-target"
#define HANDLE_MEMBER   "\"ReceiptHandle\":\""
#define DIGITS          (2 * HASH_SHA256_BYTES)

/* What a connection is waiting for in the cycle of send, receive and delete. */
enum step { SENDING, RECEIVING, DELETING };

static struct {
    char access_key[SECRET_ACCESS_KEY_SIZE];
    char time[sizeof "20260131T235959Z"];
    char scope[64];
    uint8_t signing_key[SQS_SIGNING_KEY_BYTES];
    const char *queue;
    uint64_t invocations;
    /* The requests that never change are signed once, to save the client's CPU. */
    struct buffer send;
    struct buffer send_batch;
    struct buffer receive;
    struct buffer body;
    enum step steps[CONNECTIONS];
    unsigned deleting[CONNECTIONS];
} client;

__attribute__((format(printf, 2, 3))) static void put(struct buffer *to, const char *format, ...)
{
    char text[1024];
    va_list arguments;
    va_start(arguments, format);
    int size = vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    PROCESS_CHECK(size >= 0 && (size_t)size < sizeof text);
    buffer_put(to, text, (size_t)size);
}

/* Appends the signed headers of @action, followed by client.body, and empties that body. */
static void sign(const char *action, struct buffer *to)
{
    char text[512];
    char digits[DIGITS + 1] = "";
    uint8_t mac[HASH_SHA256_BYTES];
    struct slice hashed = buffer_slice(&client.body);
    PROCESS_CHECK(hash_sha256_hex(&hashed, 1, digits));
    (void)snprintf(
        text, sizeof text,
        "POST\n/\n\nhost:localhost\nx-amz-date:%s\nx-amz-target:AmazonSQS.%s\n\n" SIGNED_HEADERS
        "\n%s",
        client.time, action, digits);
    hashed = slice_text(text);
    PROCESS_CHECK(hash_sha256_hex(&hashed, 1, digits));
    (void)snprintf(text, sizeof text, "AWS4-HMAC-SHA256\n%s\n%s\n%s", client.time, client.scope,
                   digits);
    PROCESS_CHECK(hash_hmac_sha256(slice_of(client.signing_key, sizeof client.signing_key),
                                   slice_text(text), mac));
    hash_hex(mac, sizeof mac, digits);
    put(to,
        "Host: localhost\r\nX-Amz-Date: %s\r\nX-Amz-Target: AmazonSQS.%s\r\n"
        "Authorization: AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=" SIGNED_HEADERS
        ", Signature=%s\r\nContent-Type: application/x-amz-json-1.0\r\nContent-Length: %zu\r\n\r\n",
        client.time, action, client.access_key, client.scope, digits, client.body.size);
    buffer_put(to, client.body.data, client.body.size);
    PROCESS_CHECK(!to->failed && !client.body.failed);
    buffer_clear(&client.body);
}

/* Starts a request with a new invocation id. Like boto3, this client does not sign that id. */
static void begin(struct buffer *request, const struct buffer *rest)
{
    put(request, "POST / HTTP/1.1\r\namz-sdk-invocation-id: %036" PRIu64 "\r\n",
        ++client.invocations);
    if (rest != NULL) buffer_put(request, rest->data, rest->size);
}

static void begin_body(void)
{
    put(&client.body, "{\"QueueUrl\":\"http://localhost/000000000000/%s\",", client.queue);
}

static void put_message_body(unsigned size)
{
    put(&client.body, "\"MessageBody\":\"");
    for (unsigned i = 0; i < size; i++) {
        buffer_put_u8(&client.body, 'x');
    }
    put(&client.body, "\"}");
}

/* ---- Scripts; see struct http_load ---- */

static unsigned create_queue(unsigned connection, const char *response, struct buffer *request)
{
    (void)connection;
    put(&client.body, "{\"QueueName\":\"%s\"}", client.queue);
    begin(request, NULL);
    sign("CreateQueue", request);
    return response != NULL;
}

static unsigned send_one(unsigned connection, const char *response, struct buffer *request)
{
    (void)connection;
    begin(request, &client.send);
    return response != NULL;
}

/* Writes a request that deletes the messages in @response, if it has any. Returns their number. */
static unsigned delete_received(const char *response, struct buffer *request)
{
    unsigned count = 0;
    if (strstr(response, HANDLE_MEMBER) == NULL) return 0;
    begin_body();
    for (const char *at = response; (at = strstr(at, HANDLE_MEMBER)) != NULL; count++) {
        at += strlen(HANDLE_MEMBER);
        put(&client.body, "%s{\"Id\":\"%u\"," HANDLE_MEMBER "%.*s\"}",
            count == 0 ? "\"Entries\":[" : ",", count, (int)strcspn(at, "\""), at);
    }
    put(&client.body, "]}");
    begin(request, NULL);
    sign("DeleteMessageBatch", request);
    return count;
}

static unsigned cycle(unsigned connection, const char *response, struct buffer *request)
{
    enum step *step = &client.steps[connection];
    PROCESS_CHECK(response == NULL || strstr(response, "\"Failed\"") == NULL);
    if (response != NULL && *step == SENDING) {
        *step = RECEIVING;
        begin(request, &client.receive);
        return 0;
    }
    if (response != NULL && *step == RECEIVING) {
        *step = DELETING;
        client.deleting[connection] = delete_received(response, request);
        if (client.deleting[connection] > 0) return 0;
    }
    *step = SENDING;
    begin(request, &client.send_batch);
    return response == NULL ? 0 : client.deleting[connection];
}

/* ---- Phases ---- */

static void create_user(const struct bench *bench)
{
    char program[PROCESS_PATH_MAX];
    char node[32];
    char token[256] = "";
    char errors[1024];
    struct tm utc;
    time_t now = time(NULL);
    program_path("kathikon", program);
    (void)snprintf(node, sizeof node, "127.0.0.1:%u",
                   (unsigned)bench->cluster.client_ports[bench->leader]);
    const char *argv[] = {program, "--nodes", node, "user", "set", "sqs", "enqueue,claim,manage:*",
                          NULL};
    const char *keep_open[] = {program, "--nodes",   node,      "user",
                               "set",   "anonymous", "cluster", NULL};
    PROCESS_CHECK(command_run(keep_open, NULL, token, sizeof token, errors, sizeof errors, 30000) ==
                  0);
    PROCESS_CHECK(command_run(argv, NULL, token, sizeof token, errors, sizeof errors, 30000) == 0);
    token[strcspn(token, "\n")] = '\0';
    (void)strftime(client.time, sizeof client.time, "%Y%m%dT%H%M%SZ", gmtime_r(&now, &utc));
    (void)snprintf(client.scope, sizeof client.scope, "%.8s/us-east-1/sqs/aws4_request",
                   client.time);
    PROCESS_CHECK(secret_access_key(slice_text(token), client.access_key));
    PROCESS_CHECK(sqs_signing_key(slice_text(token), slice_text(client.scope), client.signing_key));
}

static void sign_fixed_requests(unsigned args_bytes)
{
    buffer_clear(&client.send);
    buffer_clear(&client.send_batch);
    buffer_clear(&client.receive);
    begin_body();
    put_message_body(args_bytes);
    sign("SendMessage", &client.send);
    begin_body();
    for (unsigned i = 0; i < BATCH; i++) {
        put(&client.body, "%s{\"Id\":\"%u\",", i == 0 ? "\"Entries\":[" : ",", i);
        put_message_body(args_bytes);
    }
    put(&client.body, "]}");
    sign("SendMessageBatch", &client.send_batch);
    begin_body();
    put(&client.body, "\"MaxNumberOfMessages\":%u}", BATCH);
    sign("ReceiveMessage", &client.receive);
}

/* Runs @script on a new queue, or native HTTP enqueues if @script is NULL. Returns jobs per second. */
static double run(struct bench *bench, http_script *script)
{
    queue_new(bench);
    struct http_load load = {
        .port = (uint16_t)(bench->cluster.client_ports[bench->leader] + HTTP_PORT_AFTER),
        .queue = bench->queue,
        .connections = 1,
        .args_bytes = bench->args_bytes,
        .milliseconds = 100,
        .script = create_queue,
    };
    client.queue = bench->queue;
    if (script != NULL) {
        unsigned tries = 0;
        while (http_load_run(&load) <= 0) {
            PROCESS_CHECK(++tries < 100);
        }
        sign_fixed_requests(bench->args_bytes);
    }
    load.connections = CONNECTIONS;
    load.milliseconds = bench->phase_ms;
    load.script = script;
    return http_load_run(&load);
}

void sqs(struct bench *bench)
{
    struct buffer *const buffers[] = {&client.send, &client.send_batch, &client.receive,
                                      &client.body};
    for (size_t i = 0; i < sizeof buffers / sizeof buffers[0]; i++) {
        buffer_init(buffers[i], BYTES_MAX);
    }
    create_user(bench);
    for (bench->run = 1; bench->run <= ROUNDS; bench->run++) {
        struct load_options peak = {
            .producers = 32, .workers = 32, .ahead = true, .milliseconds = bench->phase_ms};
        double native = run(bench, NULL);
        double rate = run(bench, send_one);
        figure(bench, "sqs-send", rate, "jobs/s");
        figure(bench, "sqs-send-share", 100 * rate / native, "% of the native HTTP rate");
        queue_new(bench);
        native = phase(bench, "sqs-native-mixed", &peak);
        rate = run(bench, cycle);
        figure(bench, "sqs-mixed", rate, "jobs/s");
        figure(bench, "sqs-mixed-share", 100 * rate / native, "% of the native mixed-peak rate");
    }
    bench->run = 1;
    for (size_t i = 0; i < sizeof buffers / sizeof buffers[0]; i++) {
        buffer_release(buffers[i]);
    }
}
