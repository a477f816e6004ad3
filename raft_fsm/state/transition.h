/* transition.h - the only place that changes a job: it keeps lists, heaps, counters, history, digest and
 * the size of the state in step, as transition_*.h do for all else.
 *
 * Nothing here refuses: the caller has checked that the move is allowed. Owner's thread. */
#ifndef KTH_RAFT_FSM_STATE_TRANSITION_H
#define KTH_RAFT_FSM_STATE_TRANSITION_H

#include "raft_fsm/command/command.h"
#include "raft_fsm/state/state.h"

/* Stores a new job, scheduled or available, in @queue; returns its slot. Requires: the id is new. */
uint32_t transition_enqueue(struct fsm *fsm, const struct job_spec *spec, uint64_t content_hash,
                            uint32_t queue);

/* What enqueueing @spec adds to the size of the state. */
uint64_t transition_enqueue_cost(const struct job_spec *spec);

/* claimable -> executing, under a new token. */
struct claim {
    uint32_t session; /* slot */
    uint64_t claim_no;
    uint32_t lease_ms; /* 0: the job's own */
};
void transition_claim(struct fsm *fsm, uint32_t slot, const struct claim *claim);

/* executing -> completed, also if a cancel was requested. */
void transition_complete(struct fsm *fsm, uint32_t slot, struct slice result);

/* executing -> retryable, discarded, or cancelled if that was requested. Counts as an attempt. */
struct failure {
    uint8_t event; /* KTH_EVENT_FAILED, _LEASE_EXPIRED or _SESSION_LOST */
    bool permanent;
    bool has_delay; /* delay_ms holds instead of the backoff */
    uint64_t delay_ms;
    struct slice reason;
};
void transition_fail(struct fsm *fsm, uint32_t slot, const struct failure *failure);

/* executing -> cancelled: its worker stopped because it was asked to. No attempt is counted, as in
 * the two below. */
void transition_confirm_cancel(struct fsm *fsm, uint32_t slot);

/* executing -> scheduled, or cancelled if that was requested. */
void transition_snooze(struct fsm *fsm, uint32_t slot, uint64_t delay_ms);

/* executing -> available, or cancelled if that was requested. @end is JOB_END_RELEASE or _LOST. */
void transition_release(struct fsm *fsm, uint32_t slot, enum job_end end);

/* scheduled -> available; retryable becomes claimable. */
void transition_due(struct fsm *fsm, uint32_t slot);

/* scheduled behind others: the one at @place in its list no longer keeps it waiting. After the last of
 * them it is available, or scheduled if its time has not come. */
void transition_unwait(struct fsm *fsm, uint32_t slot, uint32_t place);

/* scheduled, available or retryable -> cancelled. */
void transition_cancel(struct fsm *fsm, uint32_t slot);

/* retryable, discarded or cancelled -> available. A job that had finished counts its attempts anew
 * unless @keep_attempts. */
void transition_retry(struct fsm *fsm, uint32_t slot, bool keep_attempts);

/* scheduled, available or retryable: another place to wait, at its end. */
struct job_change {
    uint32_t queue; /* slot */
    uint16_t priority;
    bool has_schedule;
    uint64_t schedule_ms; /* at or before now: claimable at once */
};
void transition_change(struct fsm *fsm, uint32_t slot, const struct job_change *change);

/* executing: notes the request for its worker. */
void transition_request_cancel(struct fsm *fsm, uint32_t slot);

/* executing: the lease is @lease_ms long and begins anew. */
void transition_extend(struct fsm *fsm, uint32_t slot, uint32_t lease_ms);

/* executing: @progress is {u8 percent, note}; it goes when the job leaves that state. */
void transition_progress(struct fsm *fsm, uint32_t slot, struct slice progress);

/* finished -> gone: the id is remembered. From level 2 on @slot is free, unless others wait for the job. */
void transition_remove(struct fsm *fsm, uint32_t slot);

/* gone -> nothing. */
void transition_forget(struct fsm *fsm, uint32_t slot);

/* Puts a job whose record is complete into all lists and heaps, and counts it. For a restore, in the
 * order of the stamps; else called by the functions above. */
void transition_index(struct fsm *fsm, uint32_t slot);

#endif
