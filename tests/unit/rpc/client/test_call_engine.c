/* test_call_engine.c - Tests orders of events that threads produce only by chance. */

#include <poll.h>

#include "rpc/client/call_engine.h"
#include "rpc/client/os.h"
#include "tests/support/fake_server.h"
#include "tests/support/test.h"

static void reject(struct fake_server *server, const struct fake_request *request, uint32_t number,
                   struct fake_reply *reply)
{
    (void)server;
    (void)request;
    (void)number;
    reply->action = FAKE_ERROR;
    reply->error.status = KTH_ERR_TIMEOUT;
}

/* One thread submits a call just before the polling thread wakes up to expire another call. */
TEST(a_push_does_not_retry_a_write_whose_deadline_has_come)
{
    static struct call_engine calls;
    struct call call;
    char why[ENDPOINTS_WHY_SIZE];
    struct fake_server *node = fake_server_start(reject, NULL);
    assert_int_equal(endpoints_parse(node->address, 1, &calls.endpoints, why), KTH_OK);
    call_engine_init(&calls, "test", 60000);
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    command_encode_tick(&call.command);
    call.deadline_ms = os_now_ms() + 60000;
    call_engine_submit(&calls, &call);
    while (call_is_open(&call) && call.state != CALL_PAUSED) {
        (void)poll(NULL, 0, 1);
        call_engine_step(&calls);
    }
    assert_int_equal(call.state, CALL_PAUSED);

    const struct timespec resume_at = os_time_of(open_calls_pause_ms(&calls.open));
    assert_int_equal(clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &resume_at, NULL), 0);
    open_calls_set_deadline(&calls.open, &call, os_now_ms());
    call_engine_push(&calls);
    assert_int_not_equal(call.state, CALL_SENT);
    call_engine_step(&calls);
    assert_int_equal(call.status, KTH_ERR_TIMEOUT);

    call_release(&call);
    call_engine_release(&calls);
    fake_server_free(node);
}
