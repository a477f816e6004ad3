/* test_cluster.c - Runs clients under random network, power and clock faults, then heals the
 * cluster and checks the invariants.
 *
 *   test_cluster                                  a few dozen seeds, as in make check
 *   test_cluster FIRST COUNT [NODES [FOUNDERS]]   the given seeds; verbose if COUNT is 1
 *
 * FOUNDERS is the number of initial members. If it is less than NODES, membership keeps
 * changing. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "node/replica/replica_internal.h"
#include "tests/support/cluster_mem.h"
#include "tests/support/membership_churn.h"
#include "tests/support/sanitizers.h"
#include "tests/unit/node/replica/load.h"
#include "tests/unit/node/replica/requests.h"

#define CHAOS_MS 12000u
#define HEAL_MS  30000u
#define TURN_MS  3u

struct run {
    struct cluster *cluster;
    struct load *load;
    bool members_change;
    struct keeper keeper;
};

static void some_trouble(struct cluster *cluster, struct prng *prng)
{
    struct cluster_trouble trouble = {
        .loss_percent = (unsigned)prng_below(prng, 10),
        .double_percent = (unsigned)prng_below(prng, 10),
        .late_percent = (unsigned)prng_below(prng, 10),
        .late_ms_max = 500,
    };
    cluster_trouble(cluster, &trouble);
}

static void partition(struct cluster *cluster, struct prng *prng)
{
    unsigned side = (unsigned)prng_u64(prng);
    uint32_t nodes = cluster_node_count(cluster);
    for (uint64_t a = 1; a <= nodes; a++) {
        for (uint64_t b = 1; b <= nodes; b++) {
            cluster_cut(cluster, a, b, ((side >> a) & 1) != ((side >> b) & 1));
        }
    }
    cluster_say(cluster, "partition");
}

static void handed_over(void *context, enum kth_status status)
{
    (void)context;
    (void)status;
}

static void chaos(struct cluster *cluster)
{
    struct prng *prng = cluster_prng(cluster);
    uint32_t nodes = cluster_node_count(cluster);
    uint64_t id = 1 + prng_below(prng, nodes);
    uint64_t leader = cluster_leader(cluster);
    uint64_t dice = prng_below(prng, 100);
    if (dice < 12) {
        partition(cluster, prng);
    } else if (dice < 22) {
        cluster_cut(cluster, id, 1 + prng_below(prng, nodes), true);
    } else if (dice < 40) {
        cluster_heal(cluster);
    } else if (dice < 48 && leader != 0) {
        cluster_crash(cluster, leader, DISK_MEM_KEEP_SOME);
    } else if (dice < 54) {
        cluster_crash(cluster, id, DISK_MEM_KEEP_NONE);
    } else if (dice < 64) {
        cluster_crash_later(cluster, id, 1 + prng_below(prng, 40));
    } else if (dice < 82) {
        cluster_start_all(cluster);
    } else if (dice < 86 && leader != 0) {
        replica_transfer_leadership(cluster_replica(cluster, leader), handed_over, NULL);
        cluster_touch(cluster, leader);
    } else if (dice < 90) {
        cluster_jump_wall(cluster, id, (int64_t)prng_below(prng, 20000) - 10000);
    } else if (dice < 92) {
        struct disk_mem *disk = cluster_disk(cluster, id);
        disk_mem_limit(disk, disk_mem_used_bytes(disk) + prng_below(prng, 100000));
    } else if (dice < 94) {
        disk_mem_limit(cluster_disk(cluster, id), UINT64_MAX);
    } else if (dice < 96) {
        for (uint64_t each = 1; each <= nodes; each++) {
            cluster_crash(cluster, each, DISK_MEM_KEEP_SOME);
        }
        cluster_start_all(cluster);
    } else {
        some_trouble(cluster, prng);
    }
}

static void run_chaos(struct run *run)
{
    struct cluster *cluster = run->cluster;
    struct prng *prng = cluster_prng(cluster);
    uint64_t next = 1000;
    cluster_start_all(cluster);
    while (cluster_now_ms(cluster) < CHAOS_MS && cluster_fault(cluster) == NULL) {
        if (cluster_now_ms(cluster) >= next) {
            chaos(cluster);
            next = cluster_now_ms(cluster) + prng_between(prng, 50, 700);
        }
        cluster_run(cluster, TURN_MS);
        load_turn(run->load);
        if (run->members_change) keeper_turn(&run->keeper, false);
    }
}

static void run_peace(struct run *run)
{
    struct cluster *cluster = run->cluster;
    struct cluster_trouble none = {.loss_percent = 0};
    cluster_trouble(cluster, &none);
    cluster_heal(cluster);
    for (uint64_t id = 1; id <= cluster_node_count(cluster); id++) {
        disk_mem_power_off_at(cluster_disk(cluster, id), 0);
        disk_mem_limit(cluster_disk(cluster, id), UINT64_MAX);
    }
    cluster_start_all(cluster);
    cluster_say(cluster, "peace");
    uint64_t acknowledged = load_acknowledged(run->load);
    uint64_t end = cluster_now_ms(cluster) + HEAL_MS;
    while (load_acknowledged(run->load) < acknowledged + 20 || !load_has_stopped(run->load) ||
           !keeper_is_done(&run->keeper)) {
        if (cluster_fault(cluster) != NULL) return;
        if (load_acknowledged(run->load) >= acknowledged + 20) load_stop_producing(run->load);
        if (cluster_now_ms(cluster) > end) {
            cluster_fail(cluster, "no progress in %u ms of peace", HEAL_MS);
            return;
        }
        cluster_run(cluster, TURN_MS);
        load_turn(run->load);
        keeper_turn(&run->keeper, true);
    }
    if (!ask_all_equal(cluster, HEAL_MS)) {
        cluster_fail(cluster, "not all nodes have all entries after %u ms of peace", HEAL_MS);
    }
}

static void check_end(struct run *run)
{
    uint64_t digest = 0;
    for (uint64_t id = 1; id <= cluster_node_count(run->cluster); id++) {
        struct replica *replica = cluster_replica(run->cluster, id);
        const char *why;
        if (digest == 0) digest = fsm_digest(replica->fsm);
        if (fsm_digest(replica->fsm) != digest) {
            cluster_fail(run->cluster, "digests differ at the end");
        }
        if (!fsm_check(replica->fsm, &why)) cluster_fail(run->cluster, "node's state: %s", why);
        load_check(run->load, id);
    }
}

/* True: all promises were kept. */
static bool hunt(uint64_t seed, uint32_t nodes, uint32_t founders, bool verbose)
{
    struct cluster_options options;
    cluster_options_init(&options, nodes, seed);
    options.verbose = verbose;
    options.founder_count = founders;
    struct run run = {.cluster = cluster_new(&options), .members_change = founders < nodes};
    keeper_init(&run.keeper, run.cluster, seed);
    run.load = load_new(run.cluster, 4, 4, 2);
    run_chaos(&run);
    if (cluster_fault(run.cluster) == NULL) run_peace(&run);
    if (cluster_fault(run.cluster) == NULL) check_end(&run);
    const char *fault = cluster_fault(run.cluster);
    if (fault != NULL || verbose) {
        printf("seed %llu, %u nodes, %u founders, %llu jobs acknowledged, %llu completed, %llu "
               "crashes, "
               "%llu changes: %s\n",
               (unsigned long long)seed, nodes, founders,
               (unsigned long long)load_acknowledged(run.load),
               (unsigned long long)load_completed(run.load),
               (unsigned long long)cluster_crashes(run.cluster),
               (unsigned long long)run.keeper.changes, fault == NULL ? "ok" : fault);
    }
    bool kept = fault == NULL;
    keeper_release(&run.keeper);
    load_free(run.load);
    cluster_free(run.cluster);
    return kept;
}

static void three_nodes_keep_their_promises_in_chaos(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= iterations(24, 4); seed++) {
        assert_true(hunt(seed, 3, 3, false));
    }
}

static void five_nodes_keep_their_promises_in_chaos(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= iterations(12, 2); seed++) {
        assert_true(hunt(seed, 5, 5, false));
    }
}

static void members_that_change_all_the_time_keep_their_promises_in_chaos(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= iterations(24, 4); seed++) {
        assert_true(hunt(seed, 5, 3, false));
    }
}

int main(int argc, char **argv)
{
    if (argc >= 3) {
        uint64_t first = prng_seed_parse(argv[1], 1);
        uint64_t count = prng_seed_parse(argv[2], 1);
        uint32_t nodes = argc > 3 ? (uint32_t)prng_seed_parse(argv[3], 3) : 3;
        uint32_t founders = argc > 4 ? (uint32_t)prng_seed_parse(argv[4], 3) : nodes;
        uint64_t broken = 0;
        for (uint64_t i = 0; i < count; i++) {
            if (!hunt(first + i, nodes, founders, count == 1)) broken++;
        }
        printf("%llu of %llu seeds broke a promise\n", (unsigned long long)broken,
               (unsigned long long)count);
        return broken == 0 ? 0 : 1;
    }
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(three_nodes_keep_their_promises_in_chaos),
        cmocka_unit_test(five_nodes_keep_their_promises_in_chaos),
        cmocka_unit_test(members_that_change_all_the_time_keep_their_promises_in_chaos),
    };
    return cmocka_run_group_tests_name("a cluster in one process", tests, NULL, NULL);
}
