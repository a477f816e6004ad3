

#include "rpc/client/containers/ordered_set.h"
#include "rpc/net/ring.h"
#include "tests/support/test.h"

#define COUNT 1000u

struct thing {
    struct ordered_set_node node;
    uint64_t key;
    uint64_t number;
};

static struct thing things[COUNT];

/* Takes out all that is left, and looks that it comes in order. */
static void empty(struct ordered_set *order)
{
    const struct thing *last = NULL;
    while (order->count > 0) {
        struct thing *thing = RING_OWNER(ordered_set_first(order), struct thing, node);
        assert_int_equal(ordered_set_first_key(order), thing->key);
        if (last != NULL) {
            assert_true(last->key <= thing->key);
            assert_true(last->key < thing->key || last->number < thing->number);
        }
        ordered_set_remove(order, &thing->node);
        assert_int_equal(thing->node.heap_position, 0);
        last = thing;
    }
    assert_null(ordered_set_first(order));
    assert_int_equal(ordered_set_first_key(order), UINT64_MAX);
}

TEST(things_come_by_key_and_then_by_number_whichever_were_taken_out)
{
    struct ordered_set order;
    ordered_set_init(&order);
    assert_true(ordered_set_reserve(&order, COUNT));
    for (uint32_t i = 0; i < COUNT; i++) {
        things[i] = (struct thing){.key = i * 7919 % 100, .number = i};
        ordered_set_add(&order, &things[i].node, things[i].key, i);
    }
    for (uint32_t i = 0; i < COUNT; i += 3) {
        ordered_set_remove(&order, &things[i].node);
    }
    assert_int_equal(order.count, COUNT - (COUNT + 2) / 3);
    assert_int_equal(ordered_set_last_key(&order, UINT64_MAX), 99);
    assert_true(ordered_set_last_key(&order, 50) >= 50);
    empty(&order);
    assert_int_equal(ordered_set_last_key(&order, UINT64_MAX), 0);
    ordered_set_release(&order);
}

TEST(what_is_not_there_cannot_be_taken_out)
{
    struct ordered_set order;
    struct ordered_set_node node = {0};
    ordered_set_init(&order);
    expect_assert_failure(ordered_set_remove(&order, &node));
    expect_assert_failure(ordered_set_add(&order, &node, 1, 1)); /* there is no room */
    ordered_set_release(&order);
}
