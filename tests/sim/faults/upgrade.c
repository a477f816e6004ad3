/* upgrade.c - Replaces an older release while the run continues. The previous release is replaced one
 * node at a time, and a node that crashes also restarts as the new release. A release below the
 * floor is replaced on all nodes at once. */
#include "tests/sim/faults/upgrade.h"

#include "node/replica/replica_internal.h"
#include "tests/sim/sim.h"

#define TURN_MS  700u /* The time between the restarts of two nodes. */
#define START_MS 300u /* How long a node is down. */

static void releases_set(struct sim *sim, uint32_t level_max)
{
    for (uint64_t id = 1; id <= sim->plan.node_count; id++) {
        cluster_release(sim->cluster, id, level_max);
    }
}

static void start_again(void *context)
{
    struct sim *sim = context;
    for (uint64_t id = 1; id <= sim->plan.node_count; id++) {
        bool is_due = ((sim->upgrade.stopped & ~sim->nemesis.damaged) >> id & 1) != 0;
        if (is_due) cluster_start(sim->cluster, id);
    }
    sim->upgrade.stopped = 0;
}

static void restart(struct sim *sim, uint64_t id)
{
    if (!cluster_is_up(sim->cluster, id)) return;
    cluster_say(sim->cluster, "n%llu is upgraded", (unsigned long long)id);
    if (sim->plan.old_level < LEVEL_SERVED_MIN) {
        cluster_crash(sim->cluster, id, DISK_MEM_KEEP_NONE); /* A hung disk would delay a stop. */
    } else {
        cluster_stop(sim->cluster, id);
    }
    sim->upgrade.stopped |= (uint64_t)1 << id;
    cluster_at(sim->cluster, sim_now_ms(sim) + START_MS, start_again, sim);
}

static void release_hold(void *context)
{
    struct sim *sim = context;
    if (sim->peace) return;
    cluster_node_options(sim->cluster, sim->plan.holder)->level_hold = 0;
    restart(sim, sim->plan.holder);
}

static void turn(void *context)
{
    struct sim *sim = context;
    struct upgrade *upgrade = &sim->upgrade;
    if (sim->peace) return;
    if (upgrade->next > sim->plan.node_count) {
        uint64_t release_ms = sim_now_ms(sim) + 2 * sim->plan.replica.level_raise_delay_ms;
        if (sim->plan.holder != 0) cluster_at(sim->cluster, release_ms, release_hold, sim);
        return;
    }
    cluster_at(sim->cluster, sim_now_ms(sim) + TURN_MS, turn, sim);
    if (!upgrade->begun) { /* The upgrade waits until the cluster is in use. */
        if (sim->history.answers == 0) return;
        upgrade->begun = true;
        releases_set(sim, 0);
    }
    do {
        restart(sim, upgrade->next++);
    } while (sim->plan.old_level < LEVEL_SERVED_MIN && upgrade->next <= sim->plan.node_count);
}

void upgrade_start(struct sim *sim)
{
    const struct plan *plan = &sim->plan;
    sim->upgrade = (struct upgrade){.begun = !plan->old, .next = 1};
    if (!plan->old) return;
    releases_set(sim, plan->old_level);
    if (plan->holder != 0) {
        cluster_node_options(sim->cluster, plan->holder)->level_hold = plan->old_level;
    }
    cluster_at(sim->cluster, plan->upgrade_ms, turn, sim);
}

uint32_t upgrade_level_wanted(const struct sim *sim)
{
    return sim->upgrade.begun && sim->plan.raises_by_hand ? sim->plan.replica.fsm.level_max : 1;
}
