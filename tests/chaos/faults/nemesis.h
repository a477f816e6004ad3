/* nemesis.h - Injects the faults of a set into a testbed, in an order determined by a seed. */
#ifndef KTH_TESTS_CHAOS_FAULTS_NEMESIS_H
#define KTH_TESTS_CHAOS_FAULTS_NEMESIS_H

#include "tests/chaos/faults/fault_sets.h"
#include "tests/chaos/faults/faults.h"

struct nemesis_tally {
    unsigned strikes;
    unsigned left_out; /* kinds of faults that this machine does not allow */
};

/* What the field must have for the faults of @set (NEEDS_...). */
unsigned nemesis_needs(const struct set *set);

/* False: @field does not have what @fault needs. */
bool nemesis_is_possible(const struct field *field, const struct fault *fault);

/* For @ms; then every fault is over and every node runs. Ends the test if a node ends by itself.
 * @verbose: says on stdout what strikes. */
void nemesis_run(struct field *field, const struct set *set, uint64_t ms, bool verbose,
                 struct nemesis_tally *tally_out);

#endif
