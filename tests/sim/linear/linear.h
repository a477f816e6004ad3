/* linear.h - A linearizability checker that uses the Wing and Gong search with Lowe's
 * memoization. It looks for a valid sequential order in which each operation takes effect
 * between its request and its response.
 *
 * An operation without a response may take effect at any time after its request, or never. */
#ifndef KTH_TESTS_SIM_LINEAR_LINEAR_H
#define KTH_TESTS_SIM_LINEAR_LINEAR_H

#include <stddef.h>

#include "tests/sim/linear/linear_model.h"

#define LINEAR_OPS_MAX 1024u

enum linear_verdict {
    LINEAR_YES,
    LINEAR_NO,
    LINEAR_UNDECIDED, /* the search took more than @steps_max */
};

/* @ops in the order of their begin, at most LINEAR_OPS_MAX. *@stuck_out, if the verdict is LINEAR_NO: the answered
 * op that no order could place, of the one that came furthest. */
enum linear_verdict linear_check(const struct linear_op *ops, size_t count, size_t steps_max,
                                 size_t *stuck_out);

#endif
