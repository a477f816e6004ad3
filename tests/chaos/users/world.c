#include "tests/chaos/users/world.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "raft_fsm/base/assert.h"
#include "rpc/client/endpoints.h"
#include "tests/sim/faults/upgrade.h"

#define TIMERS_MAX 4096u

struct timer {
    uint64_t at_ms;
    void (*act)(void *context);
    void *context;
};

struct cluster { /* what tests/sim calls one; here it is the world */
    struct endpoints nodes;
    bool verbose;
    bool judging;
    uint64_t judged_ms;
    struct timer timers[TIMERS_MAX];
    unsigned timer_count;
    char fault[512];
};

struct cluster *world_new(const char *nodes, bool verbose)
{
    char why[ENDPOINTS_WHY_SIZE];
    struct cluster *cluster = calloc(1, sizeof(*cluster));
    KTH_ASSERT(cluster != NULL);
    cluster->verbose = verbose;
    if (endpoints_parse(nodes, 1, &cluster->nodes, why) != KTH_OK) {
        (void)fprintf(stderr, "%s\n", why);
        exit(2);
    }
    return cluster;
}

void world_free(struct cluster *cluster)
{
    free(cluster);
}

const char *world_host(const struct cluster *cluster, uint64_t node, uint16_t *port_out)
{
    KTH_ASSERT(node >= 1 && node <= cluster->nodes.count);
    *port_out = cluster->nodes.nodes[node - 1].port;
    return cluster->nodes.nodes[node - 1].host;
}

uint64_t world_node_count(const struct cluster *cluster)
{
    return cluster->nodes.count;
}

void world_set_time(struct cluster *cluster, uint64_t wall_ms)
{
    cluster->judging = true;
    cluster->judged_ms = wall_ms;
}

void world_use_clock(struct cluster *cluster)
{
    cluster->judging = false;
}

/* Waits for the earliest timer, a socket or the end. */
static void rest(struct sim *sim, uint64_t end_ms)
{
    struct cluster *cluster = sim->cluster;
    struct pollfd fds[PORT_CLIENTS_MAX];
    uint64_t now = cluster_now_ms(cluster);
    uint64_t next = end_ms;
    for (unsigned i = 0; i < cluster->timer_count; i++) {
        if (cluster->timers[i].at_ms < next) next = cluster->timers[i].at_ms;
    }
    unsigned count = port_polls(&sim->port, fds);
    uint64_t ms = next > now ? next - now : 0;
    (void)poll(fds, count, ms > 50 ? 50 : (int)ms);
}

void world_run(struct sim *sim, uint64_t ms)
{
    struct cluster *cluster = sim->cluster;
    uint64_t end_ms = cluster_now_ms(cluster) + ms;
    while (cluster_now_ms(cluster) < end_ms && cluster_fault(cluster) == NULL) {
        rest(sim, end_ms);
        port_turn(&sim->port);
        for (unsigned i = 0; i < cluster->timer_count;) {
            struct timer timer = cluster->timers[i];
            if (timer.at_ms > cluster_now_ms(cluster)) {
                i++;
                continue;
            }
            cluster->timers[i] = cluster->timers[--cluster->timer_count];
            timer.act(timer.context);
        }
    }
}

/* ---- What tests/sim asks of tests/support/cluster_mem.h ---- */

uint64_t cluster_now_ms(const struct cluster *cluster)
{
    struct timespec now;
    if (cluster->judging) return cluster->judged_ms;
    (void)clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

uint64_t cluster_wall_ms(const struct cluster *cluster)
{
    return cluster_now_ms(cluster);
}

void cluster_at(struct cluster *cluster, uint64_t at_ms, void (*act)(void *context), void *context)
{
    KTH_ASSERT(cluster->timer_count < TIMERS_MAX);
    cluster->timers[cluster->timer_count++] =
        (struct timer){.at_ms = at_ms, .act = act, .context = context};
}

void cluster_mix(struct cluster *cluster, uint64_t value)
{
    (void)cluster;
    (void)value;
}

const char *cluster_fault(const struct cluster *cluster)
{
    return cluster->fault[0] == '\0' ? NULL : cluster->fault;
}

void cluster_fail(struct cluster *cluster, const char *format, ...)
{
    va_list list;
    if (cluster->fault[0] != '\0') return;
    va_start(list, format);
    (void)vsnprintf(cluster->fault, sizeof(cluster->fault), format, list);
    va_end(list);
}

void cluster_say(struct cluster *cluster, const char *format, ...)
{
    va_list list;
    if (!cluster->verbose) return;
    va_start(list, format);
    (void)vprintf(format, list);
    va_end(list);
    (void)putchar('\n');
}

/* Nobody looks into real nodes: the checkers that do have nothing to look at. */

bool cluster_is_up(const struct cluster *cluster, uint64_t id)
{
    (void)cluster;
    (void)id;
    return false;
}

uint64_t cluster_life(const struct cluster *cluster, uint64_t id)
{
    (void)cluster;
    (void)id;
    return 0;
}

uint64_t cluster_leader(const struct cluster *cluster)
{
    (void)cluster;
    return 0;
}

struct replica *cluster_replica(struct cluster *cluster, uint64_t id)
{
    (void)cluster;
    (void)id;
    kth_assert_fail("a real node has no replica to look at", __FILE__, __LINE__);
}

struct disk_mem *cluster_disk(struct cluster *cluster, uint64_t id)
{
    (void)cluster;
    (void)id;
    kth_assert_fail("a real node has no disk in memory", __FILE__, __LINE__);
}

const char *cluster_current_address(const struct cluster *cluster, uint64_t id)
{
    (void)cluster;
    (void)id;
    kth_assert_fail("a real node has no virtual address", __FILE__, __LINE__);
}

/* A real cluster is founded at the newest level: there is none to switch on. */
uint32_t upgrade_level_wanted(const struct sim *sim)
{
    (void)sim;
    return 1;
}
