/* imported_job.h - Computes how many attempts a job has left when it is imported from another
 * cluster. */
#ifndef KTH_RPC_JSON_IMPORTED_JOB_H
#define KTH_RPC_JSON_IMPORTED_JOB_H

#include <stdint.h>

#include "raft_fsm/base/limits.h"

/* The scheduled time of a job that must not run until an operator retries it. */
#define IMPORTED_JOB_NEVER_MS KTH_TIME_MS_MAX

/* Returns how many of the job's @max attempts are left, given that @ended attempts have finished.
 * If @runs is true, another attempt was running and counts as used.
 *
 * Returns 0 if the running attempt was the last. Its outcome is unknown, and only an operator may
 * grant another attempt. The caller therefore schedules the job for IMPORTED_JOB_NEVER_MS and then
 * cancels it. */
static inline uint16_t imported_job_attempts(uint16_t max, uint64_t ended, bool runs)
{
    uint64_t made = ended + runs;
    if (made < max) return (uint16_t)(max - made);
    return runs ? 0 : 1;
}

#endif
