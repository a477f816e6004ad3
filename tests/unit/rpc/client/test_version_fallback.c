/* test_version_fallback.c - Tests how the engine adapts commands to an older cluster. */
#include <poll.h>
#include <string.h>

#include "raft_fsm/command/job_rules.h"
#include "rpc/client/call_engine.h"
#include "rpc/client/os.h"
#include "tests/support/fake_server.h"
#include "tests/support/hang.h"
#include "tests/support/test.h"

static struct call_engine calls;
static struct fake_server *node;
static _Atomic uint8_t supported; /* The newest version that the node accepts. */

static uint8_t version_of(const struct fake_request *request)
{
    return command_jobs_version(slice_of(request->bytes, request->size));
}

static void respond(struct fake_server *server, const struct fake_request *request, uint32_t number,
                    struct fake_reply *reply)
{
    fake_good(server, request, number, reply);
    if (version_of(request) <= supported) return;
    reply->action = FAKE_ERROR;
    reply->error.status = KTH_ERR_VERSION;
}

static int setup(void **state)
{
    char why[ENDPOINTS_WHY_SIZE];
    (void)state;
    memset(&calls, 0, sizeof calls);
    node = fake_server_start(respond, NULL);
    assert_int_equal(endpoints_parse(node->address, 1, &calls.endpoints, why), KTH_OK);
    call_engine_init(&calls, "test", 60000);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    call_engine_release(&calls);
    fake_server_free(node);
    return 0;
}

/* Enqueues a job with a trace in @group, which may be empty, and returns the status. */
static enum kth_status enqueue(const char *group, bool wants_details)
{
    struct call call;
    struct buffer options;
    buffer_init(&options, KTH_OPTIONS_MAX);
    if (group[0] != '\0') job_group_put(&options, &(struct job_group){.key = slice_text(group)});
    job_option_put(&options, JOB_OPTION_TRACE, slice_text("trace"));
    const struct job_spec job = {
        .id = {{1}}, .worker = slice_text("w"), .options = buffer_slice(&options)};
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    command_encode_enqueue(&call.command, &job, 1);
    call.wants_details = wants_details;
    call.deadline_ms = os_now_ms() + hang_ms();
    call_engine_submit(&calls, &call);
    while (call.state != CALL_DONE) {
        (void)poll(NULL, 0, 1);
        call_engine_step(&calls);
    }
    if (call.status == KTH_OK) assert_string_equal(call.message, "");
    call_release(&call);
    buffer_release(&options);
    return call.status;
}

/* Checks the versions that the node received. @digits has one digit for each request. */
static void assert_versions(const char *digits)
{
    fake_server_stop(node);
    assert_int_equal(node->request_count, strlen(digits));
    for (size_t i = 0; i < node->request_count; i++) {
        assert_int_equal(version_of(&node->requests[i]), digits[i] - '0');
    }
}

TEST(the_engine_steps_down_and_remembers_the_version_for_a_while)
{
    supported = 1;
    assert_int_equal(enqueue("", true), KTH_OK);
    assert_int_equal(enqueue("", true), KTH_OK);
    supported = 2;
    calls.version_until_ms = os_now_ms();
    assert_int_equal(enqueue("", true), KTH_OK);
    assert_versions("321132");
    assert_true(node->requests[3].size < node->requests[0].size); /* The trace is gone. */
    assert_int_equal(node->requests[5].size, node->requests[0].size);
}

TEST(a_job_never_loses_its_group)
{
    supported = 2;
    assert_int_equal(enqueue("", true), KTH_OK);
    assert_int_equal(enqueue("g", true), KTH_ERR_VERSION);
    assert_versions("323");
}

TEST(a_call_without_details_is_sent_as_it_was_encoded)
{
    supported = 1;
    assert_int_equal(enqueue("", false), KTH_ERR_VERSION);
    assert_versions("2");
}

TEST(the_fallback_ends_at_the_first_version)
{
    supported = 0;
    assert_int_equal(enqueue("", true), KTH_ERR_VERSION);
    assert_versions("321");
}

EACH_TEST_WITH(setup, teardown)
