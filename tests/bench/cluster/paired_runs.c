#include "tests/bench/cluster/paired_runs.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#define PAIRS 150u
/* Between the so many lowest and highest of them lies the median of all pairs that there could be, 19 times in 20: the
 * binomial distribution says so, whatever theirs is. */
#define RANK 62u

/* Has all nodes go on, or stand still. */
static void tell(const struct side *side, int signal)
{
    const struct cluster *cluster = &side->bench->cluster;
    for (unsigned i = 0; i < cluster->count; i++) {
        PROCESS_CHECK(kill(cluster->nodes[i].pid, signal) == 0);
    }
}

/* A rate is known soon, a p99 after some hundred enqueues. */
static const struct {
    unsigned parts; /* slices in the time of a phase */
    const char *unit;
} kinds[] = {
    [PAIRS_RATE] = {200, "% of the rate alone"},
    [PAIRS_SLOW_RATE] = {40, "% of the rate alone"},
    [PAIRS_P99] = {40, "% of the p99 of one node"},
};

static struct load *load_of(const struct side *side, enum pairs_of what)
{
    struct load_options options = side->load;
    options.port = side->bench->cluster.client_ports[side->bench->leader];
    options.args_bytes = side->bench->args_bytes;
    options.milliseconds = side->bench->phase_ms / kinds[what].parts;
    options.warm_ms = side->bench->phase_ms / 400;
    return load_open(&options);
}

/* What is measured, in one slice. Between two of them the nodes stand still: whatever a crowd has still open waits with them,
 * and costs the other side nothing. */
static double slice(const struct side *side, enum pairs_of what, struct load *load)
{
    static struct load_result result; /* large: not on the stack */
    tell(side, SIGCONT);
    load_go(load, &result);
    tell(side, SIGSTOP);
    if (what == PAIRS_P99) return histogram_us(&result.enqueue, 0.99);
    return (double)result.jobs / ((double)result.ns / 1e9);
}

static int order(const void *a, const void *b)
{
    const double *x = a;
    const double *y = b;
    return (*x > *y) - (*x < *y);
}

static double median(double values[PAIRS])
{
    qsort(values, PAIRS, sizeof(*values), order);
    return (values[(PAIRS - 1) / 2] + values[PAIRS / 2]) / 2;
}

struct shares {
    double values[2][PAIRS]; /* alone, beside */
    double of_pairs[PAIRS];
};

static void run(const struct side *const sides[2], enum pairs_of what, struct shares *shares_out)
{
    struct load *loads[2] = {load_of(sides[0], what), load_of(sides[1], what)};
    tell(sides[0], SIGSTOP);
    tell(sides[1], SIGSTOP);
    for (unsigned i = 0; i < PAIRS;) {
        /* Each goes first in every other pair: what a slice leaves to do for the next strikes both. */
        unsigned first = i % 2;
        shares_out->values[first][i] = slice(sides[first], what, loads[first]);
        shares_out->values[1 - first][i] = slice(sides[1 - first], what, loads[1 - first]);
        if (shares_out->values[0][i] < 1) continue; /* the whole machine stood still */
        shares_out->of_pairs[i] = 100 * shares_out->values[1][i] / shares_out->values[0][i];
        i++;
    }
    for (unsigned i = 0; i < 2; i++) {
        tell(sides[i], SIGCONT);
        load_close(loads[i]);
    }
}

/* A node that does not lead passes everything on, at half the rate. */
static bool leads(const struct side *side)
{
    return cluster_leader(&side->bench->cluster) == (int)side->bench->leader;
}

void pairs_run(const char *name, enum pairs_of what, const struct side *alone,
               const struct side *beside)
{
    struct shares shares;
    do {
        alone->bench->leader = cluster_wait_leader(&alone->bench->cluster, 30000);
        beside->bench->leader = cluster_wait_leader(&beside->bench->cluster, 30000);
        run((const struct side *const[]){alone, beside}, what, &shares);
    } while (!leads(alone) || !leads(beside));
    double share = median(shares.of_pairs);
    double low = shares.of_pairs[RANK];
    double high = shares.of_pairs[PAIRS - 1 - RANK];
    double of_alone = median(shares.values[0]);
    double of_beside = median(shares.values[1]);
    printf("{\"peer\":\"kathikon-%u\",\"phase\":\"%s\",\"run\":1,\"value\":%.1f,\"low\":%.1f,"
           "\"high\":%.1f,\"pairs\":%u,\"alone\":%.0f,\"beside\":%.0f,\"unit\":\"%s\"}\n",
           beside->bench->nodes, name, share, low, high, PAIRS, of_alone, of_beside,
           kinds[what].unit);
    (void)fflush(stdout);
    (void)fprintf(stderr, "%-22s %5.1f %s (%.1f to %.1f), %.0f of %.0f\n", name, share,
                  kinds[what].unit, low, high, of_beside, of_alone);
}
