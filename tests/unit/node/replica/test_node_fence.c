/* test_node_fence.c - Tests which nodes are fenced off after a forced recovery, and how they
 * behave. */
#include <string.h>

#include "node/replica/replica_internal.h"
#include "node/storage/identity.h"
#include "raft_fsm/state/state.h"
#include "tests/unit/node/replica/one_cluster.h"

#define FORCED 4u /* a standby of three voters */

static uint64_t old_id;
static uint64_t new_id;

static int begin(void **state)
{
    (void)state;
    struct cluster_options options;
    cluster_options_init(&options, 5, 42);
    options.founder_count = 3;
    cluster_begin(&options);
    cluster_start_all(cluster);
    ask_enqueue_many(cluster, 1, 3);
    assert_int_equal(done_change(CLUSTER_ADD, FORCED).result, KTH_OK);
    assert_int_equal(done_change(CLUSTER_STANDBY, FORCED).result, KTH_OK);
    ask_enqueue_many(cluster, 4, 6);
    cluster_run(cluster, 1000);
    old_id = cluster_replica(cluster, 1)->bootstrap.cluster_id;
    new_id = cluster_id_after(old_id, 4711);
    return 0;
}

EACH_TEST_WITH(begin, cluster_end)

static void force(void)
{
    cluster_crash(cluster, FORCED, DISK_MEM_KEEP_ALL);
    cluster_force(cluster, FORCED, new_id);
    cluster_start(cluster, FORCED);
}

static bool are_left_behind(void)
{
    for (uint64_t id = 1; id <= 3; id++) {
        if (!replica_is_fenced(cluster_replica(cluster, id))) return false;
    }
    return true;
}

static enum kth_status stale_status(uint64_t node, uint32_t job)
{
    struct buffer query;
    struct buffer answer;
    struct result_header header;
    const struct query_job wanted = {.id = ask_id(job)};
    buffer_init(&query, 100);
    buffer_init(&answer, 100000);
    command_encode_query_job(&query, &wanted);
    replica_query_stale(cluster_replica(cluster, node), buffer_slice(&query), NULL, &answer);
    assert_int_equal(result_decode(buffer_slice(&answer), &header), KTH_OK);
    buffer_release(&query);
    buffer_release(&answer);
    return header.status;
}

static void assert_out_of_service(uint64_t node, uint32_t last_job)
{
    struct replica_status status;
    struct ask ask;
    replica_status(cluster_replica(cluster, node), &status);
    assert_int_equal(status.fenced_by, new_id);
    assert_int_equal(status.cluster_id, old_id);
    assert_int_equal(status.leader_id, 0);
    assert_int_equal(status.role, REPLICA_FOLLOWER);
    ask_enqueue(&ask, cluster, node, 99, "mail");
    assert_int_equal(ask.refused, KTH_ERR_UNAVAILABLE);
    for (uint32_t job = 1; job <= last_job; job++) {
        assert_int_equal(stale_status(node, job), KTH_OK);
    }
}

TEST(a_lost_region_that_comes_back_neither_votes_nor_serves)
{
    for (uint64_t id = 1; id <= 3; id++) {
        cluster_crash(cluster, id, DISK_MEM_KEEP_ALL);
    }
    force();
    assert_int_equal(ask_leader(cluster), FORCED);
    ask_enqueue_many(cluster, 7, 9);
    for (uint64_t id = 1; id <= 3; id++) {
        cluster_start(cluster, id);
    }
    assert_within(5000, are_left_behind());
    cluster_run(cluster, 5000);
    for (uint64_t id = 1; id <= 3; id++) {
        assert_out_of_service(id, 6);
        assert_non_null(cluster_note(cluster, id, "event=left_behind"));
    }
    /* The same holds after a restart, even if no node repeats the news. */
    cluster_crash(cluster, FORCED, DISK_MEM_KEEP_ALL);
    for (uint64_t id = 1; id <= 3; id++) {
        cluster_crash(cluster, id, DISK_MEM_KEEP_NONE);
        cluster_start(cluster, id);
    }
    cluster_run(cluster, 10000);
    for (uint64_t id = 1; id <= 3; id++) {
        assert_out_of_service(id, 6);
    }
    /* One node rejoins with an empty data directory. */
    cluster_start(cluster, FORCED);
    cluster_crash(cluster, 1, DISK_MEM_KEEP_ALL);
    cluster_rejoin(cluster, 1);
    cluster_start(cluster, 1);
    assert_int_equal(done_change(CLUSTER_ADD, 1).result, KTH_OK);
    ask_all_there(cluster, 1, 9);
}

/* As after a partition between regions, the old leader has clients and commands in flight. */
TEST(a_leader_that_hears_of_it_acknowledges_nothing_any_more)
{
    struct ask way;
    struct ask before;
    struct peer_hello hello = {.from = FORCED,
                               .cluster_id = new_id,
                               .membership = PEER_MEMBER_FULL,
                               .configuration = 1000,
                               .committed = 1000,
                               .answers = true};
    struct error why;
    struct replica *replica = cluster_replica(cluster, leader);
    hello.to = leader;
    hello.instance = members_find_const(&replica->members, FORCED)->instance;
    ask_enqueue(&way, cluster, leader, 50, "mail");
    assert_int_equal(way.refused, KTH_OK);
    ask_job(&before, cluster, leader, 1);
    assert_int_equal(before.refused, KTH_OK);
    assert_false(replica_hello_check(replica, &hello, &why));
    assert_non_null(strstr(why.text, "fenced off"));
    cluster_touch(cluster, leader);
    assert_int_equal(way.answers, 1);
    assert_int_equal(way.status, KTH_ERR_UNKNOWN);
    assert_int_equal(before.answers, 1);
    assert_int_not_equal(before.status, KTH_OK);
    /* The others have not heard of it but from this node. */
    assert_within(5000, are_left_behind());
    cluster_run(cluster, 5000);
    for (uint64_t id = 1; id <= 3; id++) {
        assert_out_of_service(id, 6);
    }
    assert_int_equal(stale_status(leader, 50), KTH_OK); /* to be brought over */
}

static void keep_status(struct proposal *proposal, enum kth_status status, struct slice result)
{
    (void)result;
    *(enum kth_status *)proposal->context = status;
}

TEST(a_read_that_was_queued_before_the_fence_sees_no_uncommitted_entry)
{
    struct ask way;
    struct buffer bytes;
    struct command query;
    enum kth_status status = KTH_ERR_TIMEOUT;
    struct proposal read = {.done = keep_status, .context = &status};
    struct replica *replica = cluster_replica(cluster, leader);
    cluster_isolate(cluster, leader);
    ask_enqueue(&way, cluster, leader, 50, "mail");
    cluster_run(cluster, 20);
    assert_int_equal(stale_status(leader, 50), KTH_ERR_NOT_FOUND);
    buffer_init(&bytes, 100);
    command_encode_query_job(&bytes, &(struct query_job){.id = ask_id(50)});
    assert_int_equal(command_decode(buffer_slice(&bytes), &query, NULL), KTH_OK);
    assert_int_equal(replica_query_applied(replica, &query, &read), KTH_OK);
    buffer_release(&bytes);
    node_fence_diverged(replica, replica->applied_index);
    cluster_touch(cluster, leader);
    assert_int_equal(stale_status(leader, 50), KTH_OK);
    assert_int_equal(status, KTH_ERR_NOT_LEADER);
}

/* ---- Whom to believe ---- */

struct claim {
    const char *who;
    void (*change)(struct peer_hello *hello);
};

static void other_cluster(struct peer_hello *hello)
{
    hello->cluster_id = old_id ^ 1ull << 50;
}

static void older_cluster(struct peer_hello *hello)
{
    hello->cluster_id = old_id - 1;
}

static void caller(struct peer_hello *hello)
{
    hello->answers = false;
}

static void no_member(struct peer_hello *hello)
{
    hello->from = 5;
}

static void beginner(struct peer_hello *hello)
{
    hello->membership = PEER_MEMBER_FOUNDING;
}

static void old_hearsay(struct peer_hello *hello)
{
    hello->flags = PEER_HELLO_KNOWN; /* the instance of a founder is 0 */
    hello->configuration = cluster_replica(cluster, 1)->members_index - 1;
}

TEST(only_the_member_itself_is_believed_that_its_cluster_was_forced)
{
    static const struct claim claims[] = {
        {"strangers at the old address, a cluster that began with a backup, or one that took in "
         "the new "
         "node that ours was told to add",
         other_cluster},
        {"a cluster out of which ours was forced", older_cluster},
        {"a copy of the folder elsewhere, which calls us", caller},
        {"who is no member", no_member},
        {"a cluster that is still being founded", beginner},
        {"a peer that was away, and does not know today's members", old_hearsay},
    };
    struct replica *replica = cluster_replica(cluster, 1);
    const struct peer_hello sound = {
        .from = FORCED,
        .to = 1,
        .cluster_id = new_id,
        .instance = members_find_const(&replica->members, FORCED)->instance,
        .membership = PEER_MEMBER_FULL,
        .configuration = 1000,
        .committed = 1000,
        .answers = true,
    };
    struct error why;
    for (size_t i = 0; i < sizeof(claims) / sizeof(*claims); i++) {
        struct peer_hello hello = sound;
        claims[i].change(&hello);
        (void)replica_hello_check(replica, &hello, &why);
        if (replica_is_fenced(replica)) fail_msg("believed: %s", claims[i].who);
    }
    assert_false(replica_hello_check(replica, &sound, &why));
    assert_true(replica_is_fenced(replica));
    cluster_touch(cluster, 1);
}

TEST(a_copy_that_is_called_at_another_address_is_not_believed)
{
    struct ask ask;
    struct error why;
    struct replica *replica = cluster_replica(cluster, leader);
    struct peer_hello hello = {.from = FORCED,
                               .to = leader,
                               .cluster_id = new_id,
                               .instance = members_find_const(&replica->members, FORCED)->instance,
                               .membership = PEER_MEMBER_FULL,
                               .answers = true};
    ask_change(&ask, cluster, leader, CLUSTER_REPLACE, FORCED, cluster_address(5));
    assert_false(replica_hello_check(cluster_replica(cluster, leader), &hello, &why));
    assert_false(replica_is_fenced(replica));
    assert_true(ask_wait(&ask, 20000));
}

/* The standby was removed while one node was away, and then forced: that node alone believes what it says. */
TEST(who_was_away_does_not_stop_those_who_know_better)
{
    uint64_t away = other_than(ask_leader(cluster));
    cluster_crash(cluster, away, DISK_MEM_KEEP_ALL);
    assert_int_equal(done_change(CLUSTER_REMOVE, FORCED).result, KTH_OK);
    force();
    cluster_run(cluster, 1000);
    /* It hears the forced one before its peers. */
    for (uint64_t id = 1; id <= 3; id++) {
        cluster_cut(cluster, away, id, true);
        cluster_cut(cluster, id, away, true);
    }
    cluster_start(cluster, away);
    cluster_run(cluster, 3000);
    assert_true(replica_is_fenced(cluster_replica(cluster, away)));
    cluster_heal(cluster);
    cluster_run(cluster, 10000);
    for (uint64_t id = 1; id <= 3; id++) {
        if (id != away) assert_false(replica_is_fenced(cluster_replica(cluster, id)));
    }
}

TEST(a_fenced_node_does_not_report_to_a_member_that_was_rebuilt_in_its_absence)
{
    struct error why;
    force();
    assert_within(5000, are_left_behind());
    struct replica *replica = cluster_replica(cluster, 1);
    for (uint64_t rebuilds = 0; rebuilds <= 1; rebuilds++) {
        const struct peer_hello hello = {
            .from = 2,
            .cluster_id = old_id,
            .instance = cluster_replica(cluster, 2)->instance + rebuilds,
        };
        struct peer_hello response = {.to = 2, .cluster_id = old_id};
        assert_true(node_fence_on_hello(replica, &hello, &why));
        node_fence_fill_hello(replica, &response);
        assert_int_equal(response.cluster_id, rebuilds == 0 ? new_id : old_id);
    }
}

/* ---- The record of the split ---- */

static const struct fsm_split *recorded_split(void)
{
    return &cluster_replica(cluster, FORCED)->fsm->core.split;
}

/* Loses the voters, and starts the standby as `kathikond --force-new-cluster` has prepared it. */
static void recover_standby(void)
{
    struct identity identity;
    struct error err;
    struct disk *disk = disk_mem_disk(cluster_disk(cluster, FORCED));
    uint64_t last_index = ask_last_index(cluster, FORCED);
    for (uint64_t id = 1; id <= FORCED; id++) {
        cluster_crash(cluster, id, DISK_MEM_KEEP_ALL);
    }
    cluster_force(cluster, FORCED, new_id);
    assert_int_equal(identity_read(disk, &identity, &err), KTH_OK);
    identity.replaced_id = old_id;
    identity.replaced_index = last_index;
    assert_int_equal(identity_write(disk, &identity, &err), KTH_OK);
    cluster_start(cluster, FORCED);
}

static bool is_ready(struct cluster *of, void *context)
{
    (void)context;
    return cluster_replica(of, FORCED)->ready;
}

/* A leader applies its whole log before it becomes ready, so the split was not in that log. */
static void wait_for_uncommitted_split(void)
{
    cluster_slow_disk(cluster, FORCED, 50);
    assert_true(cluster_wait(cluster, 10000, is_ready, NULL));
    assert_int_equal(recorded_split()->cluster_id, 0);
}

TEST(a_split_that_a_crash_has_lost_is_proposed_again_but_only_once)
{
    recover_standby();
    wait_for_uncommitted_split();
    cluster_crash(cluster, FORCED, DISK_MEM_KEEP_NONE);
    cluster_start(cluster, FORCED);
    wait_for_uncommitted_split();
    for (uint32_t job = 7; job <= 8; job++) {
        assert_int_equal(ask_leader(cluster), FORCED);
        ask_enqueue_many(cluster, job, job);
        assert_int_equal(recorded_split()->cluster_id, old_id);
        assert_int_equal(recorded_split()->seq, 6);
        cluster_crash(cluster, FORCED, DISK_MEM_KEEP_NONE);
        cluster_start(cluster, FORCED);
    }
}

/* ---- Lost members ---- */

static uint32_t lost_count(uint64_t node)
{
    return fsm_lost_members(cluster_replica(cluster, node)->fsm)->count;
}

static void add_standby(uint64_t id)
{
    assert_int_equal(done_change_at(CLUSTER_ADD_STANDBY, id, cluster_address(id)).result, KTH_OK);
}

/* Recovers the standby, and adds node 5 to the new cluster. */
static void fail_over(void)
{
    recover_standby();
    cluster_crash(cluster, 5, DISK_MEM_KEEP_ALL);
    cluster_rejoin(cluster, 5);
    cluster_start(cluster, 5);
    add_standby(5);
    cluster_run(cluster, 2000);
}

/* Starts the voters with empty disks, and returns how many of them then belong to a cluster. */
static uint32_t reinstall(void)
{
    uint32_t joined = 0;
    for (uint64_t id = 1; id <= 3; id++) {
        cluster_wipe(cluster, id);
        cluster_node_options(cluster, id)->bootstrap_delay_ms = 3000;
        cluster_start(cluster, id);
    }
    cluster_run(cluster, 10000);
    for (uint64_t id = 1; id <= 3; id++) {
        joined += cluster_replica(cluster, id)->bootstrap.state != BOOTSTRAP_NEW;
    }
    return joined;
}

TEST(a_rejoined_standby_fences_while_the_recovered_node_is_down)
{
    add_standby(5);
    cluster_run(cluster, 1000);
    fail_over();
    cluster_crash(cluster, FORCED, DISK_MEM_KEEP_ALL);
    for (uint64_t id = 1; id <= 3; id++) {
        cluster_start(cluster, id);
    }
    assert_within(5000, are_left_behind());
}

TEST(a_reinstalled_region_waits_even_if_the_recovered_node_is_down)
{
    fail_over();
    cluster_crash(cluster, FORCED, DISK_MEM_KEEP_ALL);
    assert_int_equal(reinstall(), 0);
    assert_non_null(cluster_note(cluster, 1, "event=folder_empty"));
    cluster_start(cluster, FORCED);
    for (uint64_t id = 1; id <= 3; id++) {
        add_standby(id);
    }
    assert_within(5000, lost_count(5) == 0 && replica_is_current(cluster_replica(cluster, 3)));
}

TEST(a_node_that_stalls_at_its_start_still_listens_for_a_probe)
{
    fail_over();
    cluster_wipe(cluster, 1);
    cluster_settings(cluster, 1, 1);
    cluster_node_options(cluster, 1)->bootstrap_delay_ms = 3000;
    cluster_isolate(cluster, 1);
    cluster_start(cluster, 1);
    cluster_pause(cluster, 1, 5000);
    cluster_run(cluster, 5100);
    cluster_heal(cluster);
    assert_within(5000, cluster_replica(cluster, 1)->emptied);
}

TEST(the_machines_of_removed_members_can_form_another_cluster)
{
    fail_over();
    for (uint64_t id = 1; id <= 3; id++) {
        assert_int_equal(done_change(CLUSTER_REMOVE, id).result, KTH_OK);
        assert_int_equal(lost_count(FORCED), 3 - id);
    }
    cluster_run(cluster, 1000);
    assert_int_equal(reinstall(), 3);
}

TEST(a_member_is_forgotten_when_another_id_takes_its_address)
{
    recover_standby();
    cluster_crash(cluster, 5, DISK_MEM_KEEP_ALL);
    cluster_move(cluster, 5, cluster_address(2));
    cluster_start(cluster, 5);
    assert_int_equal(done_change_at(CLUSTER_ADD_STANDBY, 5, cluster_address(2)).result, KTH_OK);
    assert_within(5000, lost_count(FORCED) == 2);
    assert_false(lost_members_contain(cluster_replica(cluster, FORCED), 2));
}

TEST(neither_a_snapshot_nor_a_crash_loses_the_old_members)
{
    recover_standby();
    wait_for_uncommitted_split();
    struct replica *replica = cluster_replica(cluster, FORCED);
    replica->snapshot_task.wanted = true;
    cluster_touch(cluster, FORCED);
    assert_false(replica->snapshot_task.busy);
    cluster_crash(cluster, FORCED, DISK_MEM_KEEP_NONE);
    cluster_start(cluster, FORCED);
    assert_int_equal(done_change(CLUSTER_SNAPSHOT, 0).result, KTH_OK);
    cluster_crash(cluster, FORCED, DISK_MEM_KEEP_NONE);
    cluster_start(cluster, FORCED);
    assert_int_equal(lost_count(FORCED), 3);
    assert_int_equal(reinstall(), 0);
}

TEST(a_recovered_copy_that_probes_the_original_fences_nothing)
{
    cluster_crash(cluster, FORCED, DISK_MEM_KEEP_ALL);
    cluster_move(cluster, FORCED, "drill:1");
    cluster_start(cluster, FORCED);
    recover_standby();
    cluster_start_all(cluster);
    cluster_run(cluster, 10000);
    for (uint64_t id = 1; id <= 3; id++) {
        assert_int_equal(cluster_replica(cluster, FORCED)->lost_probes.at[id - 1].cluster_id,
                         old_id);
        assert_true(replica_is_current(cluster_replica(cluster, id)));
    }
}

TEST(only_the_setting_holds_a_region_that_was_removed_and_reinstalled)
{
    fail_over();
    for (uint64_t id = 1; id <= 3; id++) {
        assert_int_equal(done_change(CLUSTER_REMOVE, id).result, KTH_OK);
    }
    assert_int_equal(lost_count(FORCED), 0);
    cluster_node_options(cluster, 1)->never_bootstraps = true;
    assert_int_equal(reinstall(), 0);
    assert_non_null(cluster_note(cluster, 1, "event=bootstrap_disabled"));
}
