/* calendar.h - what the replica asks when a schedule is to run next: cron text and zone files are
 * matters of the machine, so they stay out of the replica as they stay out of the state machine.
 *
 * node/cron/calendar.h gives one for the zone files of the machine; a simulator brings its own. Loop
 * thread; may block for as long as it takes to read a small file. */
#ifndef KTH_NODE_INTERFACES_PLANNER_H
#define KTH_NODE_INTERFACES_PLANNER_H

#include <stdint.h>

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/status.h"
#include "rpc/net/error.h"

struct planner {
    void *context;
    /* The first time after @after_ms (ms since the epoch) at which @cron comes due in @zone.
     * KTH_ERR_NOT_FOUND: it will not come due any more. KTH_ERR_INVALID: @cron or @zone is nothing
     * that anybody could read. Anything else: this machine cannot tell now (a zone file is missing or
     * damaged). @err has words unless it is KTH_OK. */
    enum kth_status (*next)(void *context, struct slice cron, struct slice zone, uint64_t after_ms,
                            uint64_t *next_ms_out, struct error *err);
};

#endif
