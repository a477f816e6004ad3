/* test_node_stats_broadcast.c - Tests that node statistics are sent only to nodes that support the
 * message, and reach all of those nodes. */

#include "node/replica/replica_internal.h"
#include "tests/unit/node/replica/one_cluster.h"

static bool count(void *context, uint64_t from, uint64_t to, const uint8_t *frame, size_t size)
{
    uint32_t *told = context;
    (void)from;
    (void)size;
    if (get_u16(frame + 8) == PEER_FRAME_VITALS) told[to]++;
    return true;
}

static uint32_t heard;

static void hear(void *context, uint64_t from, struct slice vitals)
{
    (void)context;
    assert_true(from >= 1 && from <= CLUSTER_THREE);
    assert_true(slice_equal(vitals, slice_text("well")));
    heard++;
}

/* Has the up-to-date leader send its statistics, and delivers the messages in flight. */
static void tell(uint32_t told[CLUSTER_THREE + 1])
{
    (void)ask_leader(cluster);
    cluster_run(cluster, 1000); /* it raises the feature level */
    leader = ask_leader(cluster);
    heard = 0;
    for (uint64_t id = 1; id <= CLUSTER_THREE; id++) {
        cluster_replica(cluster, id)->options.on_vitals = hear;
    }
    cluster_filter(cluster, count, told);
    replica_broadcast_vitals(cluster_replica(cluster, leader), slice_text("well"));
    cluster_run(cluster, 1000);
}

TEST(all_others_hear_it)
{
    uint32_t told[CLUSTER_THREE + 1] = {0};
    cluster_start_all(cluster);
    tell(told);
    for (uint64_t id = 1; id <= CLUSTER_THREE; id++) {
        assert_int_equal(told[id], id == leader ? 0 : 1);
    }
    assert_int_equal(heard, 2);
}

EACH_TEST_WITH(cluster_of_three, cluster_end)
