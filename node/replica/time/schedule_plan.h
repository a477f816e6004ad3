/* schedule_plan.h - Decides what the leader proposes for a schedule that is due.
 *
 * Occurrences can be missed while there is no leader or the cluster is stopped. The schedule's
 * policy then decides whether to skip them, run only the latest, or run the most recent occurrences
 * one by one (at most KTH_SCHEDULE_CATCH_UP_MAX). One proposal covers at most PLAN_OCCURRENCES_MAX
 * occurrences, unless the schedule is an interval. If more occurrences remain, the schedule is due
 * again immediately. This module does no I/O except through the planner. */
#ifndef KTH_NODE_REPLICA_TIME_SCHEDULE_PLAN_H
#define KTH_NODE_REPLICA_TIME_SCHEDULE_PLAN_H

#include "node/interfaces/schedule_planner.h"
#include "raft_fsm/command/types/schedule_commands.h"
#include "raft_fsm/fsm.h"

#define PLAN_OCCURRENCES_MAX 1000u
/* The furthest that a change of time zone rules can move an occurrence. */
#define PLAN_MOVED_MS (3u * 3600 * 1000)
#define PLAN_DEFER_MS 60000u /* Retry interval if the next occurrence cannot be computed. */

/* Fills @fire_out with the command for @schedule. The name in the command points into @schedule.
 * @wall_ms must not be later than the timestamp of the next log entry. Returns the number of
 * occurrences examined, as a measure of cost. */
uint32_t schedule_plan(struct schedule_planner *planner, const struct fsm_schedule *schedule,
                       uint64_t wall_ms, struct command_schedule_fire *fire_out);

#endif
