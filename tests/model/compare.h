/* compare.h - Compares the state machine with the reference model, ignoring error messages.
 *
 * On a mismatch, each function prints the difference to stderr and returns false. */
#ifndef KTH_TESTS_MODEL_COMPARE_H
#define KTH_TESTS_MODEL_COMPARE_H

#include "tests/model/model.h"

/* Compares the results of one log entry. */
bool compare_results(struct slice fsm_results, struct slice model_results);

/* Queues in which a job became claimable since the last call, and when a tick is due. */
bool compare_signals(struct fsm *fsm, struct model *model);

/* Everything that queries can tell: each job, each list in its order and by pages of every size,
 * queues, sessions, counts. */
bool compare_views(const struct fsm *fsm, const struct model *model);

/* Events from the oldest that is kept, all and those of one state and of one job. */
bool compare_events(const struct fsm *fsm, const struct model *model);

/* Batches alone: each, and the pages. */
bool compare_batches(const struct fsm *fsm, const struct model *model);

/* The links and unmet dependencies of all jobs, which must be the same jobs in both. */
bool compare_links(const struct fsm *fsm, const struct model *model);

/* The groups of each queue, and what blocks them. */
bool compare_groups(const struct fsm *fsm, const struct model *model);

/* What came before a job. */
bool compare_before(const struct fsm *fsm, const struct model *model);

/* Users alone, and their tokens. */
bool compare_users(const struct fsm *fsm, const struct model *model);

/* Schedules alone: each, the pages, and which are due. */
bool compare_schedules(const struct fsm *fsm, const struct model *model);

#endif
