/* retention.h - Decides when finished jobs and batches are removed, and what counts toward the
 * limits. "Retention and eviction" in raft_fsm/README.md has the rules, and retention/ has the code.
 * Owner thread only. */
#ifndef KTH_RAFT_FSM_STATE_RETENTION_H
#define KTH_RAFT_FSM_STATE_RETENTION_H

#include "raft_fsm/command/command.h"
#include "raft_fsm/state/state.h"

/* --- Calls that keep the derived data current --- */

/* Call after a finished job has joined its queue's list, and after it has left that list. */
void retention_job_added(struct fsm *fsm, uint32_t slot, const struct job *job);
void retention_job_removed(struct fsm *fsm, uint32_t slot, const struct job *job);

/* Classifies a job that is about to join its list, if it has completed and holds a timed key. Keys
 * can fill a cluster steadily, so the usage report must show them before eviction starts. */
void retention_pin_key(const struct fsm *fsm, struct job *job);

void retention_update_pins(struct fsm *fsm, const struct job *job);

/* Call after an unfinished job was added, after a job has finished, and after a finished job was
 * retried. An unfinished job pins its dependencies, or the batch whose callback job it is. */
static inline void retention_needs_changed(struct fsm *fsm, const struct job *job)
{
    bool may_depend = job_is_finished(job) ? fsm->pins.records.used > 0 : job_may_have_options(job);
    if (may_depend || fsm->batches.by_job.count > 0) retention_update_pins(fsm, job);
}

/* Call after a finished job, which may be a callback job, was imported or removed. */
void retention_callback_changed(struct fsm *fsm, const struct kth_id *id);

/* Call after the original of the rerun @id has stopped linking to it. */
void retention_rerun_changed(struct fsm *fsm, const struct kth_id *id);

/* Call with -1 before and with 1 after a change to the size of a job that stays in its list. */
void retention_count_bytes(struct fsm *fsm, const struct job *job, int sign);

/* Call before and after a change to the link or the unmet dependencies of a cancelled job. */
void retention_edit_begin(struct fsm *fsm, uint32_t slot, const struct job *job);
void retention_edit_end(struct fsm *fsm, uint32_t slot, const struct job *job);

/* Call after a batch has finished, and before a finished batch is removed. */
void retention_batch_added(struct fsm *fsm, uint32_t slot);
void retention_batch_removed(struct fsm *fsm, uint32_t slot);

/* Call after the batch with @id was added, changed or removed. */
void retention_batch_changed(struct fsm *fsm, const struct kth_id *id);

/* Updates the queue's timers after its finished jobs or settings changed. */
void retention_changed(struct fsm *fsm, uint32_t slot);

/* Returns the class of a finished job without regard to pins and to jobs that wait for it. */
enum job_class retention_own_class(const struct job *job);

/* --- Removal --- */

/* Returns the wall time at which one of the next two functions has work, or UINT64_MAX. */
uint64_t retention_due_ms(const struct fsm *fsm);

/* Removes or classifies one job, or evicts one batch. Returns false if nothing is due. */
bool retention_step(struct fsm *fsm);

/* Removes a batch whose retention has ended, or renews it if it can be repaired. Returns false if there is none. */
bool retention_expire_batch(struct fsm *fsm);

/* Returns true if a limit is so near that removals must not be delayed. */
bool retention_capacity_is_low(const struct fsm *fsm);

/* Evict records if a new job or batch of @size bytes would exceed a limit. The work is proportional
 * to @size. Slots of finished records, and all pointers into the state, become invalid. */
void retention_evict_for_job(struct fsm *fsm, size_t size);
void retention_evict_for_batch(struct fsm *fsm, size_t size);

/* Returns true if a batch with @id was evicted within the dedup window. */
bool retention_remembers_batch(const struct fsm *fsm, const struct kth_id *id);

/* --- The limit on timed keys --- */

/* Adds @job to @sums, or subtracts it if @sign is -1, if it is unfinished and has a timed key that
 * outlasts the dedup window. A shorter key frees its job about as soon as a tombstone expires. */
void key_limit_add(const struct fsm *fsm, const struct job *job, int sign,
                   uint64_t sums[USAGE_MEASURE_COUNT]);

/* Call with each change of the state size by a job. */
static inline void key_limit_count(struct fsm *fsm, const struct job *job, int sign)
{
    if (job_may_have_options(job)) key_limit_add(fsm, job, sign, fsm->unfinished_keys);
}

/* Returns KTH_OK if @spec has no timed key, or if there is capacity for that key. Otherwise returns
 * KTH_ERR_LIMIT with a message in *@why. */
enum kth_status key_limit_check(const struct fsm *fsm, const struct job_spec *spec,
                                const char **why);

/* Returns true if completing the unfinished @job would let timed keys take the capacity for other
 * work. Admission cannot foresee the size of results, errors and histories. */
bool key_limit_is_exceeded(const struct fsm *fsm, const struct job *job, size_t result_size);

/* Drops the errors and the history of such a @job, which is between move_leave() and move_enter().
 * Returns the result to store: the marker of a dropped result, unless @result is smaller. */
struct slice key_limit_shed(struct fsm *fsm, struct job *job, struct slice result);

#endif
