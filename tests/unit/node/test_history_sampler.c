/* test_history_sampler.c - Tests when a node samples queue lengths for its history. */
#include "node/service/history_sampler.h"
#include "node/service/service.h"
#include "tests/support/cluster_mem.h"
#include "tests/support/test.h"

static struct cluster *cluster;
static struct node_service service;

static uint64_t first_look(void)
{
    struct history_sampler figures;
    const uint64_t now_ms = cluster_now_ms(cluster);
    service.replica = cluster_replica(cluster, 1);
    history_sampler_init(&figures);
    history_sampler_run(
        &figures, &service,
        (struct replica_time){.mono_ms = now_ms, .wall_ms = 1797740000000 + now_ms});
    uint64_t first = figures.history->all.first;
    history_sampler_release(&figures);
    return first;
}

/* A look begins the step of its time, and what the node still reads of its log belongs to earlier ones. */
TEST(a_node_that_reads_its_log_again_does_not_look_yet)
{
    struct cluster_options options;
    cluster_options_init(&options, 3, 45);
    cluster = cluster_new(&options);
    node_service_init(&service, 1);
    cluster_start_all(cluster);
    cluster_run(cluster, 5000); /* it founds itself, and leads */
    assert_true(first_look() > 0);
    cluster_crash(cluster, 1, DISK_MEM_KEEP_ALL);
    cluster_start(cluster, 1);
    assert_int_equal(first_look(), 0);
    cluster_run(cluster, 5000);
    assert_true(first_look() > 0);
    cluster_free(cluster);
}
