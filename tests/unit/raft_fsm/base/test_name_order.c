#include <stdio.h>

#include "raft_fsm/base/containers/name_order.h"
#include "raft_fsm/base/containers/slot_list.h"
#include "tests/support/test.h"

#define NAMES 5000u

static char names[NAMES][8];

static struct slice name_of(const void *context, uint32_t slot)
{
    (void)context;
    return slice_text(names[slot]);
}

/* Names 0000 to 4999; slot n has the name of n * step modulo NAMES. */
static void fill(struct name_order *order, uint32_t step)
{
    *order = (struct name_order){.block = NULL};
    for (uint32_t slot = 0; slot < NAMES; slot++) {
        (void)snprintf(names[slot], sizeof(names[slot]), "%04u",
                       (unsigned)((uint64_t)slot * step % NAMES));
        name_order_insert(order, slot, name_of, NULL);
    }
}

TEST(names_come_in_order_however_they_were_inserted)
{
    static const uint32_t steps[] = {1, 7, 1237, NAMES - 1};
    for (uint32_t i = 0; i < 4; i++) {
        struct name_order order;
        fill(&order, steps[i]);
        struct name_place place = name_order_after(&order, slice_of(NULL, 0), name_of, NULL);
        struct slice before = slice_of(NULL, 0);
        uint32_t count = 0;
        uint32_t slot = name_order_next(&order, &place);
        for (; slot != SLOT_NONE; slot = name_order_next(&order, &place)) {
            struct slice name = name_of(NULL, slot);
            assert_true(slice_compare(before, name) < 0);
            before = name;
            count++;
        }
        assert_int_equal(count, NAMES);
        name_order_release(&order);
    }
}

TEST(after_a_name_comes_the_next_one_whether_it_is_there_or_not)
{
    struct name_order order;
    fill(&order, 7);
    for (uint32_t i = 0; i + 1 < NAMES; i++) {
        char name[8];
        char next[8];
        (void)snprintf(name, sizeof(name), i % 2 == 0 ? "%04u" : "%04u!", (unsigned)i);
        (void)snprintf(next, sizeof(next), "%04u", (unsigned)i + 1);
        struct name_place place = name_order_after(&order, slice_text(name), name_of, NULL);
        uint32_t slot = name_order_next(&order, &place);
        assert_int_not_equal(slot, SLOT_NONE);
        assert_string_equal(names[slot], next);
    }
    struct name_place end = name_order_after(&order, slice_text("4999"), name_of, NULL);
    assert_int_equal(name_order_next(&order, &end), SLOT_NONE);
    name_order_release(&order);
}
