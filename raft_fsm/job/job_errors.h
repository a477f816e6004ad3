/* job_errors.h - A job's most recent errors. A job keeps at most KTH_ERRORS_MAX errors of
 * KTH_REASON_MAX bytes each, so repeated failures cannot make it grow without limit. */
#ifndef KTH_RAFT_FSM_JOB_JOB_ERRORS_H
#define KTH_RAFT_FSM_JOB_JOB_ERRORS_H

#include "raft_fsm/command/types/error_worker.h"
#include "raft_fsm/job/job_record.h"

/* Each entry in job->errors is u64 at_ms, u32 attempt and two u16 sizes, followed by the reason and the encoded struct error_worker. */
#define JOB_ERROR_BYTES 16u

/* Appends an error, truncating @reason at a UTF-8 character boundary. Drops the oldest error if the
 * job already has KTH_ERRORS_MAX. */
void job_errors_add(struct job *job, struct cow *cow, uint64_t at_ms, uint32_t attempt,
                    struct slice reason);

/* Appends an error like job_errors_add(), and shortens the older errors to KTH_REASON_OLD_MAX bytes.
 * If @is_state_full, shortens the new error to KTH_REASON_FULL_MAX bytes, and drops the oldest errors
 * until the errors take no more memory than before. The new error is always kept, but loses its encoded @worker in a full state. */
void job_errors_add_short(struct job *job, struct cow *cow, const struct kth_job_error *error,
                          struct slice worker, bool is_state_full);

/* Appends an error like job_errors_add_short() in a full state, but never takes more memory than
 * before. A job without errors only counts the error as dropped. */
void job_errors_add_in_place(struct job *job, struct cow *cow, const struct kth_job_error *error);

/* Reads the next error from @entries. Returns false at the end or if the entry is malformed. */
bool job_errors_next(struct reader *entries, struct kth_job_error *error_out);

struct job_error {
    uint64_t at_ms;
    struct slice reason;
};

/* Returns the most recent error, or a zeroed struct if there is none. */
struct job_error job_errors_last(const struct job *job);

/* Returns true if a merge has cancelled @job only because the job may have run already, and the job
 * has not been retried since. */
bool job_is_held(const struct job *job);

/* The error with which a dump marks a replaced job. */
#define JOB_ERROR_REPLACED "replaced by a newer job"

/* Returns true if a newer job with the same unique key has cancelled @job. */
bool job_is_replaced(const struct job *job);

/* Appends the error that makes a cancelled job a duplicate of the job @holder. */
void job_errors_add_duplicate(struct job *job, struct cow *cow, uint64_t at_ms,
                              const struct kth_id *holder);

/* Returns true if @reason is such an error, and sets *@holder_out to the job that it names. */
bool job_error_names_holder(struct slice reason, struct kth_id *holder_out);

/* Returns true if @job was cancelled as a duplicate and has never been retried. Then sets
 * *@holder_out to the job that held the unique key. */
bool job_is_duplicate(const struct job *job, struct kth_id *holder_out);

/* Fills in the errors of @view. The reasons point into the job's blob. */
void job_errors_view(const struct job *job, struct kth_job *view);

/* Appends the encoded worker of each error as a slice16. */
void job_errors_put_workers(const struct job *job, struct buffer *to);

/* Returns the total size of the encoded workers. */
uint64_t job_errors_worker_bytes(const struct job *job);

#endif
