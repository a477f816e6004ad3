/* test_membership.c - Adds and removes members under load. Every acknowledged job must finish
 * once. */
#include <stdio.h>
#include <string.h>

#include "tests/integration/harness/ledger.h"
#include "tests/support/test.h"

#define NODES   5u
#define CONF    "election_timeout = 500\nsnapshot_min = 64K\nlog_keep = 0\n"
#define LONG_MS 60000u

struct rig {
    struct cluster cluster;
    struct ledger ledger;
    struct kth_client *client;
};

static void check(struct rig *rig, enum kth_status status, const char *what, unsigned node)
{
    if (status == KTH_OK) return;
    process_fail("%s node %u: %s (see %s)", what, node + 1, kth_client_error(rig->client),
                 rig->cluster.folder);
}

static void work_goes_on(struct rig *rig)
{
    ledger_wait_progress(&rig->ledger, ledger_acked(&rig->ledger), 20, LONG_MS);
}

static unsigned voters(struct rig *rig, unsigned *members_out)
{
    struct kth_member_list *list = NULL;
    unsigned count = 0;
    check(rig, kth_cluster(rig->client, &list), "asking a", 0);
    for (size_t i = 0; i < list->count; i++) {
        if (list->members[i].voter) count++;
    }
    *members_out = (unsigned)list->count;
    kth_member_list_free(list);
    return count;
}

/* All members have a vote, and are so many. */
static void wait_voters(struct rig *rig, unsigned wanted)
{
    unsigned members = 0;
    PROCESS_WAIT(LONG_MS, voters(rig, &members) == wanted && members == wanted,
                 "there are %u members, not %u voters (see %s)", members, wanted,
                 rig->cluster.folder);
}

static void add(struct rig *rig, unsigned node)
{
    char address[32];
    bool changed = false;
    cluster_peer_address(&rig->cluster, node, address);
    cluster_start(&rig->cluster, node);
    check(rig, kth_cluster_add(rig->client, node + 1, address, &changed), "adding", node);
    check(rig, kth_cluster_add(rig->client, node + 1, address, &changed), "adding again", node);
    assert_false(changed);
    wait_voters(rig, node + 1);
    work_goes_on(rig);
}

/* It says so itself: a node without data knows no members. */
static void wait_own_vote(struct rig *rig, unsigned node)
{
    struct kth_member self;
    PROCESS_WAIT(LONG_MS, cluster_self(&rig->cluster, node, &self) && self.voter,
                 "node %u has no vote (see %s)", node + 1, rig->cluster.folder);
}

/* Its data is gone; the others build it anew: every other one because it asks for it. */
static void empty_and_replace(struct rig *rig, unsigned node)
{
    char address[32];
    char said[512];
    bool asks_itself = node % 2 == 0;
    cluster_peer_address(&rig->cluster, node, address);
    cluster_kill(&rig->cluster, node);
    if (asks_itself) {
        int code = cluster_offline(&rig->cluster, node, "--rejoin", NULL, said, sizeof(said));
        assert_int_equal(code, 0);
    } else {
        cluster_wipe(&rig->cluster, node);
    }
    cluster_start(&rig->cluster, node);
    work_goes_on(rig);
    if (!asks_itself) {
        check(rig, kth_cluster_replace(rig->client, node + 1, address, NULL), "replacing", node);
    }
    wait_own_vote(rig, node);
    work_goes_on(rig);
}

static void remove_leader(struct rig *rig, unsigned left)
{
    unsigned leader = cluster_wait_leader(&rig->cluster, LONG_MS);
    check(rig, kth_cluster_remove(rig->client, leader + 1, NULL), "removing", leader);
    work_goes_on(rig);
    cluster_stop(&rig->cluster, leader);
    wait_voters(rig, left);
}

/* A handle that was told of the first two nodes only, and has seen who the others are. */
static struct kth_client *client_of_two(const struct cluster *cluster)
{
    char two[64];
    struct kth_client_options options;
    struct kth_client *client = NULL;
    struct kth_stats stats;
    const char *why = "";
    (void)snprintf(two, sizeof(two), "%s:%u,%s:%u", cluster->hosts[0], cluster->client_ports[0],
                   cluster->hosts[1], cluster->client_ports[1]);
    kth_client_options_init(&options);
    options.nodes = two;
    options.timeout_ms = (uint32_t)scaled_ms(LONG_MS);
    assert_int_equal(kth_client_open(&options, &client, &why), KTH_OK);
    assert_int_equal(kth_stats(client, &stats), KTH_OK);
    return client;
}

TEST(c65_one_node_grows_to_five_of_which_each_is_replaced_and_shrinks_to_one)
{
    static struct rig rig;
    cluster_init(&rig.cluster, NODES, CONF);
    cluster_found_by(&rig.cluster, 1);
    cluster_start(&rig.cluster, 0);
    (void)cluster_wait_leader(&rig.cluster, LONG_MS);
    rig.client = cluster_client(&rig.cluster, LONG_MS);
    ledger_start(&rig.ledger, &rig.cluster, 2, 2, 2000);
    for (unsigned node = 1; node < NODES; node++) {
        add(&rig, node);
    }
    for (unsigned node = 0; node < NODES; node++) {
        empty_and_replace(&rig, node); /* This may be the current leader. */
    }
    cluster_wait_equal(&rig.cluster, LONG_MS);
    struct kth_client *old = client_of_two(&rig.cluster);
    for (unsigned left = NODES - 1; left >= 1; left--) {
        remove_leader(&rig, left);
    }
    struct kth_stats stats;
    assert_int_equal(kth_stats(old, &stats), KTH_OK); /* Any remaining node can respond. */
    kth_client_close(old, 0);
    ledger_drain(&rig.ledger, LONG_MS);
    ledger_verify(&rig.ledger);
    print_message("%zu jobs acknowledged, all completed once\n", rig.ledger.acked.count);
    ledger_free(&rig.ledger);
    kth_client_close(rig.client, 0);
    cluster_free(&rig.cluster);
}

/* Two of three nodes are lost permanently. */
TEST(the_last_node_goes_on_alone_when_it_is_forced_to)
{
    struct cluster cluster;
    char said[2048];
    struct kth_stats before;
    struct kth_stats after;
    unsigned leader = cluster_up(&cluster, 3, CONF);
    struct kth_client *client = cluster_client_of(&cluster, leader, LONG_MS);
    struct kth_new_job job;
    kth_new_job_init(&job);
    job.worker = "mail";
    assert_int_equal(kth_enqueue(client, &job), KTH_OK);
    assert_int_equal(kth_stats(client, &before), KTH_OK);
    for (unsigned node = 0; node < 3; node++) {
        cluster_kill(&cluster, node);
    }
    /* Without the cluster's id it only says what it would cost, and the id. */
    int code = cluster_offline(&cluster, leader, "--force-new-cluster", "?", said, sizeof(said));
    assert_int_equal(code, 64);
    const char *name = strstr(said, "of cluster ");
    assert_non_null(name);
    char cluster_name[17] = "";
    memcpy(cluster_name, name + strlen("of cluster "), 16);
    code =
        cluster_offline(&cluster, leader, "--force-new-cluster", cluster_name, said, sizeof(said));
    assert_int_equal(code, 0);
    cluster_start(&cluster, leader);
    assert_int_equal(cluster_wait_leader(&cluster, LONG_MS), leader);
    assert_int_equal(kth_stats(client, &after), KTH_OK);
    assert_int_equal(after.enqueued, before.enqueued);
    kth_client_close(client, 0);
    cluster_free(&cluster);
}
