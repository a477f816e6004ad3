/* test_interrupt.c - Tests which signals count as a second request to stop. */
#include "rpc/net/interrupt.h"
#include "tests/support/test.h"

TEST(only_a_sigint_right_after_the_first_is_a_copy)
{
    struct interrupts seen = {0};
    assert_false(interrupt_is_copy(&seen, SIGTERM, false, 1000));
    assert_false(interrupt_is_copy(&seen, SIGINT, false, 1000));
    assert_false(interrupt_is_copy(&seen, SIGTERM, false, 1001));
    assert_true(interrupt_is_copy(&seen, SIGINT, false, 999 + INTERRUPT_COPY_MS));
    assert_false(interrupt_is_copy(&seen, SIGINT, false, 1000 + INTERRUPT_COPY_MS));
}

TEST(under_npm_a_sigterm_right_after_the_first_is_also_a_copy)
{
    struct interrupts seen = {0};
    assert_false(interrupt_is_copy(&seen, SIGTERM, true, 1000));
    assert_false(interrupt_is_copy(&seen, SIGINT, true, 1001));
    assert_false(interrupt_is_copy(&seen, SIGHUP, true, 1001));
    assert_true(interrupt_is_copy(&seen, SIGTERM, true, 999 + INTERRUPT_COPY_MS));
    assert_false(interrupt_is_copy(&seen, SIGTERM, true, 1000 + INTERRUPT_COPY_MS));
}
