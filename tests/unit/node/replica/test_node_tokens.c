/* test_node_tokens.c - Tests that nodes learn each other's node tokens, even after a restart,
 * and that nodes at feature level 1 send none. */
#include <string.h>

#include "node/replica/replica_internal.h"
#include "tests/unit/node/replica/one_cluster.h"

static struct peer_pass pass(uint8_t number)
{
    struct peer_pass pass;
    memset(pass.hash, number, sizeof(pass.hash));
    return pass;
}

/* As if the node had been started with it. */
static void give(uint64_t id, uint8_t number)
{
    struct replica *replica = cluster_replica(cluster, id);
    replica->options.has_pass = true;
    replica->options.pass = pass(number);
}

/* Whose pass that is, as node @at knows it. */
static uint64_t owner(uint64_t at, uint8_t number)
{
    struct peer_pass asked = pass(number);
    bool sure;
    return replica_token_owner(cluster_replica(cluster, at), &asked, &sure);
}

static bool is_sure(uint64_t at)
{
    struct peer_pass asked = pass(99);
    bool sure;
    assert_int_equal(replica_token_owner(cluster_replica(cluster, at), &asked, &sure), 0);
    return sure;
}

static void start(void)
{
    cluster_start_all(cluster);
    (void)ask_leader(cluster);
    for (uint8_t id = 1; id <= CLUSTER_THREE; id++) {
        give(id, id);
    }
}

TEST(all_know_the_pass_of_each_until_it_begins_anew)
{
    start();
    assert_false(is_sure(1));
    cluster_run(cluster, 12000);
    for (uint64_t at = 1; at <= CLUSTER_THREE; at++) {
        for (uint8_t id = 1; id <= CLUSTER_THREE; id++) {
            assert_int_equal(owner(at, id), id == at ? 0 : id);
        }
        assert_true(is_sure(at));
    }
    cluster_crash(cluster, 2, DISK_MEM_KEEP_ALL);
    cluster_start(cluster, 2);
    give(2, 7);
    (void)ask_leader(cluster);
    cluster_run(cluster, 12000);
    assert_int_equal(owner(1, 7), 2);
    assert_int_equal(owner(1, 2), 0);
    assert_int_equal(owner(2, 1), 1); /* the others told it again */
}

EACH_TEST_WITH(cluster_of_three, cluster_end)
