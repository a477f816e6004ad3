/* stored_args.h - Large args that are stored outside the state, as payloads.
 *
 * Such a job has JOB_ARGS_STORED set in args_raw, and an encoded struct payload_ref instead of its
 * args. No state change depends on whether a payload can be read. Owner thread only. */
#ifndef KTH_RAFT_FSM_PAYLOAD_STORED_ARGS_H
#define KTH_RAFT_FSM_PAYLOAD_STORED_ARGS_H

#include "raft_fsm/state/state.h"

/* Sets the payload of a new job whose args are large or are a reference already. */
void stored_args_set_slow_path(struct fsm *fsm, uint32_t slot, struct job *job,
                               const struct job_payload *payload);

/* Sets the payload of a new job, and passes large args to the store. */
static inline void stored_args_set(struct fsm *fsm, uint32_t slot, struct job *job,
                                   const struct job_payload *payload)
{
    if (payload->args.size < PAYLOAD_BYTES_MIN && !job_payload_is_stored(payload)) {
        job_set_payload(job, &fsm->cow, payload);
    } else {
        stored_args_set_slow_path(fsm, slot, job, payload);
    }
}

/* Returns true if a new job with @args_size bytes of args stays within the limit on payloads. */
static inline bool stored_args_fit(const struct fsm *fsm, size_t args_size, enum headroom headroom)
{
    uint64_t limit = fsm->core.payload_max_bytes;
    if (args_size < PAYLOAD_BYTES_MIN || limit == 0) return true;
    uint64_t most = fsm_limit_with(fsm, limit, headroom);
    uint64_t bytes = fsm_payload_bytes(fsm) + args_size;
    return bytes <= most || bytes - most <= fsm_exempt_bytes(fsm, USAGE_PAYLOAD_BYTES, limit);
}

/* Replaces the reference in @payload, which must be the stored payload of @job, with the args. The
 * args are valid until the next call. If they are missing or lost, they become empty. */
enum fsm_found stored_args_get(const struct fsm *fsm, const struct job *job,
                               struct job_payload *payload);

/* Works like stored_args_get(), and marks the response that is being encoded as incomplete if the
 * args are missing or lost. */
void stored_args_require(const struct fsm *fsm, const struct job *job, struct job_payload *payload);

/* Marks the response that is being encoded as incomplete, because of args that were @found so. */
static inline void stored_args_mark(const struct fsm *fsm, enum fsm_found found)
{
    if (found > *fsm->found) *fsm->found = found;
}

/* Replaces the incomplete response of @type, which starts at offset @begin of @out, with an error.
 * @job is the job that a query requested. It is NULL for a claim, which stays incomplete until the
 * node has snoozed the jobs whose args are lost. */
void stored_args_reject(const struct fsm *fsm, uint16_t type, const struct kth_id *job,
                        size_t begin, struct buffer *out);

/* Returns true if the response that was just encoded lacks args. The caller must then reject it. */
static inline bool stored_args_are_lacking(const struct fsm *fsm)
{
    return *fsm->found != FSM_FOUND_HERE;
}

/* Returns true if @job has no reference, or one that lies in the part of the stream that exists. */
bool stored_args_are_valid(const struct fsm *fsm, const struct job *job);

/* Returns what the store needs to know about @job, for which job_is_stored() is true. */
struct fsm_stored_job stored_args_describe(const struct job *job);

#endif
