/* split_brain.h - what follows a run in some of the seeds: a lost region that comes back. One node is cut off and made a cluster of
 * its own, the others go on, and clients know all of them. Then the links are mended, one after the other. */
#ifndef KTH_TESTS_SIM_FAULTS_SPLIT_BRAIN_H
#define KTH_TESTS_SIM_FAULTS_SPLIT_BRAIN_H

#include "tests/support/cluster_mem.h"

struct sim;
struct shot;

struct split {
    bool on; /* there are two histories from now on: nobody is to compare them */
    struct prng prng;
    uint64_t forced;
    uint64_t old_id; /* of the cluster */
    uint64_t new_id;
    uint64_t old; /* a bit for each node of it that is left */
    uint64_t mended_ms[CLUSTER_NODES_MAX +
                       1]; /* when the node and the forced one reach each other again */
    uint64_t heard_ms;     /* when the first of them heard of it; 0: none has */
    struct shot *shots;
    uint32_t count;
};

/* Requires: all has ended, and the promises of the run were looked at. */
void split_run(struct sim *sim);

/* After the cluster has gone. */
void split_release(struct split *split);

#endif
