/* test_child.c - Tests that the watchdog of `kathikon work` enforces the end of a lease. */
#include <signal.h>

#include "client/cli/work/child.h"
#include "rpc/client/os.h"
#include "tests/support/hang.h"
#include "tests/support/test.h"

#define HOUR_MS 3600000u

/* Starts a command whose lease ends at @first_ms, changes that time to @then_ms, and expects a kill. */
static void expect_expiry(uint64_t first_ms, uint64_t then_ms)
{
    const struct kth_claimed job = {.worker = "w", .queue = "q", .lease_ms = HOUR_MS};
    struct child *child = child_start("sleep 3600", (char *[]){NULL}, &job, first_ms);
    assert_non_null(child);
    uint64_t deadline_ms = os_now_ms() + hang_ms();
    while (!child_serve(child, then_ms, 100)) {
        if (os_now_ms() > deadline_ms) child_signal(child, SIGKILL);
    }
    assert_true(child->has_expired);
    child_free(child);
}

TEST(the_start_of_a_command_does_not_extend_its_lease)
{
    uint64_t now_ms = os_now_ms();
    expect_expiry(now_ms, now_ms);
}

TEST(a_message_to_the_watchdog_does_not_extend_the_lease)
{
    expect_expiry(os_now_ms() + HOUR_MS, os_now_ms());
}
