/* linear.h - is there an order in which a queue could have done all this, one thing after the other, each between
 * its question and its answer? The search of Wing and Gong, with Lowe's memory of where it has been.
 *
 * What was never answered may have happened at any time after it was asked, or never. */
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
