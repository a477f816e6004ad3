/* faults_network.c - Network partitions and degraded links. Clients (place 0) stay connected to
 * every node unless the fault targets them. */
#include <stdio.h>

#include "tests/chaos/faults/faults_kinds.h"

static void cut_both(struct field *field, unsigned a, unsigned b)
{
    net_cut(field->net, a, b);
    net_cut(field->net, b, a);
}

/* Cuts the nodes of @group (a bit for each) off from the others. */
static void cut_group(struct field *field, uint32_t group)
{
    unsigned count = field->cluster.count;
    for (unsigned i = 0; i < count; i++) {
        for (unsigned j = 0; j < count; j++) {
            if ((group >> i & 1) != 0 && (group >> j & 1) == 0) cut_both(field, i + 1, j + 1);
        }
    }
}

static void heal(struct field *field, struct strike *strike)
{
    (void)strike;
    net_heal(field->net);
}

static void partition_random(struct field *field, struct strike *strike)
{
    strike_majority(field, strike, "cut off from the others:");
    cut_group(field, strike->nodes);
}

static void partition_fixed(struct field *field, struct strike *strike)
{
    strike->nodes = (1u << field->cluster.count / 2) - 1;
    (void)snprintf(strike->words, sizeof(strike->words), "the first %u nodes cut off from the rest",
                   field->cluster.count / 2);
    cut_group(field, strike->nodes);
}

/* The leader takes as many along as leave it without a majority. */
static void partition_leader(struct field *field, struct strike *strike)
{
    unsigned count = field->cluster.count;
    unsigned leader = strike_leader(field, strike, "in the minority:");
    for (unsigned i = 1; i < count / 2; i++) {
        strike->nodes |= 1u << (leader + i) % count;
    }
    cut_group(field, strike->nodes);
}

/* Every node sees a majority, no two the same one; with three nodes: two do not see each other. */
static void partition_ring(struct field *field, struct strike *strike)
{
    unsigned count = field->cluster.count;
    unsigned shift = strike_pick(field, strike, "majorities in a ring, from");
    for (unsigned i = 0; i < count; i++) {
        for (unsigned j = i + 1; j < count; j++) {
            unsigned apart = j - i < count - (j - i) ? j - i : count - (j - i);
            bool bridge = count == 3 && (i == shift || j == shift);
            if ((count > 3 && apart > count / 4) || (count == 3 && !bridge)) {
                cut_both(field, i + 1, j + 1);
            }
        }
    }
}

static void isolate_one(struct field *field, struct strike *strike)
{
    (void)strike_pick(field, strike, "isolated:");
    cut_group(field, strike->nodes);
}

static void isolate_leader(struct field *field, struct strike *strike)
{
    (void)strike_leader(field, strike, "isolated:");
    cut_group(field, strike->nodes);
}

/* It hears nobody, and all hear it; or the other way round. */
static void one_way(struct field *field, struct strike *strike)
{
    bool deaf = prng_percent(&field->prng, 50);
    unsigned node = prng_percent(&field->prng, 50)
                        ? strike_leader(field, strike, deaf ? "deaf:" : "mute:")
                        : strike_pick(field, strike, deaf ? "deaf:" : "mute:");
    for (unsigned i = 0; i < field->cluster.count; i++) {
        if (i != node && deaf) net_cut(field->net, i + 1, node + 1);
        if (i != node && !deaf) net_cut(field->net, node + 1, i + 1);
    }
}

static void clients_off(struct field *field, struct strike *strike)
{
    unsigned node = strike_leader(field, strike, "clients do not reach");
    cut_both(field, 0, node + 1);
}

static void trouble_everywhere(struct field *field, const struct net_trouble *trouble)
{
    for (unsigned i = 0; i <= field->cluster.count; i++) {
        for (unsigned j = 0; j <= field->cluster.count; j++) {
            if (i != j) net_link(field->net, i, j, trouble);
        }
    }
}

static void lossy(struct field *field, struct strike *strike)
{
    struct prng *prng = &field->prng;
    const struct net_trouble trouble = {
        .loss_percent = (uint8_t)prng_between(prng, 1, 20),
        .double_percent = (uint8_t)prng_below(prng, 10),
        .late_percent = (uint8_t)prng_below(prng, 20),
        .late_ms = (uint32_t)prng_between(prng, 1, 30),
    };
    trouble_everywhere(field, &trouble);
    (void)snprintf(strike->words, sizeof(strike->words),
                   "%u %% of packets lost, %u %% doubled, %u %% %u ms late", trouble.loss_percent,
                   trouble.double_percent, trouble.late_percent, trouble.late_ms);
}

static void slow(struct field *field, struct strike *strike)
{
    struct prng *prng = &field->prng;
    const struct net_trouble trouble = {
        .delay_ms = (uint32_t)prng_between(prng, 5, 150),
        .jitter_ms = (uint32_t)prng_below(prng, 50),
    };
    trouble_everywhere(field, &trouble);
    (void)snprintf(strike->words, sizeof(strike->words), "every packet %u to %u ms on its way",
                   trouble.delay_ms, trouble.delay_ms + trouble.jitter_ms);
}

static void narrow(struct field *field, struct strike *strike)
{
    const struct net_trouble trouble = {.bytes_per_s = 125000};
    unsigned node = strike_pick(field, strike, "1 Mbit/s to and from");
    for (unsigned i = 0; i <= field->cluster.count; i++) {
        if (i == node + 1) continue;
        net_link(field->net, i, node + 1, &trouble);
        net_link(field->net, node + 1, i, &trouble);
    }
}

static void reset(struct field *field, struct strike *strike)
{
    unsigned node = strike_pick(field, strike, "connections reset:");
    for (unsigned i = 0; i <= field->cluster.count; i++) {
        if (i == node + 1) continue;
        net_reset(field->net, i, node + 1);
        net_reset(field->net, node + 1, i);
    }
}

/* Links break one by one, and heal one by one in another order. */
static void swizzle(struct field *field, struct strike *strike)
{
    unsigned places = field->cluster.count + 1;
    unsigned links = places * places;
    uint64_t step = 2 * prng_below(&field->prng, links) + 1;
    static const struct net_trouble none;
    (void)snprintf(strike->words, sizeof(strike->words), "links broken and healed one by one");
    for (unsigned round = 0; round < 2; round++) {
        for (unsigned i = 0; i < links; i++) {
            unsigned link = (unsigned)((round == 0 ? i * step : (links - 1 - i) * 7) % links);
            unsigned from = link / places;
            unsigned to = link % places;
            if (from == to || from == 0 || to == 0) continue;
            if (round == 0) {
                net_cut(field->net, from, to);
            } else {
                net_link(field->net, from, to, &none);
            }
            pause_ms(60);
        }
    }
    net_heal(field->net);
}

const struct fault faults_network[] = {
    {"partition", "a random majority and the rest", LANE_NETWORK, NEEDS_NETWORK, partition_random,
     heal},
    {"partition-fixed", "the same two halves each time", LANE_NETWORK, NEEDS_NETWORK,
     partition_fixed, heal},
    {"partition-leader", "the leader in the minority", LANE_NETWORK, NEEDS_NETWORK,
     partition_leader, heal},
    {"partition-ring", "every node sees another majority", LANE_NETWORK, NEEDS_NETWORK,
     partition_ring, heal},
    {"isolate", "one node alone", LANE_NETWORK, NEEDS_NETWORK, isolate_one, heal},
    {"isolate-leader", "the leader alone", LANE_NETWORK, NEEDS_NETWORK, isolate_leader, heal},
    {"one-way", "a node that does not hear, or is not heard", LANE_NETWORK, NEEDS_NETWORK, one_way,
     heal},
    {"clients-off", "clients do not reach the leader", LANE_NETWORK, NEEDS_NETWORK, clients_off,
     heal},
    {"lossy", "packets lost, doubled, out of order", LANE_NETWORK, NEEDS_NETWORK, lossy, heal},
    {"slow", "packets delayed by up to 200 ms", LANE_NETWORK, NEEDS_NETWORK, slow, heal},
    {"narrow", "one node behind 1 Mbit/s", LANE_NETWORK, NEEDS_NETWORK, narrow, heal},
    {"reset", "connections reset with data on its way", LANE_NETWORK, NEEDS_NETWORK, reset, heal},
    {"swizzle", "links broken one by one, healed in another order", LANE_NETWORK, NEEDS_NETWORK,
     swizzle, NULL},
    {.name = NULL},
};
