/* history_check.h - Runs the simulator's checkers on a real client history and the committed
 * log. */
#ifndef KTH_TESTS_CHAOS_USERS_HISTORY_CHECK_H
#define KTH_TESTS_CHAOS_USERS_HISTORY_CHECK_H

#include "tests/sim/sim.h"

struct judge_options {
    const char *data;       /* Data directory of a stopped node that has its complete log. */
    uint64_t index;         /* that all nodes had applied in the end... */
    uint64_t digest;        /* ...and came to */
    bool clocks_were_right; /* the stamps in the log are true times */
};

/* What it finds is said with sim_fail(). */
void judge(struct sim *sim, const struct judge_options *options);

#endif
