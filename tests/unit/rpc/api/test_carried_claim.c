/* test_carried_claim.c - Tests a completion whose carried claim meets a failing or overloaded node.
 * tests/integration/http/cluster/test_carried_claims.py tests the rest with real nodes. */
#include <string.h>
#include <unistd.h>

#include "rpc/client/os.h"
#include "tests/support/hang.h"
#include "tests/support/test.h"
#include "tests/unit/rpc/api/port.h"

#define ID          "0123456789abcdef0123456789abcdef"
#define CLAIM       "{\"session\":\"" ID "\",\"number\":7}"
#define BODY        "{\"jobs\":[{\"id\":\"" ID "\",\"token\":\"1\"}],\"claim\":" CLAIM "}"
#define COMPLETE    "POST /v1/jobs/complete?timeout_ms=600000"
#define CONNECTIONS 16u
#define MEMORY      32768u

/* How the fake node treats claims. */
static _Atomic enum { SERVES, CLOSES_ONCE, IS_SILENT, IS_OVERLOADED, HAS_DAMAGED_JOB } mood;
static _Atomic uint32_t args_bytes;

static void serve(struct fake_server *server, const struct fake_request *request, uint32_t number,
                  struct fake_reply *reply)
{
    static uint8_t args[MEMORY];
    if (request->type != COMMAND_CLAIM) {
        fake_good(server, request, number, reply);
    } else if (mood == CLOSES_ONCE) {
        reply->action = FAKE_CLOSE;
        mood = SERVES;
    } else if (mood == IS_SILENT) {
        reply->action = FAKE_SILENCE;
    } else if (mood == IS_OVERLOADED) {
        reply->action = FAKE_ERROR;
        reply->error = (struct wire_error){.status = KTH_ERR_OVERLOADED};
    } else {
        const struct claimed_job job = {.id = {{1}},
                                        .token = 42,
                                        .worker = slice_text("w"),
                                        .args =
                                            slice_of(memset(args, '7', sizeof args), args_bytes),
                                        .args_raw = mood == HAS_DAMAGED_JOB ? 1000 : 0};
        reply->action = FAKE_ANSWER;
        size_t begin = result_begin(&reply->result, COMMAND_CLAIM);
        buffer_put_u16(&reply->result, 1);
        claimed_job_encode(&reply->result, &job);
        result_end(&reply->result, begin);
    }
}

static int start(void **state)
{
    (void)state;
    mood = SERVES;
    args_bytes = 10;
    port_start(serve, (struct http_limits){.connections = CONNECTIONS, .memory_bytes = MEMORY});
    return 0;
}

/* Checks that the completion succeeds, and returns the result of its claim. */
static const char *carry(void)
{
    return find(port_ask(COMPLETE, JSON, BODY, 200), "\"state\":\"completed\"}],\"claim\":");
}

static uint32_t count_requests(uint16_t type)
{
    uint32_t count = 0;
    (void)pthread_mutex_lock(&port.node->lock);
    for (uint32_t i = 0; i < port.node->request_count; i++) {
        count += port.node->requests[i].type == type;
    }
    (void)pthread_mutex_unlock(&port.node->lock);
    return count;
}

/* Checks that the claim's outcome is unknown, and that a repeat gets the job, which is still leased. */
static void assert_repeat_is_needed(void)
{
    (void)find(carry(), "urn:kathikon:unknown");
    mood = SERVES;
    (void)find(port_ask("POST /v1/jobs/claim", JSON, CLAIM, 200), "\"token\":\"42\"");
    assert_int_equal(count_requests(COMMAND_COMPLETE), 1);
    assert_int_equal(count_requests(COMMAND_RELEASE) + count_requests(COMMAND_FAIL), 0);
}

TEST(a_failover_between_the_two_commands_repeats_the_same_claim)
{
    mood = CLOSES_ONCE;
    (void)find(carry(), "\"token\":\"42\"");
    fake_server_stop(port.node);
    assert_int_equal(count_requests(COMMAND_CLAIM), 2);
    for (uint32_t i = 0; i < port.node->request_count; i++) {
        const struct fake_request *request = &port.node->requests[i];
        struct command command;
        if (request->type != COMMAND_CLAIM) continue;
        assert_int_equal(command_decode(slice_of(request->bytes, request->size), &command, NULL),
                         KTH_OK);
        assert_int_equal(command.claim.claim_no, 7);
        assert_int_equal(command.claim.wait_ms, 0);
    }
}

TEST(a_claim_without_a_result_does_not_hold_back_the_response)
{
    mood = IS_SILENT;
    assert_repeat_is_needed();
}

TEST(a_claim_that_overloads_the_node_does_not_hold_back_the_response)
{
    mood = IS_OVERLOADED;
    assert_repeat_is_needed();
}

TEST(a_damaged_job_is_left_to_the_claim_route)
{
    mood = HAS_DAMAGED_JOB;
    assert_repeat_is_needed();
}

TEST(jobs_use_only_the_memory_for_ordinary_responses)
{
    args_bytes = MEMORY / 4;
    (void)find(carry(), "\"token\":\"42\"");
    args_bytes = MEMORY / 2;
    (void)find(carry(), "urn:kathikon:unknown");
    assert_int_equal(count_requests(COMMAND_RELEASE), 0);
}

TEST(the_request_is_served_while_claims_are_rejected)
{
    int waiting[CONNECTIONS - 1];
    uint64_t deadline_ms = os_now_ms() + hang_ms();
    mood = IS_SILENT;
    for (uint32_t i = 0; i < CONNECTIONS - 1; i++) {
        waiting[i] = port_send("POST /v1/jobs/claim?timeout_ms=600000", JSON, CLAIM);
        while (count_requests(COMMAND_CLAIM) <= i) {
            assert_true(os_now_ms() < deadline_ms);
            port_step();
        }
    }
    (void)find(port_ask("POST /v1/jobs/claim", JSON, CLAIM, 503), "too many concurrent requests");
    mood = SERVES;
    (void)find(carry(), "\"token\":\"42\"");
    for (uint32_t i = 0; i < CONNECTIONS - 1; i++) {
        assert_int_equal(close(waiting[i]), 0);
    }
}

EACH_TEST_WITH(start, port_stop)
