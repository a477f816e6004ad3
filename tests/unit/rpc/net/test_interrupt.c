/* test_interrupt.c - Tests which signals count as a second request to stop. */
#include "rpc/net/interrupt.h"
#include "tests/support/test.h"

TEST(only_a_sigint_right_after_the_first_is_a_copy)
{
    _Atomic uint64_t first_ms = 0;
    assert_false(interrupt_is_copy(&first_ms, SIGTERM, 1000));
    assert_false(interrupt_is_copy(&first_ms, SIGINT, 1000));
    assert_false(interrupt_is_copy(&first_ms, SIGTERM, 1001));
    assert_true(interrupt_is_copy(&first_ms, SIGINT, 999 + INTERRUPT_COPY_MS));
    assert_false(interrupt_is_copy(&first_ms, SIGINT, 1000 + INTERRUPT_COPY_MS));
}
