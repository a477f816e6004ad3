/* test_resent_enqueue.c - Tests an enqueue that the API has sent to the node twice.
 *
 * The fake node closes the connection on the first attempt, and reports on the second attempt that
 * the job exists. */
#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "rpc/api/api.h"
#include "rpc/client/os.h"
#include "tests/support/fake_server.h"
#include "tests/support/hang.h"
#include "tests/support/test.h"

#define JSON        "Content-Type: application/json\r\n"
#define NDJSON      "Content-Type: application/x-ndjson\r\n"
#define KEY         "Idempotency-Key: k\r\n"
#define JOB         "{\"worker\":\"w\"}"
#define JOB_WITH_ID "{\"worker\":\"w\",\"id\":\"0123456789abcdef0123456789abcdef\"}"

static uv_loop_t loop;
static struct fake_server *node;
static struct api *api;
static struct api_node_state node_state;
static uint32_t attempts; /* Only the thread of a running fake node uses this counter. */

static void lose_first_result(struct fake_server *server, const struct fake_request *request,
                              uint32_t number, struct fake_reply *reply)
{
    struct command command;
    if (request->type != COMMAND_ENQUEUE) {
        fake_good(server, request, number, reply);
        return;
    }
    reply->action = FAKE_CLOSE;
    if (attempts++ % 2 == 0) return;
    if (command_decode(slice_of(request->bytes, request->size), &command, NULL) != KTH_OK) return;
    reply->action = FAKE_ANSWER;
    size_t begin = result_begin(&reply->result, COMMAND_ENQUEUE);
    buffer_put_u16(&reply->result, (uint16_t)command.enqueue.count);
    for (uint32_t i = 0; i < command.enqueue.count; i++) {
        item_result_encode(&reply->result, KTH_ERR_EXISTS, KTH_JOB_AVAILABLE, "");
    }
    result_end(&reply->result, begin);
}

static int connect_to(uint16_t port)
{
    const struct sockaddr_in to = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_true(fd >= 0);
    assert_int_equal(connect(fd, (const struct sockaddr *)&to, sizeof to), 0);
    assert_int_equal(fcntl(fd, F_SETFL, O_NONBLOCK), 0);
    return fd;
}

static int connect_to_node(void *context)
{
    (void)context;
    return connect_to(node->port);
}

static int start(void **state)
{
    const struct api_options options = {
        .loop = &loop, .listen = "127.0.0.1:0", .open_fd = connect_to_node, .node = &node_state};
    struct error err;
    (void)state;
    attempts = 0;
    node = fake_server_start(lose_first_result, NULL);
    node_state.cluster_id = node->cluster_id;
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(api_start(&options, &api, &err), KTH_OK);
    return 0;
}

static void on_stopped(void *context)
{
    (void)context;
    api = NULL;
}

static int stop(void **state)
{
    (void)state;
    api_stop(api, 0, on_stopped, NULL);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_null(api);
    assert_int_equal(uv_loop_close(&loop), 0);
    fake_server_free(node);
    return 0;
}

/* Runs the API until it closes @fd, and returns what it has sent. */
static const char *receive(int fd)
{
    static char text[4096];
    size_t size = 0;
    uint64_t deadline_ms = os_now_ms() + hang_ms();
    for (ssize_t got = -1; got != 0;) {
        assert_true(os_now_ms() < deadline_ms);
        (void)uv_run(&loop, UV_RUN_NOWAIT);
        (void)poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 1);
        got = read(fd, text + size, sizeof text - 1 - size);
        if (got > 0) size += (size_t)got;
    }
    text[size] = '\0';
    return text;
}

/* Checks that the response has @status, and returns the response. */
static const char *post(const char *path, const char *headers, const char *body, unsigned status)
{
    static char text[16384];
    int size = snprintf(text, sizeof text,
                        "POST %s HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n"
                        "%sContent-Length: %zu\r\n\r\n%s",
                        path, headers, strlen(body), body);
    int fd = connect_to(api_port(api));
    assert_int_equal(write(fd, text, (size_t)size), size);
    const char *response = receive(fd);
    assert_int_equal(close(fd), 0);
    size = snprintf(text, sizeof text, "HTTP/1.1 %u ", status);
    if (strncmp(response, text, (size_t)size) != 0) fail_msg("expected %u: %s", status, response);
    return response;
}

/* Returns the part of @text that follows @wanted, and fails the test if @wanted is missing. */
static const char *find(const char *text, const char *wanted)
{
    const char *at = strstr(text, wanted);
    if (at == NULL) fail_msg("'%s' lacks '%s'", text, wanted);
    return at == NULL ? "" : at + strlen(wanted);
}

TEST(a_job_with_a_generated_id_is_new)
{
    (void)find(post("/v1/jobs", JSON, JOB, 201), "\"outcome\":\"new\"");
}

TEST(a_job_with_an_id_or_an_idempotency_key_exists)
{
    (void)find(post("/v1/jobs", JSON, JOB_WITH_ID, 200), "\"outcome\":\"exists\"");
    (void)find(post("/v1/jobs", JSON KEY, JOB, 200), "\"outcome\":\"exists\"");
}

TEST(only_the_bulk_rows_with_a_generated_id_are_new)
{
    const char *rows = post("/v1/jobs/enqueue", JSON, "{\"jobs\":[" JOB "," JOB_WITH_ID "]}", 200);
    (void)find(find(rows, "\"outcome\":\"new\""), "\"outcome\":\"exists\"");
}

TEST(only_the_lines_with_a_generated_id_are_new)
{
    const char *lines = JOB "\n" JOB_WITH_ID "\n" JOB "\n";
    (void)find(post("/v1/jobs", NDJSON, lines, 200), "\"new\":2,\"exists\":1");
    (void)find(post("/v1/jobs", NDJSON KEY, lines, 200), "\"new\":0,\"exists\":3");
}

TEST(lines_that_fit_in_one_command_do_not_queue_behind_other_uploads)
{
    char lines[500][sizeof JOB];
    for (size_t i = 0; i < 500; i++) {
        memcpy(lines[i], JOB, sizeof JOB);
        if (i > 0) lines[i - 1][sizeof JOB - 1] = '\n';
    }
    (void)post("/v1/jobs", NDJSON, (const char *)lines, 200);
    fake_server_stop(node);
    const struct fake_request *last = &node->requests[node->request_count - 1];
    assert_true(last->size >= FRAME_LARGE_BYTES);
    assert_int_equal(last->flags, FRAME_FLAG_UNORDERED);
}

EACH_TEST_WITH(start, stop)
