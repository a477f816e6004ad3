/* schedule_planner.h - The interface through which the replica computes the next run of a schedule.
 *
 * The result depends on the host's time zone files, so neither the replica nor the state machine
 * evaluates cron expressions. node/cron/calendar.h implements this interface with the host's files,
 * and the simulator has its own implementation.
 *
 * Called on the event-loop thread. A call may block while it reads a small file. */
#ifndef KTH_NODE_INTERFACES_SCHEDULE_PLANNER_H
#define KTH_NODE_INTERFACES_SCHEDULE_PLANNER_H

#include <stdint.h>

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/status.h"
#include "rpc/net/error.h"

struct schedule_planner {
    void *context;
    /* Computes the first time after @after_ms (milliseconds since the Unix epoch) that matches
     * @cron in @zone. Returns KTH_ERR_NOT_FOUND if there is no such time, or KTH_ERR_INVALID if
     * @cron or @zone is malformed. Any other error means that this host cannot compute the time
     * now, for example because a zone file is missing or corrupt. Every error puts a message in
     * @err. */
    enum kth_status (*next)(void *context, struct slice cron, struct slice zone, uint64_t after_ms,
                            uint64_t *next_ms_out, struct error *err);
    /* Returns the constant time between the occurrences of @cron, or 0 if @cron is not an interval.
     * NULL if the planner has no intervals. */
    uint64_t (*interval_ms)(struct slice cron);
};

#endif
