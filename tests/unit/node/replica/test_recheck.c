/* test_recheck.c - Tests that the damage that a snapshot transfer finds is repaired before the sender
 * and the receiver count as ready. */
#include "node/replica/replica_internal.h"
#include "node/replica/startup/verify.h"
#include "node/storage/marker_file.h"
#include "tests/unit/node/replica/one_cluster.h"

#define JOB_BYTES 8192u
#define JOBS      300u /* A recheck of all jobs takes three slices. */
#define FILE_NAME "payloads-0000000000000000"

static struct cluster_options options;
static uint64_t receiver;
static uint64_t keeper; /* The node with the intact copies. */

static struct replica_status *status_of(uint64_t id)
{
    static struct replica_status status;
    replica_status(cluster_replica(cluster, id), &status);
    return &status;
}

/* Damages the payloads of the first job and the last job. */
static void damage(uint64_t id)
{
    disk_mem_flip(cluster_disk(cluster, id), FILE_NAME, 7, 0);
    disk_mem_flip(cluster_disk(cluster, id), FILE_NAME, JOBS * JOB_BYTES - 7, 0);
}

/* Leaves the receiver stopped, and the leader with damage that it does not know of. */
static int setup(void **state)
{
    (void)state;
    cluster_options_init(&options, 3, 58);
    options.replica.payloads.bytes_max = 1u << 30;
    options.replica.payloads.file_bytes = JOBS * JOB_BYTES;
    options.replica.payloads.tail_bytes = 4 * JOB_BYTES;
    cluster_begin(&options);
    receiver = other_than(leader);
    keeper = other_than(receiver);
    assert_within(3000, status_of(leader)->payloads.bytes_max != 0);
    cluster_crash(cluster, receiver, DISK_MEM_KEEP_ALL);
    for (uint32_t job = 1; job <= JOBS + 8; job++) { /* The last jobs fill the tail. */
        assert_int_equal(done_enqueue_large(job, JOB_BYTES).item, KTH_OK);
    }
    replica_want_snapshot(cluster_replica(cluster, leader), ask_applied(cluster, leader));
    cluster_run(cluster, 2000);
    damage(leader);
    return 0;
}

EACH_TEST_WITH(setup, cluster_end)

static void transfer(void)
{
    cluster_start(cluster, receiver);
    assert_within(20000, status_of(receiver)->snapshot_index != 0);
}

static void wait_until_ready(uint64_t id)
{
    assert_within(20000,
                  replica_is_current(cluster_replica(cluster, id)) && !status_of(id)->repairing);
}

static bool has_marker(void)
{
    return disk_mem_exists(cluster_disk(cluster, receiver), MARKER_REPAIR);
}

static void assert_intact_after_a_power_failure(uint64_t id)
{
    struct verified verified;
    struct error err;
    cluster_crash(cluster, id, DISK_MEM_KEEP_NONE);
    struct disk *disk = disk_mem_disk(cluster_disk(cluster, id));
    assert_int_equal(verify_directory(&options.replica, disk, &verified, &err), KTH_OK);
}

static bool drop_copies(void *context, uint64_t from, uint64_t to, const uint8_t *frame,
                        size_t size)
{
    (void)context;
    (void)to;
    (void)size;
    return from != keeper || get_u16(frame + 8) != PEER_FRAME_PAYLOAD;
}

TEST(the_sender_and_the_receiver_are_intact_once_they_are_ready)
{
    transfer();
    wait_until_ready(leader);
    assert_int_equal(status_of(leader)->payload_counts.repaired, 2);
    wait_until_ready(receiver);
    assert_non_null(cluster_note(cluster, leader, "event=payload_damaged"));
    assert_non_null(cluster_note(cluster, receiver, "event=payload_damaged"));
    assert_intact_after_a_power_failure(receiver);
    assert_intact_after_a_power_failure(leader);
}

TEST(a_restart_of_the_receiver_does_not_end_the_recheck)
{
    transfer();
    cluster_crash(cluster, receiver, DISK_MEM_KEEP_NONE);
    cluster_start(cluster, receiver);
    assert_true(status_of(receiver)->repairing);
    wait_until_ready(receiver);
    assert_int_equal(status_of(receiver)->payload_counts.repaired, 2);
    assert_within(1000, !has_marker());
    assert_intact_after_a_power_failure(receiver);
    cluster_start(cluster, receiver);
    assert_false(status_of(receiver)->repairing);
}

TEST(payloads_that_are_lost_everywhere_keep_no_node_unready)
{
    damage(keeper);
    transfer();
    wait_until_ready(leader);
    wait_until_ready(receiver);
    assert_non_null(cluster_note(cluster, receiver, "event=payload_unrepaired"));
    assert_within(1000, !has_marker());
    for (uint32_t i = 0; i < 100; i++) {
        cluster_run(cluster, 100);
        assert_false(status_of(leader)->repairing || status_of(receiver)->repairing);
    }
}

TEST(the_recheck_is_repeated_when_a_stopped_member_returns)
{
    cluster_crash(cluster, keeper, DISK_MEM_KEEP_ALL);
    transfer();
    wait_until_ready(leader);
    wait_until_ready(receiver);
    cluster_run(cluster, 5000); /* The scrubs end without a copy. */
    assert_int_equal(status_of(receiver)->payload_counts.repaired, 0);
    assert_true(has_marker());
    cluster_start(cluster, keeper);
    wait_until_ready(keeper);
    assert_within(5000, repair_reaches_all(cluster_replica(cluster, receiver)));
    wait_until_ready(leader);
    wait_until_ready(receiver);
    assert_intact_after_a_power_failure(receiver);
    assert_intact_after_a_power_failure(leader);
}

TEST(a_silent_member_keeps_no_node_unready_and_is_asked_again_after_its_restart)
{
    cluster_filter(cluster, drop_copies, NULL);
    transfer();
    cluster_run(cluster, 30000);
    assert_false(status_of(leader)->repairing || status_of(receiver)->repairing);
    assert_int_equal(status_of(receiver)->payload_counts.repaired, 0);
    cluster_crash(cluster, keeper, DISK_MEM_KEEP_ALL);
    cluster_filter(cluster, NULL, NULL);
    cluster_run(cluster, 1000);
    cluster_start(cluster, keeper);
    assert_within(10000, status_of(receiver)->payload_counts.repaired == 2);
    assert_within(10000, status_of(leader)->payload_counts.repaired == 2);
}

TEST(a_failed_repair_of_the_scrub_is_repeated_when_a_stopped_member_returns)
{
    transfer();
    wait_until_ready(leader);
    wait_until_ready(receiver);
    cluster_crash(cluster, keeper, DISK_MEM_KEEP_ALL);
    cluster_run(cluster, 2000);
    damage(leader);
    damage(receiver);
    maintenance_scrub_soon(cluster_replica(cluster, leader));
    assert_within(10000, status_of(leader)->payload_counts.lost == 2);
    assert_false(status_of(leader)->repairing);
    cluster_start(cluster, keeper);
    wait_until_ready(keeper);
    assert_within(5000, repair_reaches_all(cluster_replica(cluster, leader)));
    wait_until_ready(leader);
    assert_intact_after_a_power_failure(leader);
}

static void ignore_result(void *context, enum kth_status status)
{
    (void)context;
    (void)status;
}

TEST(a_repair_that_found_the_disk_full_is_repeated_and_counts_no_payload_as_lost)
{
    struct disk_mem *disk = cluster_disk(cluster, leader);
    disk_mem_cut(disk, FILE_NAME, (JOBS - 10) * JOB_BYTES);
    disk_mem_limit(disk, disk_mem_used_bytes(disk));
    maintenance_scrub_soon(cluster_replica(cluster, leader));
    assert_within(5000, cluster_note(cluster, leader, "event=payload_repair_failed") != NULL);
    cluster_run(cluster, 1000);
    assert_false(status_of(leader)->repairing); /* Full disks never make every node unready. */
    replica_transfer_leadership(cluster_replica(cluster, leader), ignore_result, NULL);
    cluster_touch(cluster, leader);
    assert_within(5000, cluster_leader(cluster) == keeper);
    for (uint32_t i = 0; i < 30; i++) {
        cluster_run(cluster, RECHECK_RETRY_MS / 10);
        assert_true(status_of(leader)->repairing);
    }
    assert_in_range(status_of(leader)->payload_counts.damaged, 20, 50); /* The attempts pause. */
    disk_mem_limit(disk, UINT64_MAX);
    wait_until_ready(leader);
    assert_int_equal(status_of(leader)->payload_counts.lost, 0);
    assert_null(cluster_note(cluster, leader, "event=payload_unrepaired"));
    assert_intact_after_a_power_failure(leader);
}

TEST(the_scrub_after_a_start_waits_for_the_other_members)
{
    transfer();
    wait_until_ready(leader);
    wait_until_ready(receiver);
    assert_within(1000, !has_marker());
    cluster_crash(cluster, receiver, DISK_MEM_KEEP_ALL);
    damage(receiver);
    cluster_isolate(cluster, receiver);
    cluster_start(cluster, receiver);
    cluster_run(cluster, 3000);
    cluster_heal(cluster);
    assert_within(10000, status_of(receiver)->payload_counts.repaired == 2);
    assert_int_equal(status_of(receiver)->payload_counts.lost, 0);
}

TEST(a_failed_repair_before_the_first_snapshot_keeps_no_node_unready)
{
    struct ask ask;
    (void)cluster_end(NULL);
    options.replica.snapshot_bytes_min = 1u << 30;
    cluster_begin(&options);
    keeper = other_than(leader);
    assert_within(3000, status_of(leader)->payloads.bytes_max != 0);
    for (uint32_t job = 1; job <= 20; job++) {
        assert_int_equal(done_enqueue_large(job, JOB_BYTES).item, KTH_OK);
    }
    cluster_run(cluster, 1000);
    cluster_crash(cluster, keeper, DISK_MEM_KEEP_ALL);
    disk_mem_flip(cluster_disk(cluster, leader), FILE_NAME, 7, 0);
    disk_mem_flip(cluster_disk(cluster, other_than(keeper)), FILE_NAME, 7, 0);
    ask_job(&ask, cluster, leader, 1);
    assert_true(ask_wait(&ask, 10000));
    assert_int_equal(status_of(leader)->payload_counts.lost, 1);
    assert_int_equal(status_of(leader)->snapshot_index, 0);
    cluster_start(cluster, keeper);
    cluster_run(cluster, 10000);
    assert_false(status_of(leader)->repairing);
}
