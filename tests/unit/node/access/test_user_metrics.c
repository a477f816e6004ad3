/* test_user_metrics.c - Tests the metrics about users. */
#include "node/access/user_metrics.h"

#include "tests/support/prng.h"
#include "tests/support/test.h"
#include "tests/unit/node/access/world.h"

static void come(struct access *access, const char *name)
{
    struct caller *caller = world_caller(USER_ANONYMOUS);
    (void)snprintf(caller->name, sizeof(caller->name), "%s", name);
    ring_add(&access->callers, &caller->link);
}

TEST(the_first_names_are_counted_in_whatever_order_they_came)
{
    enum { NAMES = 40, SHOWN = 10, CONNECTIONS = 2000 };
    struct access access;
    struct prng prng;
    struct metric_user rows[SHOWN];
    uint32_t expected[NAMES] = {0};
    access_init(&access, 1);
    assert_int_equal(user_metrics_collect(&access, rows, SHOWN), 0);
    prng_init(&prng, 3);
    for (int i = 0; i < CONNECTIONS; i++) {
        char name[16];
        uint64_t number = i < NAMES ? NAMES - 1 - (uint64_t)i : prng_below(&prng, NAMES);
        (void)snprintf(name, sizeof(name), "user%02u", (unsigned)number);
        come(&access, name);
        expected[number]++;
    }
    assert_int_equal(user_metrics_collect(&access, rows, SHOWN), SHOWN);
    for (unsigned i = 0; i < SHOWN; i++) {
        char name[16];
        (void)snprintf(name, sizeof(name), "user%02u", i);
        assert_string_equal(rows[i].name, name);
        assert_int_equal(rows[i].connections, expected[i]);
    }
    while (!ring_is_empty(&access.callers)) {
        access_logout(RING_OWNER(access.callers.next, struct caller, link));
    }
}

static void add_token(const char *name, uint8_t digit, uint64_t expires_ms)
{
    struct buffer command;
    struct command_user_set set = {
        .what = USER_ADD_TOKEN, .name = slice_text(name), .expires_ms = expires_ms};
    memset(set.hash, digit, sizeof(set.hash));
    buffer_init(&command, 1024);
    command_encode_user_set(&command, &set);
    (void)world_apply(&command);
}

TEST(the_first_token_that_is_to_end_is_known)
{
    struct token_expiry_cache kept = {0};
    assert_int_equal(user_metrics_first_expiry_ms(&kept, world, WORLD_MS), 0);
    world_user("ada", "claim:a", 1); /* it has a token that never ends */
    world_user("bob", "claim:a", 2);
    assert_int_equal(user_metrics_first_expiry_ms(&kept, world, WORLD_MS), 0);
    add_token("bob", 3, WORLD_MS + 2000);
    add_token("ada", 4, WORLD_MS + 1000);
    assert_int_equal(user_metrics_first_expiry_ms(&kept, world, WORLD_MS), WORLD_MS + 1000);
    assert_int_equal(user_metrics_first_expiry_ms(&kept, world, WORLD_MS + 1000), WORLD_MS + 2000);
    assert_int_equal(user_metrics_first_expiry_ms(&kept, world, WORLD_MS + 2000), 0);
}

EACH_TEST_WITH(world_setup, world_teardown)
