/* test_disk_full.c - Tests a full disk. New jobs are rejected with a clear error, nothing is
 * lost, and service resumes when space is freed. Case C59 covers the leader's disk. Each data
 * directory is a small file system in a private mount namespace. */

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/integration/harness/cluster.h"
#include "tests/integration/harness/disks.h"
#include "tests/integration/harness/shim.h"
#include "tests/support/prng.h"
#include "tests/support/test.h"

#define SIZES "segment_size = 8M\nsnapshot_min = 1M\nlog_keep = 1M\n"
#define CONF  "election_timeout = 300\n" SIZES
/* Without payloads, the cluster accepts jobs until the log's preallocated space is used up. */
#define LOG_CONF  CONF "payload_max = 0\n"
#define JOB_BYTES 20000u
#define JOBS_MAX  4000u
/* Once the filler is gone, a disk must hold the log, the payloads and the reserve for payloads. */
#define DISK_SIZE "160m"

static int namespace_enter(void **state)
{
    (void)state;
    PROCESS_CHECK(disks_enter());
    return 0;
}

static void node_disk(const struct cluster *cluster, unsigned node)
{
    char data[PROCESS_PATH_MAX];
    cluster_data(cluster, node, data);
    disk_mount(data, DISK_SIZE);
}

/* Takes all room that is left on the disk of @node, or gives it back. */
static void balloon(const struct cluster *cluster, unsigned node, bool blow)
{
    char data[PROCESS_PATH_MAX];
    cluster_data(cluster, node, data);
    if (blow) {
        disk_fill(data);
    } else {
        disk_drain(data);
    }
}

static void disks_end(struct cluster *cluster)
{
    char data[PROCESS_PATH_MAX];
    for (unsigned i = 0; i < cluster->count; i++) {
        cluster_kill(cluster, i);
        cluster_data(cluster, i, data);
        disk_unmount(data);
    }
    cluster_free(cluster);
}

static void job_fill(struct kth_new_job *job)
{
    static char args[JOB_BYTES];
    struct prng prng;
    prng_init(&prng, 1);
    prng_fill(&prng, args, sizeof(args)); /* which the library cannot make smaller */
    kth_new_job_init(job);
    job->worker = "filler";
    job->args = args;
    job->args_size = sizeof(args);
}

/* Enqueues until a job is refused for lack of room; returns how many were acknowledged. */
static unsigned enqueue_until_full(struct kth_client *client)
{
    for (unsigned i = 0; i < JOBS_MAX; i++) {
        struct kth_new_job job;
        job_fill(&job);
        enum kth_status status = kth_enqueue(client, &job);
        if (status == KTH_ERR_NOSPACE) {
            assert_int_not_equal(strlen(kth_client_error(client)), 0);
            return i;
        }
        if (status != KTH_OK) {
            process_fail("enqueue on a full disk: %s: %s", kth_status_text(status),
                         kth_client_error(client));
        }
    }
    process_fail("the disk never filled");
}

static void enqueue_within(struct kth_client *client, uint64_t ms)
{
    struct kth_new_job job;
    job_fill(&job);
    PROCESS_WAIT(ms, kth_enqueue(client, &job) == KTH_OK,
                 "no service %llu ms after there was room again: %s", (unsigned long long)ms,
                 kth_client_error(client));
}

/* Finishing work needs no room that was not reserved. */
static void complete_some(struct kth_client *client, unsigned count)
{
    struct kth_claim_options options;
    struct kth_claimed_list *list = NULL;
    kth_claim_options_init(&options);
    options.count_max = count;
    enum kth_status status = kth_claim(client, &options, &list);
    if (status != KTH_OK) process_fail("claim on a full disk: %s", kth_client_error(client));
    assert_int_equal(list->count, count);
    for (size_t i = 0; i < list->count; i++) {
        status = kth_complete(client, &list->jobs[i].id, list->jobs[i].token, NULL, 0);
        if (status != KTH_OK) {
            process_fail("complete on a full disk: %s", kth_client_error(client));
        }
    }
    kth_claimed_list_free(list);
}

static void expect_jobs(struct kth_client *client, uint64_t available, uint64_t completed)
{
    struct kth_stats stats = {0};
    assert_int_equal(kth_stats(client, &stats), KTH_OK);
    assert_int_equal(stats.counts[KTH_JOB_AVAILABLE], available);
    assert_int_equal(stats.counts[KTH_JOB_COMPLETED], completed);
}

/* Fills the disk of a single node with the settings @conf, after it has stored @before jobs. */
static void fill_and_recover(const char *conf, unsigned before)
{
    struct cluster cluster;
    cluster_init(&cluster, 1, conf);
    node_disk(&cluster, 0);
    cluster_start_all(&cluster);
    (void)cluster_wait_leader(&cluster, 20000);
    struct kth_client *client = cluster_client(&cluster, 10000);
    for (unsigned i = 0; i < before; i++) {
        enqueue_within(client, 5000);
    }
    balloon(&cluster, 0, true);
    unsigned kept = before + enqueue_until_full(client);
    print_message("%u jobs were acknowledged before the disk was full\n", kept);
    assert_true(kept > 10);
    complete_some(client, 10);
    expect_jobs(client, kept - 10, 10);
    balloon(&cluster, 0, false);
    enqueue_within(client, 5000);
    expect_jobs(client, kept - 9, 10);
    cluster_kill(&cluster, 0);
    cluster_start(&cluster, 0);
    (void)cluster_wait_leader(&cluster, 20000);
    expect_jobs(client, kept - 9, 10);
    kth_client_close(client, 0);
    disks_end(&cluster);
}

TEST(c59_a_cluster_of_one_refuses_in_words_and_recovers)
{
    fill_and_recover(LOG_CONF, 0);
}

TEST(a_cluster_of_one_with_unwritten_payloads_recovers)
{
    fill_and_recover(CONF, 20);
}

TEST(c59_all_three_disks_full_and_room_again)
{
    struct cluster cluster;
    cluster_init(&cluster, 3, cluster_steady_conf(SIZES "payload_max = 0\n"));
    for (unsigned i = 0; i < 3; i++) {
        node_disk(&cluster, i);
    }
    cluster_start_all(&cluster);
    (void)cluster_wait_leader(&cluster, 20000);
    struct kth_client *client = cluster_client(&cluster, 10000);
    for (unsigned i = 0; i < 3; i++) {
        balloon(&cluster, i, true);
    }
    unsigned kept = enqueue_until_full(client);
    complete_some(client, 5);
    for (unsigned i = 0; i < 3; i++) {
        balloon(&cluster, i, false);
    }
    enqueue_within(client, 5000);
    expect_jobs(client, kept - 4, 5);
    cluster_wait_equal(&cluster, 20000);
    kth_client_close(client, 0);
    disks_end(&cluster);
}

TEST(c59_a_follower_with_a_full_disk_stops_nobody)
{
    struct cluster cluster;
    cluster_init(&cluster, 3, cluster_steady_conf(SIZES));
    for (unsigned i = 0; i < 3; i++) {
        node_disk(&cluster, i);
    }
    cluster_start_all(&cluster);
    unsigned follower = (cluster_wait_leader(&cluster, 20000) + 1) % 3;
    struct kth_client *client = cluster_client(&cluster, 10000);
    balloon(&cluster, follower, true);
    for (unsigned i = 0; i < 1500; i++) { /* 30 MB: more than its log can take */
        struct kth_new_job job;
        job_fill(&job);
        enum kth_status status = kth_enqueue(client, &job);
        if (status != KTH_OK) process_fail("enqueue: %s", kth_client_error(client));
    }
    assert_true(process_alive(&cluster.nodes[follower]));
    balloon(&cluster, follower, false);
    cluster_wait_equal(&cluster, 30000);
    expect_jobs(client, 1500, 0);
    kth_client_close(client, 0);
    disks_end(&cluster);
}

/* ---- Quotas ---- */

/* Every write fails, even to space that is already allocated, and the free space is unknown.
 * Pending entries are stored once a write succeeds. */
TEST(a_node_that_may_write_nothing_lives_on)
{
    struct cluster cluster;
    struct kth_new_job job;
    struct kth_stats stats = {0};
    cluster_init(&cluster, 1, CONF);
    struct shim_control *control = shim_load(&cluster);
    cluster_start_all(&cluster);
    (void)cluster_wait_leader(&cluster, 20000);
    assert_int_equal(atomic_load(&control->loaded), 1);
    struct kth_client *client = cluster_client(&cluster, 1000);
    atomic_store(&control->write_failure, EDQUOT);
    atomic_store(&control->failures_left, UINT32_MAX);
    job_fill(&job);
    enum kth_status first = kth_enqueue(client, &job);
    /* Or what the node writes by itself has failed before. */
    if (first != KTH_ERR_NOSPACE) assert_int_equal(first, KTH_ERR_UNKNOWN);
    PROCESS_WAIT(20000, kth_enqueue(client, &job) == KTH_ERR_NOSPACE, "jobs are not refused: %s",
                 kth_client_error(client));
    assert_true(process_alive(&cluster.nodes[0]));
    atomic_store(&control->failures_left, 0);
    enqueue_within(client, 5000);
    assert_int_equal(kth_stats(client, &stats), KTH_OK);
    assert_true(stats.counts[KTH_JOB_AVAILABLE] >= (first == KTH_ERR_UNKNOWN ? 2 : 1));
    kth_client_close(client, 0);
    cluster_free(&cluster);
}

/* Starts one node on a btrfs that has plenty of space, but lets the node use only @quota. Returns
 * false if btrfs is not available. */
static bool start_with_quota(struct cluster *cluster, const char *conf, const char *quota)
{
    char data[PROCESS_PATH_MAX];
    char image[PROCESS_PATH_MAX];
    char why[256];
    cluster_init(cluster, 1, conf);
    cluster_data(cluster, 0, data);
    (void)snprintf(image, sizeof(image), "%s/image", cluster->folder);
    if (!disk_mount_quota(data, image, quota, why)) {
        print_message("SKIPPED: the quota cases cannot mount btrfs: %s\n", why);
        cluster_free(cluster);
        return false;
    }
    cluster_start_all(cluster);
    (void)cluster_wait_leader(cluster, 20000);
    return true;
}

/* Returns the disk space of the files in @data whose names start with @prefix. */
static uint64_t used_bytes(const char *data, const char *prefix)
{
    uint64_t bytes = 0;
    struct stat info;
    DIR *dir = opendir(data);
    PROCESS_CHECK(dir != NULL);
    for (const struct dirent *entry; (entry = readdir(dir)) != NULL;) {
        if (strncmp(entry->d_name, prefix, strlen(prefix)) != 0) continue;
        if (fstatat(dirfd(dir), entry->d_name, &info, 0) != 0 || !S_ISREG(info.st_mode)) continue;
        bytes += (uint64_t)info.st_blocks * 512;
    }
    (void)closedir(dir);
    return bytes;
}

/* Lowers the quota to just below what the node uses, so that btrfs rejects every write. */
static void exhaust_quota(const char *data)
{
    char quota[32];
    PROCESS_WAIT(20000, used_bytes(data, "reserve.tmp") > 12u << 20, "the node reserves no space");
    (void)snprintf(quota, sizeof(quota), "%lluK",
                   (unsigned long long)used_bytes(data, "") / 1024 - 1024);
    disk_quota(data, quota);
}

static void purge_completed(struct kth_client *client)
{
    struct kth_purge purge;
    kth_purge_init(&purge);
    purge.state = KTH_JOB_COMPLETED;
    do {
        assert_int_equal(kth_queue_purge(client, "default", &purge), KTH_OK);
    } while (purge.more);
}

/* The quota runs out first suddenly, and then because of the payloads. The second time, the node must
 * drain and recover without a larger quota. */
TEST(a_quota_is_a_full_disk)
{
    struct cluster cluster;
    char data[PROCESS_PATH_MAX];
    if (!start_with_quota(&cluster, CONF "payload_max = 1G\n", "72M")) return;
    struct kth_client *client = cluster_client(&cluster, 10000);
    cluster_data(&cluster, 0, data);
    /* Earlier jobs would keep their arguments in memory, and need no reserve. */
    char log[PROCESS_PATH_MAX];
    cluster_log(&cluster, 0, log);
    PROCESS_WAIT(20000, file_contains(log, "event=payload_max"), "payloads are not enabled");
    unsigned kept = 0;
    for (; kept < 300; kept++) {
        enqueue_within(client, 5000);
    }
    exhaust_quota(data);
    complete_some(client, 5);
    disk_quota(data, "72M");
    enqueue_within(client, 30000);
    kept += 1 + enqueue_until_full(client);
    print_message("%u jobs were acknowledged before the quota was used up\n", kept);
    complete_some(client, 5);
    cluster_kill(&cluster, 0);
    cluster_start(&cluster, 0);
    (void)cluster_wait_leader(&cluster, 20000);
    /* The shortage may have removed completed jobs early, so those are not counted. */
    struct kth_stats stats = {0};
    assert_int_equal(kth_stats(client, &stats), KTH_OK);
    assert_int_equal(stats.counts[KTH_JOB_AVAILABLE], kept - 10);
    assert_int_equal(stats.counts[KTH_JOB_EXECUTING], 0); /* No completion was lost. */
    for (unsigned left = kept - 10; left > 0; left -= left < 50 ? left : 50) {
        complete_some(client, left < 50 ? left : 50);
    }
    purge_completed(client);
    for (unsigned i = 0; i < 100; i++) {
        enqueue_within(client, 30000);
    }
    expect_jobs(client, 100, 0);
    kth_client_close(client, 0);
    disks_end(&cluster);
}

TEST(a_quota_is_a_full_disk_for_the_log_alone)
{
    struct cluster cluster;
    char data[PROCESS_PATH_MAX];
    if (!start_with_quota(&cluster, LOG_CONF, "48M")) return;
    struct kth_client *client = cluster_client(&cluster, 10000);
    cluster_data(&cluster, 0, data);
    disk_fill(data);
    disk_quota(data, "50M"); /* btrfs wants some of it also to write over what is there */
    unsigned kept = 0;
    for (; kept < 20; kept++) {
        enqueue_within(client, 5000); /* it may have been short of all room for a moment */
    }
    kept += enqueue_until_full(client);
    complete_some(client, 10);
    assert_true(process_alive(&cluster.nodes[0]));
    disk_quota(data, "none");
    enqueue_within(client, 5000);
    expect_jobs(client, kept - 9, 10);
    cluster_kill(&cluster, 0);
    cluster_start(&cluster, 0);
    (void)cluster_wait_leader(&cluster, 20000);
    expect_jobs(client, kept - 9, 10);
    disk_fill(data); /* the whole: what the log writes over takes no new space */
    complete_some(client, 10);
    kth_client_close(client, 0);
    disks_end(&cluster);
}

/* Three restarts need more writes than the reserve has pieces, so the node must also restore it. */
TEST(a_node_restarts_and_votes_on_a_full_btrfs)
{
    struct cluster cluster;
    char data[PROCESS_PATH_MAX];
    if (!start_with_quota(&cluster, LOG_CONF, "none")) return;
    struct kth_client *client = cluster_client(&cluster, 10000);
    cluster_data(&cluster, 0, data);
    for (unsigned i = 0; i < 3; i++) {
        enqueue_within(client, 5000);
    }
    for (unsigned i = 0; i < 3; i++) {
        cluster_kill(&cluster, 0);
        disk_fill(data);
        cluster_start(&cluster, 0);
        (void)cluster_wait_leader(&cluster, 20000);
        complete_some(client, 1);
    }
    kth_client_close(client, 0);
    disks_end(&cluster);
}

ALL_TESTS_WITH(namespace_enter, NULL)
