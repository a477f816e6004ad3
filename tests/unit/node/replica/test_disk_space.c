/* test_disk_space.c - Tests that eviction follows the free space of the voters' disks. */
#include "node/replica/replica_internal.h"
#include "tests/unit/node/replica/one_cluster.h"

#define JOB_BYTES  8192u
#define DISK_BYTES (4u << 20)
#define JOBS       (2 * DISK_BYTES / JOB_BYTES)

static void start(uint64_t payload_max)
{
    struct cluster_options options;
    cluster_options_init(&options, 3, 74);
    options.replica.payloads.bytes_max = payload_max;
    options.replica.payloads.file_bytes = 8 * JOB_BYTES;
    options.replica.payloads.tail_bytes = 4 * JOB_BYTES;
    cluster_begin(&options);
    cluster_run(cluster, 2000);
    (void)done_session(1);
}

EACH_TEST_WITH(NULL, cluster_end)

/* Runs @count jobs, 50 per second, and fails the test if the cluster rejects one. */
static void run_jobs(uint32_t count)
{
    for (uint32_t job = 1; job <= count; job++) {
        assert_int_equal(done_enqueue_large(job, JOB_BYTES).item, KTH_OK);
        struct ask claim = done_claim(1, job, "large");
        assert_int_equal(done_complete(&claim).item, KTH_OK);
        cluster_run(cluster, 20);
    }
}

static const struct fsm *leader_state(void)
{
    return cluster_replica(cluster, ask_leader(cluster))->fsm;
}

TEST(completed_jobs_do_not_fill_disks_that_are_smaller_than_the_limit)
{
    start(1u << 30);
    for (uint64_t id = 1; id <= 3; id++) {
        leave_free(id, DISK_BYTES);
    }
    run_jobs(JOBS);
    assert_in_range(fsm_payloads(leader_state()).bytes, DISK_BYTES / 4, DISK_BYTES);
    for (uint64_t id = 1; id <= 3; id++) {
        leave_free(id, 1u << 30);
    }
    assert_within(3000, fsm_disk_space(leader_state())->payload_bytes == 0);
}

TEST(completed_jobs_do_not_fill_the_small_disk_of_one_follower)
{
    start(1u << 30);
    leave_free(other_than(leader), DISK_BYTES);
    run_jobs(JOBS);
    assert_true(ask_all_equal(cluster, 5000));
    assert_false(capacity_self_is_short(cluster_replica(cluster, other_than(leader))));
}

TEST(no_job_is_evicted_for_one_follower_that_the_backlog_fills_anyway)
{
    start(1u << 30);
    run_jobs(10);
    for (uint32_t job = 11; job <= 50; job++) {
        assert_int_equal(done_enqueue_large(job, JOB_BYTES).item, KTH_OK);
    }
    leave_free(other_than(leader), 0);
    cluster_run(cluster, 5000);
    assert_int_equal(fsm_payloads(leader_state()).evictable_bytes, 10 * JOB_BYTES);
    cluster_crash(cluster, other_than(other_than(leader)), DISK_MEM_KEEP_ALL);
    assert_within(5000, fsm_payloads(leader_state()).evictable_bytes == 0);
}

TEST(completed_jobs_are_evicted_if_their_snapshots_fill_the_disks)
{
    start(0);
    run_jobs(KTH_STATE_MAX_MIN / JOB_BYTES);
    assert_true(fsm_state_bytes(leader_state()) > KTH_STATE_MAX_MIN);
    for (uint64_t id = 1; id <= 3; id++) {
        leave_free(id, cluster_replica(cluster, id)->snapshot.file_bytes);
    }
    assert_within(5000, fsm_state_bytes(leader_state()) <= KTH_STATE_MAX_MIN / 4 * 3);
}
