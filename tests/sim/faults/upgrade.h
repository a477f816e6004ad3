/* upgrade.h - Simulates the rolling upgrade of a cluster that an older release bootstrapped. */
#ifndef KTH_TESTS_SIM_FAULTS_UPGRADE_H
#define KTH_TESTS_SIM_FAULTS_UPGRADE_H

#include <stdbool.h>
#include <stdint.h>

struct sim;

struct upgrade {
    bool begun;    /* who starts from now on is of the new release */
    uint64_t next; /* the node whose turn it is to be stopped */
};

/* Before the first node starts. Nothing happens if the plan has no old release. */
void upgrade_start(struct sim *sim);

/* The highest feature level that all nodes know, now and after each restart. */
uint32_t upgrade_level_known(const struct sim *sim);

#endif
