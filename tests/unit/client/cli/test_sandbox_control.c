/* test_sandbox_control.c - Tests the limits of the sandbox's control port, with a simulated clock. */
#include <unistd.h>

#include "client/cli/sandbox/control.h"
#include "client/cli/sandbox/ports.h"
#include "tests/support/test.h"

static struct sandbox_session session;
static struct control control;

static void serve_next_event(uint64_t now_ms)
{
    struct pollfd polls[CONTROL_POLLS_MAX];
    assert_true(poll(polls, control_watch(&control, polls), 60000) > 0);
    control_serve(&control, &session, now_ms);
}

TEST(a_request_beyond_the_limit_is_served_after_the_silent_clients_time_out)
{
    static const char request[] = "POST /quit HTTP/1.1\r\n\r\n";
    int fds[CONTROL_CLIENTS_MAX + 1];
    assert_true(control_open(&control, &session));
    for (size_t i = 0; i <= CONTROL_CLIENTS_MAX; i++) {
        fds[i] = port_connect(session.control_port, 0);
        if (i < CONTROL_CLIENTS_MAX) serve_next_event(0);
    }
    assert_int_equal(write(fds[CONTROL_CLIENTS_MAX], request, strlen(request)), strlen(request));
    control_serve(&control, &session, CONTROL_TIMEOUT_MS - 1);
    assert_int_equal(control.count, CONTROL_CLIENTS_MAX);
    assert_false(session.has_quit);
    control_serve(&control, &session, CONTROL_TIMEOUT_MS);
    assert_int_equal(control.count, 0);
    for (int i = 0; i < 2 && !session.has_quit; i++) {
        serve_next_event(CONTROL_TIMEOUT_MS);
    }
    assert_true(session.has_quit);
    control_close(&control);
    for (size_t i = 0; i <= CONTROL_CLIENTS_MAX; i++) {
        (void)close(fds[i]);
    }
}
