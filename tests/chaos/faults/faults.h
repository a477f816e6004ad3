/* faults.h - The named faults that can be injected into a testbed. Each has a start, a duration
 * and an end.
 *
 * Faults are grouped into lanes. Different lanes run concurrently; the faults of one lane run in
 * sequence. */
#ifndef KTH_TESTS_CHAOS_FAULTS_FAULTS_H
#define KTH_TESTS_CHAOS_FAULTS_FAULTS_H

#include "tests/chaos/testbed.h"

enum fault_lane { LANE_PROCESS, LANE_NETWORK, LANE_DISK, LANE_CLOCK, LANE_CLUSTER, LANE_COUNT };

#define NEEDS_NETWORK 1u /* places in a network of their own */
#define NEEDS_DISKS   2u /* small disks */
#define NEEDS_POWER   4u /* a diary of what is not synced */

struct strike { /* one fault as it strikes */
    const struct fault *fault;
    uint32_t nodes; /* a bit for each node that is hit */
    char words[96]; /* what was done, for people */
};

struct fault {
    const char *name;
    const char *help;
    enum fault_lane lane;
    unsigned needs;
    void (*begin)(struct field *field, struct strike *strike);
    void (*end)(struct field *field, struct strike *strike); /* NULL: it is over at once */
};

/* All faults, in lists that end with a name that is NULL. */
#define FAULTS_LISTS 4u
extern const struct fault *const faults_lists[FAULTS_LISTS];

/* NULL: there is none of that name. */
const struct fault *faults_find(const char *name);

/* The leader by what the nodes that run say; any node if none leads. */
unsigned field_leader(struct field *field);

/* Waits until node @node says that it knows a leader. False: it did not within @ms. */
bool field_wait_joined(struct field *field, unsigned node, uint64_t ms);

/* Waits until `kathikon cluster wait` finds all nodes ready, so that one of them may stop. A
 * timeout fails the test. */
void field_wait_ready(const struct field *field);

#endif
