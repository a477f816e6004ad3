/* split_brain.h - A final phase for some seeds, in which a lost region returns. One node is
 * isolated and forced into a new cluster while the others keep running, and clients use both
 * clusters. The links are then restored one at a time. */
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
