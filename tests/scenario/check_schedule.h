/* check_schedule.h - Checks a scenario's expectations about schedules. */
#ifndef KTH_TESTS_SCENARIO_CHECK_SCHEDULE_H
#define KTH_TESTS_SCENARIO_CHECK_SCHEDULE_H

#include "world.h"

/* => created, changed or same: what became of a schedule, or of a user */
void check_what_was_set(const struct words *line, uint8_t what);

/* schedule ... => created, changed or same */
void check_schedule_set(const struct words *line, struct slice body);

/* Looks the schedule up; false: there is none. The row points into @answer. */
bool ask_schedule(struct world *world, struct slice name, struct buffer *answer,
                  struct schedule_row *row_out);

/* expect schedule NAME [jobs=N] [last=OUTCOME] [job=JOB] */
void expect_schedule(struct world *world, struct words *words);

#endif
