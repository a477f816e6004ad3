/* test_wait_slot.c - Tests how many claims with pooled sessions a large HTTP port admits. */
#include "rpc/api/api_internal.h"
#include "rpc/api/wait_slot.h"
#include "rpc/http/http_internal.h"
#include "tests/support/test.h"

#define SLOTS  9000u
#define CLAIMS 10000u

static struct api_node_state node;
static struct api api;
static struct http http;
static struct api_request last_waiting;

static void start_at_level(uint64_t level)
{
    node.level = level;
    api = (struct api){.options.node = &node};
    http = (struct http){.options.limits.waiting = SLOTS};
}

/* Offers CLAIMS claims, and returns how many were admitted. */
static unsigned admit_many(bool waits)
{
    static struct http_connection connection = {.http = &http};
    static struct exchange exchange;
    unsigned count = 0;
    for (unsigned i = 0; i < CLAIMS; i++) {
        struct api_request request = {.api = &api, .exchange = &exchange};
        exchange = (struct exchange){.connection = &connection};
        count += wait_slot_admit_pooled(&request, waits);
        if (request.slot == SLOT_HELD) last_waiting = request;
    }
    return count;
}

TEST(a_cluster_that_evicts_pooled_sessions_can_use_every_slot)
{
    start_at_level(6);
    assert_int_equal(admit_many(true), CLAIMS);
    assert_int_equal(http.wait_count, SLOTS);
}

TEST(an_older_cluster_gets_at_most_the_3840_pooled_claims_of_its_release)
{
    start_at_level(5);
    assert_int_equal(admit_many(true), 3072 + 64);
    assert_int_equal(http.wait_count, 3072);
    wait_slot_release(&last_waiting);
    assert_int_equal(admit_many(true), 1);
    assert_int_equal(api.pooled_waits, 3072);
    assert_int_equal(admit_many(false), 3840 - 3072 - 64);
}
