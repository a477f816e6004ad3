/* check.h - Checks a scenario's expectations about results, jobs, queues and lists. */
#ifndef KTH_TESTS_SCENARIO_CHECK_H
#define KTH_TESTS_SCENARIO_CHECK_H

#include "world.h"

/* Checks the result of a command against what follows "=>", and learns tokens from it. */
void check_result(struct world *world, const struct words *line, struct slice result);

/* The line "expect ...", without its first word. */
void check_expect(struct world *world, struct words *words);

#endif
