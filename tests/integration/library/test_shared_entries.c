/* test_shared_entries.c - Tests that a worker's completion and its next claim share a log entry.
 *
 * The worker sends both separately, so an idle leader on the same machine can start an entry between
 * them. Each handler therefore pauses the leader briefly, as other work would. */
#include <kathikon/worker.h>
#include <pthread.h>
#include <signal.h>

#include "tests/integration/harness/cluster.h"
#include "tests/support/test.h"

#define JOBS     30u
#define PAUSE_MS 25u

static struct cluster cluster;
static unsigned leader;
static pthread_t resumers[JOBS];
static unsigned pauses;

static void *resume_leader(void *argument)
{
    pause_ms((uint32_t)scaled_ms(PAUSE_MS));
    PROCESS_CHECK(kill(cluster.nodes[leader].pid, SIGCONT) == 0);
    return argument;
}

static void pause_leader(struct kth_task *task, void *data)
{
    (void)task;
    PROCESS_CHECK(kill(cluster.nodes[leader].pid, SIGSTOP) == 0);
    PROCESS_CHECK(pthread_create(&resumers[pauses++], NULL, resume_leader, data) == 0);
}

static uint64_t last_index(void)
{
    struct kth_member self;
    assert_true(cluster_self(&cluster, leader, &self));
    return self.last_index;
}

static void fill_queue(void)
{
    static struct kth_new_job jobs[JOBS];
    struct kth_client *client = cluster_client(&cluster, (uint32_t)scaled_ms(30000));
    for (unsigned i = 0; i < JOBS; i++) {
        kth_new_job_init(&jobs[i]);
        jobs[i].worker = "pause";
    }
    assert_int_equal(kth_enqueue_many(client, jobs, JOBS), KTH_OK);
    kth_client_close(client, 1000);
}

TEST(a_completion_and_the_next_claim_usually_share_an_entry_on_a_busy_leader)
{
    struct kth_worker_options options;
    struct kth_worker *worker = NULL;
    *state = &cluster;
    leader = cluster_up(&cluster, 3, cluster_steady_conf(""));
    fill_queue();
    kth_worker_options_init(&options);
    options.nodes = cluster.list;
    options.concurrency = 1;
    assert_int_equal(kth_worker_open(&options, &worker, NULL), KTH_OK);
    assert_int_equal(kth_worker_handle(worker, "pause", pause_leader, NULL, 0), KTH_OK);
    kth_worker_end_after(worker, JOBS, 0);
    uint64_t before = last_index();
    assert_int_equal(kth_worker_run(worker), KTH_OK);
    kth_worker_close(worker);
    for (unsigned i = 0; i < pauses; i++) {
        assert_int_equal(pthread_join(resumers[i], NULL), 0);
    }
    assert_int_equal(pauses, JOBS);
    /* With separate entries, each job takes two. */
    assert_in_range(last_index() - before, JOBS, JOBS * 3 / 2);
}

EACH_TEST_WITH(NULL, cluster_teardown)
