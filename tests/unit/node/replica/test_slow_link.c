/* test_slow_link.c - Tests entries that need several election timeouts to cross a link. All times
 * are virtual. */
#include "node/replica/replica_internal.h"
#include "tests/unit/node/replica/one_cluster.h"

#define TIMEOUT_MS   1000u
#define BYTES_PER_MS 10u
#define SEEDS        10u

static struct ask large;

static void begin_with(uint32_t nodes, uint64_t seed, uint32_t segment_bytes)
{
    struct cluster_options options;
    cluster_options_init(&options, nodes, seed);
    options.replica.election_timeout_ms = TIMEOUT_MS;
    options.replica.heartbeat_ms = 100;
    options.replica.segment_bytes = segment_bytes;
    options.replica.snapshot_bytes_min = 16ull * segment_bytes;
    options.replica.unapplied_entries_max = 8;
    options.gone = CLUSTER_GONE_NEVER;
    cluster_begin(&options);
    cluster_trouble(cluster,
                    &(struct cluster_trouble){.in_order = true, .bytes_per_ms = BYTES_PER_MS});
    cluster_run(cluster, 3000);
    leader = ask_leader(cluster);
}

static void begin_idle(uint32_t nodes, uint64_t seed)
{
    begin_with(nodes, seed, 1024u * 1024);
}

/* Enqueues a job that needs @timeouts to cross a slow link. */
static void enqueue_large(uint32_t timeouts)
{
    ask_enqueue_large(&large, cluster, leader, 1, (size_t)timeouts * TIMEOUT_MS * BYTES_PER_MS, 0);
    assert_int_equal(large.refused, KTH_OK);
}

static void begin(uint32_t nodes, uint64_t seed, uint32_t timeouts)
{
    begin_idle(nodes, seed);
    enqueue_large(timeouts);
}

static bool reports_no_commits(uint64_t id)
{
    static struct replica_status status;
    replica_status(cluster_replica(cluster, id), &status);
    return status.commit_stalled;
}

static uint64_t leader_known_to(uint64_t id)
{
    return replica_leader_id(cluster_replica(cluster, id));
}

/* Runs for @ms, and checks that every running node knows the leader all the time. */
static void assert_leader_stays(uint32_t nodes, uint32_t ms)
{
    for (uint32_t passed = 0; passed < ms; passed += 20) {
        cluster_run(cluster, 20);
        for (uint64_t id = 1; id <= nodes; id++) {
            if (cluster_is_up(cluster, id)) assert_int_equal(leader_known_to(id), leader);
        }
    }
}

TEST(a_slow_entry_causes_no_election_and_commits_only_after_it_has_arrived)
{
    for (uint32_t seed = 1; seed <= SEEDS; seed++) {
        uint32_t nodes = seed % 2 == 0 ? 3 : 5;
        begin(nodes, seed, 4);
        if (seed > SEEDS / 2) cluster_crash(cluster, other_than(leader), (enum disk_mem_tear)0);
        assert_leader_stays(nodes, 3900);
        assert_int_equal(large.answers, 0);
        assert_leader_stays(nodes, 1000);
        assert_int_equal(large.answers, 1);
        assert_int_equal(large.item, KTH_OK);
        ask_end(cluster);
    }
}

TEST(followers_give_up_a_leader_whose_entry_exceeds_the_limit)
{
    begin(3, 1, SLOW_LINK_TIMEOUTS + 4);
    assert_leader_stays(3, (SLOW_LINK_TIMEOUTS - 1) * TIMEOUT_MS);
    assert_within(2 * TIMEOUT_MS + 100, leader_known_to(other_than(leader)) != leader);
    ask_end(cluster);
}

/* The bytes that a crashed leader had written keep arriving, but its peer port is closed. */
TEST(a_follower_that_cannot_respond_does_not_wait_for_the_entry)
{
    begin(3, 1, 6);
    uint64_t follower = other_than(leader);
    assert_leader_stays(3, 2 * TIMEOUT_MS);
    cluster_cut(cluster, follower, leader, true);
    assert_within(TIMEOUT_MS + 100, leader_known_to(follower) != leader);
    ask_end(cluster);
}

TEST(bytes_from_another_node_do_not_keep_a_silent_leader_in_office)
{
    begin(3, 1, 0);
    uint64_t follower = other_than(leader);
    uint64_t third = 6 - leader - follower;
    cluster_run(cluster, 500);
    cluster_cut(cluster, leader, follower, true);
    for (uint32_t ms = 0; ms < TIMEOUT_MS + 100; ms += 20) {
        cluster_run(cluster, 20);
        replica_receive_part(cluster_replica(cluster, follower), third, NET_CHANNEL_RAFT);
    }
    assert_int_equal(leader_known_to(follower), 0);
    ask_end(cluster);
}

TEST(a_raised_timeout_does_not_delay_the_replacement_of_a_slow_leader)
{
    begin_idle(3, 1);
    uint64_t follower = other_than(leader);
    struct replica *witness = cluster_replica(cluster, 6 - leader - follower);
    witness->options.election_timeout_ms = 4 * TIMEOUT_MS;
    raft_set_election_timeout(&witness->raft, 4 * TIMEOUT_MS);
    enqueue_large(2 * SLOW_LINK_TIMEOUTS);
    assert_within((SLOW_LINK_TIMEOUTS + 3) * TIMEOUT_MS, leader_known_to(follower) == follower);
    ask_end(cluster);
}

TEST(no_node_claims_to_be_healthy_while_an_entry_blocks_all_writes)
{
    begin(3, 1, 6);
    const struct replica *follower = cluster_replica(cluster, other_than(leader));
    cluster_run(cluster, 2 * TIMEOUT_MS);
    assert_true(!reports_no_commits(leader) && replica_is_current(follower));
    cluster_run(cluster, 2 * TIMEOUT_MS);
    assert_true(reports_no_commits(leader) && !replica_is_current(follower));
    assert_within(4 * TIMEOUT_MS, !reports_no_commits(leader) && replica_is_current(follower));
    ask_end(cluster);
}

/* The follower stores the small job, but learns of its commit only after the large job. */
TEST(a_follower_behind_the_only_slow_link_does_not_blame_the_majority)
{
    for (uint32_t seed = 1; seed <= SEEDS; seed++) {
        struct ask small;
        begin_idle(3, seed);
        uint64_t slow = other_than(leader);
        cluster_trouble(cluster, &(struct cluster_trouble){.in_order = true,
                                                           .bytes_per_ms = BYTES_PER_MS,
                                                           .slow_to = slow});
        ask_enqueue(&small, cluster, leader, 2, "q");
        cluster_run(cluster, seed);
        enqueue_large(8);
        assert_leader_stays(3, 5 * TIMEOUT_MS);
        assert_int_equal(large.answers, 1);
        assert_false(reports_no_commits(slow));
        assert_false(replica_is_current(cluster_replica(cluster, slow)));
        ask_end(cluster);
    }
}

TEST(a_slow_entry_does_not_hide_a_stalled_majority)
{
    struct ask small;
    begin_idle(5, 1);
    uint64_t healthy = (leader + 3) % 5 + 1;
    for (uint64_t i = 0; i < 3; i++) {
        cluster_hang_disk(cluster, (leader + i) % 5 + 1, DISK_LANE_WRITER, 15 * TIMEOUT_MS);
    }
    ask_enqueue(&small, cluster, leader, 2, "q");
    assert_within(4 * TIMEOUT_MS, reports_no_commits(healthy));
    enqueue_large(4);
    cluster_run(cluster, 2 * TIMEOUT_MS);
    assert_true(reports_no_commits(healthy));
    assert_within(15 * TIMEOUT_MS, large.answers == 1 && !reports_no_commits(healthy));
    ask_end(cluster);
}

/* All entries of the burst leave before the first commit, so they carry the same commit index. */
TEST(a_follower_behind_a_burst_of_entries_does_not_blame_the_majority)
{
    static struct ask burst[8];
    begin_idle(3, 1);
    uint64_t slow = other_than(leader);
    cluster_trouble(cluster, &(struct cluster_trouble){
                                 .in_order = true, .bytes_per_ms = BYTES_PER_MS, .slow_to = slow});
    cluster_hang_disk(cluster, 6 - leader - slow, DISK_LANE_WRITER, 800);
    for (uint32_t i = 0; i < 8; i++) {
        ask_enqueue_large(&burst[i], cluster, leader, i + 1, 800 * BYTES_PER_MS, 0);
        cluster_run(cluster, 90);
    }
    for (uint32_t ms = 0; ms < 8 * TIMEOUT_MS; ms += 20) {
        cluster_run(cluster, 20);
        assert_false(reports_no_commits(slow));
    }
    assert_int_equal(burst[7].answers, 1);
    ask_end(cluster);
}

struct traffic {
    uint64_t to;
    size_t bytes;
};

static bool count_bytes(void *context, uint64_t from, uint64_t to, const uint8_t *frame,
                        size_t size)
{
    struct traffic *traffic = context;
    (void)from;
    (void)frame;
    if (to == traffic->to) traffic->bytes += size;
    return true;
}

TEST(a_backlog_that_exceeds_the_send_queue_crosses_the_link_once)
{
    const size_t job_bytes = 200000;
    const uint32_t backlog = (uint32_t)(2 * SEND_QUEUE_BYTES / job_bytes);
    const uint32_t jobs = backlog + 40;
    begin_with(3, 1, 8u * 1024 * 1024);
    struct traffic traffic = {.to = other_than(leader)};
    cluster_trouble(cluster, &(struct cluster_trouble){
                                 .in_order = true, .bytes_per_ms = 2000, .slow_to = traffic.to});
    cluster_filter(cluster, count_bytes, &traffic);
    for (uint32_t job = 1; job <= jobs; job++) {
        assert_int_equal(done_enqueue_large(job, job_bytes).item, KTH_OK);
        if (job > backlog) cluster_run(cluster, 200);
    }
    const struct replica *follower = cluster_replica(cluster, traffic.to);
    assert_within(60000,
                  follower->applied_index == cluster_replica(cluster, leader)->applied_index);
    assert_in_range(traffic.bytes, jobs * job_bytes, jobs * job_bytes * 21 / 20);
    cluster_filter(cluster, NULL, NULL);
    ask_end(cluster);
}
