/* check_batch.h - Checks a scenario's expectations about batches. */
#ifndef KTH_TESTS_SCENARIO_CHECK_BATCH_H
#define KTH_TESTS_SCENARIO_CHECK_BATCH_H

#include "world.h"

/* The result of "batch", "close" and "cancel_batch": the state. */
void check_batch_row(const struct words *line, struct result_header header);

/* expect batch NAME state=closed members=3 completed=1 cancelled=0 discarded=1 failed=a,b; or gone */
void expect_batch(struct world *world, struct words *words);

void expect_before(struct world *world, struct words *words);

#endif
