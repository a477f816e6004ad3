/* test_key_hash.c - Tests that hash collisions of ids and names cannot be forced without the
 * secret. */
#include <string.h>

#include "raft_fsm/base/containers/key_hash.h"
#include "tests/support/test.h"

#define IDS 1000u

/* With @secret[0] as the first half they all have the same product. */
static struct kth_id chosen_id(const uint64_t secret[2], uint64_t number)
{
    struct kth_id id;
    memcpy(id.bytes, &secret[0], 8);
    memcpy(id.bytes + 8, &number, 8);
    return id;
}

static unsigned same_as_first(const uint64_t chosen_for[2])
{
    unsigned same = 0;
    struct kth_id first = chosen_id(chosen_for, 0);
    for (uint64_t i = 1; i < IDS; i++) {
        struct kth_id id = chosen_id(chosen_for, i);
        if (key_hash_id(&id) == key_hash_id(&first)) same++;
    }
    return same;
}

TEST(ids_chosen_for_one_secret_do_not_collide_under_another)
{
    static const uint64_t known[2] = {11, 12};
    static const uint64_t other[2] = {0x8c2f1e6b7d3a9501u, 0x1f83d9abfb41bd6bu};
    (void)state;
    key_hash_set_secret(known);
    uint64_t text = key_hash_text(slice_text("mail"));
    assert_int_equal(same_as_first(known), IDS - 1);
    key_hash_set_secret(other);
    assert_int_equal(same_as_first(known), 0);
    assert_true(key_hash_text(slice_text("mail")) != text);
}
