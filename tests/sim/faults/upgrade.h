/* upgrade.h - Simulates the rolling upgrade of a cluster that an older release bootstrapped. */
#ifndef KTH_TESTS_SIM_FAULTS_UPGRADE_H
#define KTH_TESTS_SIM_FAULTS_UPGRADE_H

#include <stdint.h>

struct sim;

struct upgrade {
    bool begun;       /* A node that starts from now on runs the new release. */
    uint64_t next;    /* The node that is restarted next. */
    uint64_t stopped; /* A bit for each node that waits for its restart. */
};

/* Call before the first node starts. Does nothing if the plan has no old release. */
void upgrade_start(struct sim *sim);

/* Returns the feature level that the administrator asks for, even if a member does not allow it. */
uint32_t upgrade_level_wanted(const struct sim *sim);

#endif
