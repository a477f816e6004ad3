/* clocks.c - Injects faults into the nodes' clocks. */
#include "tests/sim/faults/nemesis.h"
#include "tests/sim/sim.h"

#define HOUR_MS 3600000u

/* There and back, again and again. */
static void strobe(void *context)
{
    struct nemesis *n = context;
    if (n->over || n->strobes == 0) return;
    n->strobes--;
    cluster_jump_wall(n->sim->cluster, n->strobe_node, n->strobe_ms);
    n->strobe_ms = -n->strobe_ms;
    cluster_at(n->sim->cluster, sim_now_ms(n->sim) + 1 + prng_below(&n->prng, 50), strobe, n);
}

static void strobe_begin(struct nemesis *n)
{
    if (n->strobes > 0) return;
    n->strobes = 2 * (1 + (uint32_t)prng_below(&n->prng, 20));
    n->strobe_node = nemesis_victim(n);
    n->strobe_ms = (int64_t)prng_between(&n->prng, 1, 10000);
    strobe(n);
}

void clocks_jump(struct nemesis *n)
{
    if (prng_percent(&n->prng, 20)) {
        strobe_begin(n);
        return;
    }
    static const uint64_t sizes[] = {1000, 30000, 3600000, 86400000};
    uint64_t size =
        sizes[prng_percent(&n->prng, 90) ? prng_below(&n->prng, 2) : prng_below(&n->prng, 4)];
    int64_t jump = (int64_t)prng_below(&n->prng, 2 * size) - (int64_t)size;
    uint64_t id = nemesis_victim(n);
    /* It swings around the truth and does not run away from it. */
    if (prng_percent(&n->prng, 50)) jump = -cluster_wall_skew(n->sim->cluster, id);
    cluster_jump_wall(n->sim->cluster, id, jump);
}

static void hours_over(void *context)
{
    struct nemesis *n = context;
    struct clock_hours *hours = &n->hours;
    if (cluster_life(n->sim->cluster, hours->node) != hours->life) hours->excused = true;
    if (!n->over) cluster_jump_wall(n->sim->cluster, hours->node, -hours->ms);
    hours->ms = 0;
}

/* As soon as a node leads. */
static void hours_begin(void *context)
{
    struct nemesis *n = context;
    struct clock_hours *hours = &n->hours;
    uint64_t leader = cluster_leader(n->sim->cluster);
    if (n->over) return;
    if (leader == 0) {
        cluster_at(n->sim->cluster, sim_now_ms(n->sim) + 20, hours_begin, n);
        return;
    }
    hours->node = leader;
    hours->life = cluster_life(n->sim->cluster, leader);
    cluster_jump_wall(n->sim->cluster, leader, hours->ms);
    cluster_at(n->sim->cluster, sim_now_ms(n->sim) + 1 + prng_below(&n->prng, 10000), hours_over,
               n);
}

void clocks_jump_hours(struct nemesis *n)
{
    if (n->hours.ms != 0) return;
    n->hours.ms = (int64_t)prng_between(&n->prng, HOUR_MS, 48 * HOUR_MS);
    if (prng_percent(&n->prng, 20)) n->hours.ms = -n->hours.ms;
    hours_begin(n);
}

void clocks_drift(struct nemesis *n)
{
    uint64_t id = nemesis_any_node(n);
    cluster_drift(n->sim->cluster, id, (int32_t)prng_below(&n->prng, 20001) - 10000);
}

/* Once a clock has been ahead, the log's time stays ahead. So all nodes follow that clock from
 * now on. */
void clocks_set(struct nemesis *n)
{
    struct cluster *cluster = n->sim->cluster;
    uint64_t true_wall = cluster_wall_ms(cluster);
    uint64_t log_wall = fsm_wall_ms(n->sim->witness.whole);
    int64_t ahead = log_wall > true_wall ? (int64_t)(log_wall - true_wall) : 0;
    for (uint64_t id = 1; id <= n->sim->plan.node_count; id++) {
        int64_t skew = cluster_wall_skew(cluster, id);
        if (skew < ahead || skew > ahead + 1000) cluster_jump_wall(cluster, id, ahead - skew);
    }
}
