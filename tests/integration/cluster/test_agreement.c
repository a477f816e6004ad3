/* test_agreement.c - Tests that the harness detects both agreement and divergence between nodes
 * whose state keeps changing. */

#include "tests/integration/harness/agreement.h"
#include "tests/support/test.h"

TEST(test_states_that_go_on)
{
    struct agreement agreement = {.from = 10};
    assert_true(agreement_see(&agreement, 0, 10, 100));
    assert_true(agreement_see(&agreement, 1, 12, 120));
    assert_true(agreement_see(&agreement, 2, 11, 110));
    assert_int_equal(agreement.together, 1);
    assert_true(agreement_see(&agreement, 0, 12, 120));
    assert_int_equal(agreement.together, 3);
    assert_true(agreement_see(&agreement, 2, 12, 120));
    assert_int_equal(agreement.together, 7);
}

TEST(test_one_left_behind)
{
    struct agreement agreement = {.from = 10};
    assert_true(agreement_see(&agreement, 0, 10, 100));
    assert_true(agreement_see(&agreement, 1, 9, 90));
    assert_true(agreement_see(&agreement, 0, 9, 90));
    assert_int_equal(agreement.together, 1);
    /* A state whose place a later one took is forgotten. */
    assert_true(agreement_see(&agreement, 0, 10 + AGREEMENT_SEEN, 101));
    assert_true(agreement_see(&agreement, 1, 10, 100));
    assert_int_equal(agreement.together, 1);
}

TEST(test_one_that_differs)
{
    struct agreement agreement = {0};
    assert_true(agreement_see(&agreement, 0, 5, 50));
    assert_true(agreement_see(&agreement, 0, 6, 60));
    assert_false(agreement_see(&agreement, 1, 5, 51));
}
