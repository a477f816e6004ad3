/* fault_sets.h - Named fault combinations: our own, and those from the Jepsen tests of dqlite
 * and RabbitMQ. */
#ifndef KTH_TESTS_CHAOS_FAULTS_FAULT_SETS_H
#define KTH_TESTS_CHAOS_FAULTS_FAULT_SETS_H

#include <stdint.h>

struct set {
    const char *name;   /* "dqlite/kill": its family stands first */
    const char *faults; /* names with commas between them; "": none */
    unsigned nodes;
    unsigned seconds; /* as its authors run it, if it is of others */
    /* Between two faults of a lane, and how long each lasts. */
    uint32_t gap_ms_min;
    uint32_t gap_ms_max;
    uint32_t hold_ms_min;
    uint32_t hold_ms_max;
    unsigned poll_percent; /* of the workers: see harness/ledger.h */
    unsigned dead_percent; /* of the jobs */
    bool canary;           /* jobs must get lost, and the run must see it */
};

/* The list ends with a name that is NULL. */
extern const struct set sets_all[];

/* True if @set is meant by @pattern: "all" (but for canaries), a family ("dqlite"), or a name. */
bool set_matches(const struct set *set, const char *pattern);

/* True if @fault is among the set's. */
bool set_has(const struct set *set, const char *fault);

#endif
