/* test_clocks.c - Tests that wall clock changes do not affect the library's waits. This
 * program's clock_gettime() is an hour ahead of or behind the kernel's clock. */

#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "client/lib/core/client.h"
#include "rpc/client/os.h"
#include "tests/support/fake_server.h"
#include "tests/support/hang.h"
#include "tests/support/test.h"
#include "tests/unit/client/lib/handles.h"

#define HOUR_S  3600
#define WAIT_MS 50u

static time_t ahead_s;
static unsigned wall_asked;

int clock_gettime(clockid_t clock, struct timespec *now)
{
    long code = syscall(SYS_clock_gettime, clock, now);
    if (clock != CLOCK_REALTIME) return (int)code;
    now->tv_sec += ahead_s;
    wall_asked++;
    return (int)code;
}

/* All of a handle's sessions are busy: a claim waits for one, until its own deadline. */
static void expect_wait(struct kth_client *client, time_t ahead)
{
    ahead_s = ahead;
    wall_asked = 0;
    uint64_t until_ms = os_now_ms() + WAIT_MS;
    assert_null(client_session_acquire(client, until_ms));
    assert_true(os_now_ms() >= until_ms);
    assert_int_equal(wall_asked, 0);
}

TEST(a_claim_waits_for_its_turn_whatever_the_wall_clock_says)
{
    struct fake_server *server = fake_server_start(fake_good, NULL);
    struct kth_client *client = client_of(server->address, 0);
    struct client_session *lanes[CLIENT_SESSIONS_MAX];
    (void)alarm(hang_ms() / 1000);
    for (unsigned i = 0; i < CLIENT_SESSIONS_MAX; i++) {
        lanes[i] = client_session_acquire(client, os_now_ms() + WAIT_MS);
        assert_non_null(lanes[i]);
    }
    expect_wait(client, HOUR_S);
    expect_wait(client, -HOUR_S);
    for (unsigned i = 0; i < CLIENT_SESSIONS_MAX; i++) {
        client_session_release(client, lanes[i]);
    }
    kth_client_close(client, 0);
    fake_server_free(server);
    (void)alarm(0);
}

/* Its session is as old as it is, and not an hour older or younger. */
TEST(a_session_is_fresh_whatever_the_wall_clock_says)
{
    struct fake_server *server = fake_server_start(fake_good, NULL);
    struct kth_client *client = client_of(server->address, 0);
    static const time_t jumps[] = {0, HOUR_S, -HOUR_S};
    for (unsigned i = 0; i < 3; i++) {
        ahead_s = jumps[i];
        assert_int_equal(claim_once(client), KTH_OK);
    }
    assert_int_equal(server->request_count, 4); /* it was opened once */
    kth_client_close(client, 0);
    fake_server_free(server);
}
