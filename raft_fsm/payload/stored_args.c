#include "raft_fsm/payload/stored_args.h"

#include "raft_fsm/command/result.h"

#define WHY_LOST                                                                               \
    "the job's args are damaged on disk, and no reachable node has an intact copy: start all " \
    "nodes and retry, or cancel and delete job "

/* Appends the args to the payload stream, and gives the job their reference. */
static void set_stored(struct fsm *fsm, struct job *job, const struct job_payload *payload)
{
    uint8_t encoded[PAYLOAD_REF_BYTES];
    struct job_payload stored = *payload;
    struct payload_ref ref = payload_ref_of(fsm->core.stored_end, payload->args);
    if (fsm->store != NULL) fsm->store->put(fsm->store->context, ref.address, payload->args);
    fsm->core.stored_end += ref.size;
    payload_ref_encode(&ref, encoded);
    stored.args = slice_of(encoded, sizeof(encoded));
    stored.args_raw |= JOB_ARGS_STORED;
    job_set_payload(job, &fsm->cow, &stored);
}

void stored_args_set_slow_path(struct fsm *fsm, uint32_t slot, struct job *job,
                               const struct job_payload *payload)
{
    /* The limit is 0 below the feature level. A rerun passes the reference of the original job. */
    if (fsm->core.payload_max_bytes != 0 && !job_payload_is_stored(payload)) {
        set_stored(fsm, job, payload);
    } else {
        job_set_payload(job, &fsm->cow, payload);
    }
    if (job_is_stored(job)) payload_usage_add(&fsm->payloads, slot);
}

struct fsm_stored_job stored_args_describe(const struct job *job)
{
    return (struct fsm_stored_job){.id = job->id,
                                   .token = job->token,
                                   .lease_ms = job->held_lease_ms,
                                   .ref = job_stored_ref(job)};
}

enum fsm_found stored_args_get(const struct fsm *fsm, const struct job *job,
                               struct job_payload *payload)
{
    const struct fsm_store *store = fsm->store;
    const struct fsm_stored_job stored = stored_args_describe(job);
    const uint8_t *bytes = NULL;
    enum fsm_found found =
        store == NULL ? FSM_FOUND_MISSING : store->get(store->context, &stored, &bytes);
    bool is_here = found == FSM_FOUND_HERE;
    payload->args = is_here ? slice_of(bytes, stored.ref.size) : slice_of(NULL, 0);
    payload->args_raw = is_here ? payload->args_raw & ~JOB_ARGS_STORED : 0;
    return found;
}

void stored_args_require(const struct fsm *fsm, const struct job *job, struct job_payload *payload)
{
    stored_args_mark(fsm, stored_args_get(fsm, job, payload));
}

void stored_args_reject(const struct fsm *fsm, uint16_t type, const struct kth_id *job,
                        size_t begin, struct buffer *out)
{
    bool is_lost = *fsm->found == FSM_FOUND_LOST && job != NULL;
    *fsm->found = FSM_FOUND_HERE;
    if (out->failed) return;
    out->size = begin;
    if (is_lost) {
        char why[sizeof(WHY_LOST) - 1 + KTH_ID_TEXT_SIZE] = WHY_LOST;
        kth_id_format(job, why + sizeof(WHY_LOST) - 1);
        result_encode_status(out, type, KTH_ERR_CORRUPT, why);
    } else {
        result_encode_status(out, type, FSM_NEEDS_PAYLOADS,
                             "the job's args have not been read from disk yet");
    }
}

bool stored_args_are_valid(const struct fsm *fsm, const struct job *job)
{
    if (!job_is_stored(job)) return true;
    struct payload_ref ref = job_stored_ref(job);
    return payload_ref_is_valid(&ref, fsm->core.stored_end);
}

void fsm_use_store(struct fsm *fsm, const struct fsm_store *store)
{
    fsm->store = store;
}

struct fsm_payloads fsm_payloads(const struct fsm *fsm)
{
    return (struct fsm_payloads){.end = fsm->core.stored_end,
                                 .bytes = fsm_payload_bytes(fsm),
                                 .bytes_max = fsm->core.payload_max_bytes};
}

void fsm_each_stored_job(const struct fsm *fsm, fsm_stored_job_visitor each, void *context)
{
    if (fsm->payloads.bytes == 0) return;
    for (uint32_t slot = 0; slot < fsm->jobs.records.slot_count; slot++) {
        const struct job *job = pages_peek(&fsm->jobs.records, slot);
        if (job == NULL || job->state == 0 || !job_is_stored(job)) continue;
        const struct fsm_stored_job stored = stored_args_describe(job);
        each(context, &stored);
    }
}
