/* test_early_sweep.c - Tests a follower whose disk cannot hold its obsolete payloads together with
 * the leader's snapshot. */
#include <string.h>

#include "node/replica/replica_internal.h"
#include "node/replica/startup/verify.h"
#include "tests/unit/node/replica/one_cluster.h"

#define JOB_BYTES  4096u
#define OLD_JOBS   100u
#define ALL_JOBS   160u
#define KEPT_JOB   40u /* The only old job that is not removed. */
#define SWEPT_FILE "payloads-0000000000000000"

static struct cluster_options options;
static struct error err;
static uint64_t follower;

static struct replica_status *status_of(uint64_t id)
{
    static struct replica_status status;
    replica_status(cluster_replica(cluster, id), &status);
    return &status;
}

static void enqueue(uint32_t first, uint32_t last)
{
    for (uint32_t job = first; job <= last; job++) {
        assert_int_equal(done_enqueue_large(job, JOB_BYTES).item, KTH_OK);
    }
}

static void take_snapshot(uint64_t id)
{
    uint64_t index = ask_applied(cluster, leader);
    replica_want_snapshot(cluster_replica(cluster, id), index);
    cluster_touch(cluster, id);
    assert_within(5000, replica_snapshot_covers(cluster_replica(cluster, id), index));
    cluster_run(cluster, 500);
}

/* Leaves the follower stopped with the old jobs, which the other nodes have replaced. */
static int setup(void **state)
{
    (void)state;
    cluster_options_init(&options, 3, 58);
    options.replica.payloads.bytes_max = 1u << 30;
    options.replica.payloads.file_bytes = 16 * JOB_BYTES;
    options.replica.payloads.tail_bytes = 4 * JOB_BYTES;
    options.replica.payloads.gap_bytes_min = JOB_BYTES;
    cluster_begin(&options);
    follower = other_than(leader);
    assert_within(3000, status_of(leader)->payloads.bytes_max != 0);
    enqueue(1, OLD_JOBS);
    take_snapshot(follower);
    cluster_crash(cluster, follower, DISK_MEM_KEEP_ALL);
    for (uint32_t job = 1; job <= OLD_JOBS; job++) {
        if (job != KEPT_JOB) done_remove(job);
    }
    enqueue(OLD_JOBS + 1, ALL_JOBS);
    take_snapshot(leader);
    return 0;
}

EACH_TEST_WITH(setup, cluster_end)

static enum kth_status verify(void)
{
    struct verified verified;
    struct disk *disk = disk_mem_disk(cluster_disk(cluster, follower));
    return verify_directory(&options.replica, disk, &verified, &err);
}

static bool has_swept(void)
{
    return !disk_mem_exists(cluster_disk(cluster, follower), SWEPT_FILE);
}

static void assert_catches_up(void)
{
    assert_true(ask_all_equal(cluster, 10000));
    cluster_run(cluster, 10000);
    assert_int_equal(status_of(follower)->payload_counts.damaged, 0);
    cluster_crash(cluster, follower, DISK_MEM_KEEP_NONE);
    assert_int_equal(verify(), KTH_OK);
}

static bool drop_chunks_after_sweep(void *context, uint64_t from, uint64_t to, const uint8_t *frame,
                                    size_t size)
{
    (void)context;
    (void)from;
    (void)to;
    (void)size;
    return get_u16(frame + 8) != PEER_FRAME_SNAPSHOT_CHUNK || !has_swept();
}

/* Lets the follower sweep on a full disk, and cuts its power before it receives the snapshot. */
static void crash_after_sweep(void)
{
    cluster_filter(cluster, drop_chunks_after_sweep, NULL);
    cluster_start(cluster, follower);
    leave_free(follower, 0);
    assert_within(10000, has_swept());
    cluster_run(cluster, 500);
    cluster_crash(cluster, follower, DISK_MEM_KEEP_NONE);
}

TEST(a_follower_frees_its_old_payloads_if_the_new_ones_do_not_fit)
{
    cluster_start(cluster, follower);
    leave_free(follower, 30 * JOB_BYTES);
    assert_catches_up();
}

TEST(a_follower_frees_its_old_payloads_if_not_even_the_snapshot_file_fits)
{
    cluster_start(cluster, follower);
    leave_free(follower, 0);
    assert_catches_up();
}

TEST(a_follower_with_enough_space_does_not_sweep_early)
{
    cluster_start(cluster, follower);
    assert_true(ask_all_equal(cluster, 10000));
    assert_null(cluster_note(cluster, follower, "event=payload_early_sweep"));
}

TEST(a_restarted_follower_does_not_mistake_the_freed_payloads_for_damage)
{
    struct buffer query;
    struct ask ask;
    crash_after_sweep();
    assert_int_equal(verify(), KTH_ERR_CORRUPT);
    assert_non_null(strstr(err.text, "while catching up. Start it, so that it can finish"));
    cluster_start(cluster, follower);
    cluster_run(cluster, 2 * RECHECK_CONNECT_MS);
    buffer_init(&query, 100);
    command_encode_query_job(&query, &(struct query_job){.id = ask_id(1)});
    ask_stale_later(&ask, cluster, follower, &query);
    assert_true(ask_wait(&ask, 5000));
    assert_int_equal(ask.status, KTH_ERR_UNAVAILABLE);
    cluster_filter(cluster, NULL, NULL);
    assert_catches_up();
}

TEST(a_node_whose_log_passes_an_early_sweep_replaces_its_snapshot)
{
    uint64_t keeper = other_than(follower);
    take_snapshot(keeper);
    struct replica *r = cluster_replica(cluster, keeper);
    uint64_t index = ask_applied(cluster, leader) + 1;
    early_sweep_begin(r, index);
    assert_true(replica_snapshot_is_evicted(r, r->snapshot.index));
    done_remove(ALL_JOBS);
    assert_within(1000, r->snapshot.index >= index);
    assert_false(replica_snapshot_is_evicted(r, r->snapshot.index));
}

TEST(the_format_of_the_sweep_file_has_not_changed)
{
    const struct early_sweep sweep = {.cluster_id = 0xabcdef, .index = 7};
    struct disk_mem *disk = cluster_disk(cluster, follower);
    assert_int_equal(early_sweep_save(disk_mem_disk(disk), sweep, &err), KTH_OK);
    struct slice bytes = disk_mem_bytes(disk, "payloads-swept");
    assert_int_equal(bytes.size, 512);
    assert_memory_equal(bytes.data, "KTHSWEP1\x01\0\0\0\0\0\0\0", 16);
    assert_int_equal(get_u64(bytes.data + 16), sweep.cluster_id);
    assert_int_equal(get_u64(bytes.data + 24), sweep.index);
}

TEST(a_forced_recovery_reports_the_freed_payloads_and_keeps_the_others)
{
    struct ask ask;
    uint64_t old_id = status_of(leader)->cluster_id;
    crash_after_sweep();
    cluster_crash(cluster, other_than(follower), DISK_MEM_KEEP_NONE);
    cluster_crash(cluster, leader, DISK_MEM_KEEP_NONE);
    cluster_force(cluster, follower, cluster_id_after(old_id, 5));
    cluster_start(cluster, follower);
    assert_within(10000, cluster_note(cluster, follower, "event=payload_unrepaired") != NULL);
    ask_job(&ask, cluster, ask_leader(cluster), KEPT_JOB);
    assert_true(ask_wait(&ask, 5000));
    assert_true(ask.args_hash == ask_large_args_hash(KEPT_JOB, JOB_BYTES));
}
