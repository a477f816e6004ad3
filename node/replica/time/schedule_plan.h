/* schedule_plan.h - what a leader proposes for a schedule that has come due: pure but for the calendar.
 *
 * Occurrences that are dealt with late, because nobody led or the cluster stood still, are treated by
 * the schedule's rule: skip them, run the latest, or run the latest KTH_SCHEDULE_CATCH_UP_MAX one by
 * one. At most PLAN_LOOK_MAX are looked at for one proposal; what is left is due again at once. */
#ifndef KTH_NODE_REPLICA_TIME_SCHEDULE_PLAN_H
#define KTH_NODE_REPLICA_TIME_SCHEDULE_PLAN_H

#include "node/interfaces/planner.h"
#include "raft_fsm/command/types/schedule_commands.h"
#include "raft_fsm/fsm.h"

#define PLAN_LOOK_MAX 1000u
#define PLAN_MOVED_MS (3u * 3600 * 1000) /* by so much the rules of a zone may move an occurrence */
#define PLAN_DEFER_MS 60000u /* after so long a leader that could not tell looks again */

/* Fills @fire_out, whose name is that of @schedule. @wall_ms: the clock that the next entry gets, or an
 * earlier one. Returns how many occurrences were looked at, which is what it costs. */
uint32_t schedule_plan(struct planner *calendar, const struct fsm_schedule *schedule,
                       uint64_t wall_ms, struct command_schedule_fire *fire_out);

#endif
