/* imported_job.h - the rule for the attempts of a job that another cluster showed, and with which this one goes on. Pure. */
#ifndef KTH_RPC_JSON_IMPORTED_JOB_H
#define KTH_RPC_JSON_IMPORTED_JOB_H

#include <stdbool.h>
#include <stdint.h>

#include "raft_fsm/base/limits.h"

/* When a job is due that must not run until somebody retries it. */
#define OLD_JOB_NEVER_MS KTH_TIME_MS_MAX

/* What is left of @max attempts, of which @ended are over. One that was running counts as made.
 * 0: that was the last one. Nobody knows how it ended, and only a person may give the job one more. So it is stored for
 * OLD_JOB_NEVER_MS, and cancelled. */
static inline uint16_t old_job_attempts(uint16_t max, uint64_t ended, bool runs)
{
    uint64_t made = ended + runs;
    if (made < max) return (uint16_t)(max - made);
    return runs ? 0 : 1;
}

#endif
