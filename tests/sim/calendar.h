/* calendar.h - A simplified cron for the simulator. The expression is a period in milliseconds,
 * and every multiple of the period is due. */
#ifndef KTH_TESTS_SIM_CALENDAR_H
#define KTH_TESTS_SIM_CALENDAR_H

#include "node/interfaces/schedule_planner.h"

extern struct schedule_planner calendar_sim;

/* The first occurrence after @after_ms. */
uint64_t calendar_next(struct slice cron, uint64_t after_ms);

/* The last one before @before_ms. */
uint64_t calendar_last(struct slice cron, uint64_t before_ms);

/* Occurrences from @from_ms on, before @to_ms. Requires: 0 < @from_ms <= @to_ms. */
uint64_t calendar_count(struct slice cron, uint64_t from_ms, uint64_t to_ms);

#endif
