/* test_invitation.c - Tests when a response invites busy clients. */
#include <string.h>
#include <unistd.h>

#include "rpc/api/invitation.h"
#include "rpc/client/os.h"
#include "tests/support/hang.h"
#include "tests/support/test.h"
#include "tests/unit/rpc/api/port.h"

#define CONNECTIONS 100u

enum invited { NONE, RESIDENTS, ALL };

static struct invitation invitation;

/* Returns the clients that a leader invites after a second with these shares of its limits. */
static enum invited invited_at(uint32_t time_percent, uint32_t connections_percent)
{
    const struct invitation_sample sample = {.now_ms = invitation.last.now_ms + 1000,
                                             .idle_ms = invitation.last.idle_ms +
                                                        (100 - time_percent) * UINT64_C(10),
                                             .connections = 40 * connections_percent,
                                             .connections_max = 4000};
    assert_false(invitation_is_stale(&invitation, sample.now_ms - 1));
    assert_true(invitation_is_stale(&invitation, sample.now_ms));
    invitation_update(&invitation, sample);
    assert_false(invitation_is_open(&invitation, false, false));
    assert_false(invitation_is_open(&invitation, false, true));
    return (enum invited)(invitation_is_open(&invitation, true, false) +
                          invitation_is_open(&invitation, true, true));
}

TEST_ALONE(the_larger_share_of_the_latest_second_decides)
{
    static const struct {
        uint32_t percent;
        enum invited invited;
    } rows[] = {{0, ALL},        {49, ALL},  {50, RESIDENTS}, {60, RESIDENTS},
                {79, RESIDENTS}, {80, NONE}, {100, NONE},     {0, ALL}};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        assert_int_equal(invited_at(rows[i].percent, 40), rows[i].invited);
        assert_int_equal(invited_at(40, rows[i].percent), rows[i].invited);
    }
}

TEST_ALONE(a_rounded_idle_time_and_an_unknown_limit_are_no_load)
{
    struct invitation fresh = {.load_percent = 100};
    invitation_update(&fresh, (struct invitation_sample){1000, 1001, 5, 0});
    assert_true(invitation_is_open(&fresh, true, true));
}

static int start(void **state)
{
    (void)state;
    port_start(fake_good, (struct http_limits){.connections = CONNECTIONS});
    port.node_state.is_leader = true;
    return 0;
}

static bool invites(const char *request)
{
    port.node_state.alive_ms = os_now_ms();
    return strstr(port_ask(request, "", "", 200), "\r\nKathikon-Direct: true\r\n") != NULL;
}

static enum invited invited_now(void)
{
    bool invites_probe = invites("GET /healthz");
    bool invites_other = invites("GET /v1");
    return invites_other ? (invites_probe ? ALL : RESIDENTS) : NONE;
}

/* Runs the API until it invites @wanted. Between requests, the loop either waits or is blocked. */
static void await(enum invited wanted, bool is_blocked)
{
    uint64_t deadline_ms = os_now_ms() + hang_ms();
    while (invited_now() != wanted) {
        assert_true(os_now_ms() < deadline_ms);
        if (is_blocked) (void)usleep(300000);
        for (unsigned i = 0; !is_blocked && i < 50; i++) {
            port_step();
        }
    }
}

TEST(a_follower_never_invites)
{
    await(ALL, false);
    port.node_state.is_leader = false;
    assert_false(invites("GET /healthz"));
    assert_false(invites("GET /v1"));
}

TEST(connections_turn_away_newcomers_before_residents)
{
    int fds[CONNECTIONS];
    unsigned count = 0;
    while (count < 60) {
        fds[count++] = port_connect();
    }
    await(RESIDENTS, false);
    while (count < 85) {
        fds[count++] = port_connect();
    }
    await(NONE, false);
    while (count > 0) {
        assert_int_equal(close(fds[--count]), 0);
    }
    await(ALL, false);
}

TEST(time_without_the_cpu_counts_as_load)
{
    await(NONE, true);
    await(ALL, false);
}

EACH_TEST_WITH(start, port_stop)
