/* test_reconnect_storm.c - A thousand workers lose their leader at once (case C42). All must
 * reconnect and keep their leases without overloading the next leader. */
#include <kathikon/async.h>
#include <sys/resource.h>

#include "tests/integration/harness/cluster.h"
#include "tests/support/test.h"

#define HANDLES 1000u
#define CALL_MS (uint32_t) scaled_ms(60000)

struct handle {
    struct kth_async *async;
    struct kth_new_job job;
    bool has_job;
    bool has_kept_it;
};

static struct handle handles[HANDLES];
static uv_loop_t loop;

static void must(const struct kth_async_result *result, const char *what)
{
    if (result->status != KTH_OK) process_fail("%s: %s", what, result->words);
}

static void on_beat(struct kth_async *async, struct kth_async_result *result, void *data)
{
    struct handle *handle = data;
    (void)async;
    must(result, "heartbeat");
    handle->has_kept_it = result->held->count == 1;
}

static void on_claimed(struct kth_async *async, struct kth_async_result *result, void *data)
{
    struct handle *handle = data;
    (void)async;
    must(result, "claim");
    handle->has_job = result->claimed->count == 1;
}

static void on_stored(struct kth_async *async, struct kth_async_result *result, void *data)
{
    static const char *const queue = "storm";
    struct kth_claim_options options;
    struct kth_async_call call = {.done = on_claimed, .data = data, .timeout_ms = CALL_MS};
    must(result, "enqueue");
    kth_claim_options_init(&options);
    options.queues = &queue;
    options.queue_count = 1;
    options.wait_ms = (uint32_t)scaled_ms(10000);
    PROCESS_CHECK(kth_async_claim(async, &options, &call) == KTH_OK);
}

static void open_all(const struct cluster *cluster)
{
    struct kth_async_options options;
    kth_async_options_init(&options);
    options.nodes = cluster->list;
    for (unsigned i = 0; i < HANDLES; i++) {
        struct handle *handle = &handles[i];
        struct kth_async_call call = {.done = on_stored, .data = handle, .timeout_ms = CALL_MS};
        PROCESS_CHECK(kth_async_open(&loop, &options, &handle->async, NULL) == KTH_OK);
        kth_new_job_init(&handle->job);
        handle->job.queue = "storm";
        handle->job.worker = "test";
        handle->job.lease_ms = 600000;
        PROCESS_CHECK(kth_async_enqueue(handle->async, &handle->job, 1, &call) == KTH_OK);
    }
    (void)uv_run(&loop, UV_RUN_DEFAULT);
}

/* Returns how many leaders the cluster has had. An election with a split vote produces none. */
static unsigned leaders_so_far(const struct cluster *cluster)
{
    unsigned count = 0;
    for (unsigned node = 0; node < cluster->count; node++) {
        char log[PROCESS_PATH_MAX];
        cluster_log(cluster, node, log);
        count += file_count(log, "event=leader_ready");
    }
    return count;
}

TEST(c42_a_thousand_workers_survive_their_leader)
{
    static struct cluster cluster;
    struct rlimit files = {.rlim_cur = 4096, .rlim_max = 4096};
    (void)setrlimit(RLIMIT_NOFILE, &files);
    (void)cluster_up(&cluster, 3, cluster_steady_conf(""));
    assert_int_equal(uv_loop_init(&loop), 0);
    open_all(&cluster);

    cluster_kill(&cluster, cluster_wait_leader(&cluster, 10000));
    unsigned leaders = leaders_so_far(&cluster);
    for (unsigned i = 0; i < HANDLES; i++) {
        struct kth_async_call call = {.done = on_beat, .data = &handles[i], .timeout_ms = CALL_MS};
        assert_true(handles[i].has_job);
        assert_int_equal(kth_async_heartbeat(handles[i].async, &call), KTH_OK);
    }
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    PROCESS_WAIT(10000, leaders_so_far(&cluster) > leaders, "no node has logged its leadership");
    assert_int_equal(leaders_so_far(&cluster), leaders + 1);
    for (unsigned i = 0; i < HANDLES; i++) {
        assert_true(handles[i].has_kept_it);
        kth_async_close(handles[i].async, NULL, NULL);
    }
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    cluster_free(&cluster);
}
