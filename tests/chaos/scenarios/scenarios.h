/* scenarios.h - Chaos scenarios that measure a result against a target, such as "chaos_main r4".
 *
 * tests/chaos/README.md lists the targets. A scenario prints its result and whether the target
 * was met. As in all chaos tests, a lost or duplicated job ends the process. */
#ifndef KTH_TESTS_CHAOS_SCENARIOS_SCENARIOS_H
#define KTH_TESTS_CHAOS_SCENARIOS_SCENARIOS_H

#include <stdint.h>

#include "tests/chaos/testbed.h"
#include "tests/integration/harness/ledger.h"

struct bar_options {
    uint64_t seed;
    unsigned count; /* of kills, cuts, jobs, seconds: what `unit` says */
    bool verbose;
};

struct bar {
    const char *name; /* "r4" */
    const char *help;
    const char *unit;  /* what is counted */
    unsigned count;    /* of the full measurement */
    unsigned count_ms; /* how long one of them may take at most, for the time limit */
    bool (*run)(const struct bar_options *options); /* false: missed */
};

/* Each list ends with a name that is NULL. */
#define BARS_LISTS 9u
extern const struct bar *const bars_lists[BARS_LISTS];
extern const struct bar bars_failover[];
extern const struct bar bars_disk[];
extern const struct bar bars_load[];
extern const struct bar bars_leases[];
extern const struct bar bars_groups[];
extern const struct bar bars_distance[];
extern const struct bar bars_members[];
extern const struct bar bars_region[];
extern const struct bar bars_soak[]; /* "bars" does not mean these */

const struct bar *bars_find(const char *name);

/* ---- What the files of bars share ---- */

/* Three nodes that run and have a leader. @conf: further settings. */
void bar_field(struct field *field, const struct bar_options *options, const char *conf);

/* @count jobs that are never done, with arguments of @args_size bytes, in a queue of their own. */
void bar_fill(const struct field *field, unsigned count, size_t args_size);

/* Starts a load, and waits until it makes progress. */
void bar_load(struct ledger *ledger, const struct field *field, unsigned producers,
              unsigned workers, uint32_t pause_us);

/* The end of every bar with a ledger: all jobs done, once, the nodes equal, no traces of a crash. */
void bar_end(struct field *field, struct ledger *ledger);

/* Prints "r4     ... : met" or "MISSED", and returns @met. */
bool bar_say(const char *name, bool met, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* The highest term that a node knows: its rise counts elections. */
uint64_t field_term(struct field *field);

#endif
