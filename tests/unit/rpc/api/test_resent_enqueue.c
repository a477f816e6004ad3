/* test_resent_enqueue.c - Tests an enqueue that the API has sent to the node twice.
 *
 * The fake node closes the connection on the first attempt, and reports on the second attempt that
 * the job exists. */
#include <string.h>

#include "tests/support/test.h"
#include "tests/unit/rpc/api/port.h"

#define NDJSON      "Content-Type: application/x-ndjson\r\n"
#define KEY         "Idempotency-Key: k\r\n"
#define JOB         "{\"worker\":\"w\"}"
#define JOB_WITH_ID "{\"worker\":\"w\",\"id\":\"0123456789abcdef0123456789abcdef\"}"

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

static int start(void **state)
{
    (void)state;
    attempts = 0;
    port_start(lose_first_result, (struct http_limits){0});
    return 0;
}

TEST(a_job_with_a_generated_id_is_new)
{
    (void)find(port_ask("POST /v1/jobs", JSON, JOB, 201), "\"outcome\":\"new\"");
}

TEST(a_job_with_an_id_or_an_idempotency_key_exists)
{
    (void)find(port_ask("POST /v1/jobs", JSON, JOB_WITH_ID, 200), "\"outcome\":\"exists\"");
    (void)find(port_ask("POST /v1/jobs", JSON KEY, JOB, 200), "\"outcome\":\"exists\"");
}

TEST(only_the_bulk_rows_with_a_generated_id_are_new)
{
    const char *rows =
        port_ask("POST /v1/jobs/enqueue", JSON, "{\"jobs\":[" JOB "," JOB_WITH_ID "]}", 200);
    (void)find(find(rows, "\"outcome\":\"new\""), "\"outcome\":\"exists\"");
}

TEST(only_the_lines_with_a_generated_id_are_new)
{
    const char *lines = JOB "\n" JOB_WITH_ID "\n" JOB "\n";
    (void)find(port_ask("POST /v1/jobs", NDJSON, lines, 200), "\"new\":2,\"exists\":1");
    (void)find(port_ask("POST /v1/jobs", NDJSON KEY, lines, 200), "\"new\":0,\"exists\":3");
}

TEST(lines_that_fit_in_one_command_do_not_queue_behind_other_uploads)
{
    char lines[500][sizeof JOB];
    for (size_t i = 0; i < 500; i++) {
        memcpy(lines[i], JOB, sizeof JOB);
        if (i > 0) lines[i - 1][sizeof JOB - 1] = '\n';
    }
    (void)port_ask("POST /v1/jobs", NDJSON, (const char *)lines, 200);
    fake_server_stop(port.node);
    const struct fake_request *last = &port.node->requests[port.node->request_count - 1];
    assert_true(last->size >= FRAME_LARGE_BYTES);
    assert_int_equal(last->flags, FRAME_FLAG_UNORDERED);
}

EACH_TEST_WITH(start, port_stop)
