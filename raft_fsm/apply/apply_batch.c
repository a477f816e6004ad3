/* apply_batch.c - Commands that open, close, cancel and delete batches, and the rules for joining a
 * batch. */
#include "raft_fsm/apply/batch_cancel.h"
#include "raft_fsm/apply/commands.h"
#include "raft_fsm/command/job_compare.h"
#include "raft_fsm/state/retention.h"
#include "raft_fsm/state/transition_batch.h"
#include "raft_fsm/state/transition_tombstone.h"
#include "raft_fsm/view/view.h"

#define WHY_NONE "no batch has that id"

/* Returns true if the batch was cancelled. Feature level 1 cannot cancel batches, so at that level
 * the `need` and `when` values that mark a cancelled batch have no special meaning. */
static bool was_cancelled(const struct fsm *fsm, const struct batch *batch)
{
    return fsm_has(fsm, FEATURE_BATCH_CANCEL) && batch_was_cancelled(batch->need, batch->when);
}

uint32_t batch_of_member_lease(const struct fsm *fsm, const struct batch_member_lease *member_lease)
{
    uint32_t member = SLOT_NONE;
    if (lease_find(fsm, &member_lease->member, member_lease->token, JOB_END_NONE, &member) !=
        KTH_OK) {
        return SLOT_NONE;
    }
    const struct job *job = job_at(&fsm->jobs, member);
    return (job->flags & JOB_FLAG_MEMBER) != 0 ? transition_batch_of(fsm, job) : SLOT_NONE;
}

enum headroom lease_headroom(const struct fsm *fsm, const struct batch_member_lease *lease)
{
    uint32_t slot = SLOT_NONE;
    bool is_running = lease_find(fsm, &lease->member, lease->token, JOB_END_NONE, &slot) == KTH_OK;
    return is_running ? HEADROOM_JOBS : HEADROOM_NONE;
}

bool fsm_has_headroom(const struct fsm *fsm, const struct command *command)
{
    const struct batch_member_lease *lease = NULL;
    if (command->type == COMMAND_BATCH_ADD) lease = &command->batch_add.member_lease;
    if (command->type == COMMAND_BATCH_OPEN) lease = &command->batch_open.member_lease;
    return lease != NULL && fsm_has(fsm, FEATURE_HEADROOM) &&
           lease_headroom(fsm, lease) != HEADROOM_NONE;
}

enum kth_status batch_admits(const struct fsm *fsm, const struct kth_id *id, uint32_t inside,
                             const char **why_out)
{
    uint32_t slot = batch_table_find(&fsm->batches, id);
    if (slot == SLOT_NONE) {
        *why_out = WHY_NONE;
        return KTH_ERR_NOT_FOUND;
    }
    const struct batch *batch = batch_at(&fsm->batches, slot);
    bool awaits_cancel = transition_batch_awaits_cancel(fsm, batch);
    bool cancelled = awaits_cancel || was_cancelled(fsm, batch);
    if (batch->state == BATCH_OPEN ? !awaits_cancel : slot == inside && !cancelled) return KTH_OK;
    *why_out =
        cancelled ? "the batch was cancelled"
        : batch_has_ended(batch)
            ? "the batch has already finished"
            : "the batch is closed; only a worker that is running one of its members can add to it";
    return KTH_ERR_STATE;
}

static void put_row(const struct fsm *fsm, uint16_t type, uint32_t slot, struct buffer *out)
{
    size_t begin = result_begin(out, type);
    view_batch_put(fsm, slot, COMMAND_VERSION, NULL, out);
    result_end(out, begin);
}

static bool is_same(const struct fsm *fsm, const struct batch *batch,
                    const struct command_batch_open *open)
{
    bool same =
        batch->need == open->need &&
        (open->is_when_default ? batch->when != BATCH_WHEN_FAILED : batch->when == open->when);
    if ((batch->patient != 0) != open->patient) return false;
    /* Compare the owners only if both the stored batch and the request have an owner. A batch
     * opened before feature level 3 has no owner, and neither does a request from a user who may
     * enqueue to all queues. */
    struct slice owner = batch_owner(batch);
    if (owner.size > 0 && open->owner.size > 0 && !slice_equal(owner, open->owner)) return false;
    return (same || was_cancelled(fsm, batch)) && kth_id_equal(&batch->outer, &open->outer) &&
           slice_equal(batch_note(batch), open->note) &&
           job_compare_templates(batch_job(batch), open->job, fsm->core.level);
}

bool fsm_batch_is_same(const struct fsm *fsm, const struct command_batch_open *open)
{
    uint32_t slot = batch_table_find(&fsm->batches, &open->id);
    return slot != SLOT_NONE && is_same(fsm, batch_at(&fsm->batches, slot), open);
}

/* Returns true if the batch in @slot has failed or its callback job has not completed, and a new
 * batch has taken the id of its removed outer batch. The new batch would succeed without it. */
static bool is_left_from_earlier_batch(const struct fsm *fsm, uint32_t slot)
{
    const struct batch *batch = batch_at(&fsm->batches, slot);
    if (kth_id_is_zero(&batch->outer) || !fsm_has(fsm, FEATURE_RETENTION_CLASSES)) return false;
    uint32_t outer = batch_table_find(&fsm->batches, &batch->outer);
    if (outer == SLOT_NONE || batch_at(&fsm->batches, outer)->number < batch->number) return false;
    const struct kth_id id = batch_job_id(&batch->id);
    uint32_t callback = job_table_find(&fsm->jobs, &id);
    uint8_t state = callback == SLOT_NONE ? JOB_GONE : job_at(&fsm->jobs, callback)->state;
    return batch->state == BATCH_FAILED || (state != KTH_JOB_COMPLETED && state != JOB_GONE);
}

/* Checks that the batch and its callback job can be stored. Returns KTH_OK, or an error with a
 * message in *@why. */
static enum kth_status check_capacity(const struct fsm *fsm, const struct command_batch_open *open,
                                      const char **why)
{
    if (retention_remembers_batch(fsm, &open->id)) {
        *why =
            "the id belonged to a batch that has finished and was removed recently; use a new id";
        return KTH_ERR_CONFLICT;
    }
    if (fsm->batches.records.used >= fsm->options.batches_max) {
        *why = fsm->ended.count > fsm->batches.records.used / 2
                   ? "the limit of 100000 batches has been reached; delete finished batches"
                   : "the limit of 100000 batches has been reached, mostly by unfinished batches: "
                     "close or cancel them, and run their callback jobs";
        return KTH_ERR_BATCHES;
    }
    uint64_t cost = batch_cost_of(open->note.size + open->owner.size, open->job.size, true);
    *why = state_size_error(fsm, cost, lease_headroom(fsm, &open->member_lease));
    if (*why != NULL) return KTH_ERR_MEMORY;
    if (open->job.size == 0) return KTH_OK;
    struct kth_id job = batch_job_id(&open->id);
    if (id_is_known(fsm, &job)) {
        *why = "the id belonged to an earlier batch whose callback job still exists or was "
               "removed recently; use a new id";
        return KTH_ERR_CONFLICT;
    }
    *why = job_count_error(fsm);
    if (*why != NULL) return KTH_ERR_LIMIT;
    if (queue_table_count(&fsm->queues) + fsm->reserved >= KTH_QUEUES_MAX) {
        *why = "the limit of 1000000 queues has been reached; delete unused queues";
        return KTH_ERR_QUEUES;
    }
    return KTH_OK;
}

void apply_batch_open(struct fsm *fsm, const struct command *command, struct buffer *out)
{
    const struct command_batch_open *open = &command->batch_open;
    const char *why = NULL;
    if (command_min_level(open->job) > fsm->core.level) {
        result_encode_status(out, command->type, KTH_ERR_VERSION, WHY_LEVEL);
        return;
    }
    uint32_t outer = SLOT_NONE;
    uint32_t slot = batch_table_find(&fsm->batches, &open->id);
    if (slot != SLOT_NONE) {
        if (!is_same(fsm, batch_at(&fsm->batches, slot), open)) {
            result_encode_status(out, command->type, KTH_ERR_CONFLICT,
                                 "the id is already used by a different batch");
        } else if (is_left_from_earlier_batch(fsm, slot)) {
            result_encode_status(out, command->type, KTH_ERR_STATE,
                                 "the batch or its callback job failed in an earlier outer batch "
                                 "with this id; use a new key for the outer batch");
        } else {
            put_row(fsm, command->type, slot, out);
        }
        return;
    }
    retention_evict_for_batch(fsm, open->note.size + 2 * open->job.size);
    enum kth_status status = check_capacity(fsm, open, &why);
    if (status == KTH_OK && !kth_id_is_zero(&open->outer)) {
        status =
            batch_admits(fsm, &open->outer, batch_of_member_lease(fsm, &open->member_lease), &why);
        outer = batch_table_find(&fsm->batches, &open->outer);
    }
    if (status == KTH_OK && outer != SLOT_NONE &&
        batch_at(&fsm->batches, outer)->depth >= KTH_BATCH_DEPTH_MAX) {
        status = KTH_ERR_INVALID;
        why = "batches can be nested at most 8 deep";
    }
    if (status != KTH_OK) {
        result_encode_status(out, command->type, status, why);
        return;
    }
    put_row(fsm, command->type, transition_batch_open(fsm, open, outer), out);
}

void apply_batch_close(struct fsm *fsm, const struct command *command, struct buffer *out)
{
    uint32_t slot = batch_table_find(&fsm->batches, &command->batch_id.id);
    if (slot == SLOT_NONE) {
        result_encode_status(out, command->type, KTH_ERR_NOT_FOUND, WHY_NONE);
        return;
    }
    if (batch_at(&fsm->batches, slot)->state == BATCH_OPEN) transition_batch_close(fsm, slot);
    put_row(fsm, command->type, slot, out);
}

void apply_batch_cancel(struct fsm *fsm, const struct command *command, struct buffer *out)
{
    const struct batch_members *cancel = &command->batch_members;
    uint8_t cursor[BATCH_CANCEL_CURSOR_MAX];
    uint32_t slot = batch_table_find(&fsm->batches, &cancel->id);
    if (slot == SLOT_NONE) {
        result_encode_status(out, command->type, KTH_ERR_NOT_FOUND, WHY_NONE);
        return;
    }
    const struct batch *batch = batch_at(&fsm->batches, slot);
    if (batch_is_final(batch) && !was_cancelled(fsm, batch)) {
        result_encode_status(out, command->type, KTH_ERR_STATE, "the batch has already finished");
        return;
    }
    if (!batch_cancel_cursor_is_valid(fsm, batch, cancel->cursor)) {
        result_encode_status(
            out, command->type, KTH_ERR_INVALID,
            "invalid cursor: use the cursor from the previous response to this command");
        return;
    }
    size_t size = batch_cancel_step(fsm, slot, cancel, cursor);
    size_t begin = result_begin(out, command->type);
    view_batch_put(fsm, slot, COMMAND_VERSION, NULL, out);
    buffer_put_slice16(out, slice_of(cursor, size));
    result_end(out, begin);
}

void apply_batch_delete(struct fsm *fsm, const struct command *command, struct buffer *out)
{
    uint32_t slot = batch_table_find(&fsm->batches, &command->batch_id.id);
    if (slot == SLOT_NONE) {
        result_encode_status(out, command->type, KTH_ERR_NOT_FOUND, WHY_NONE);
        return;
    }
    if (!batch_has_ended(batch_at(&fsm->batches, slot))) {
        result_encode_status(out, command->type, KTH_ERR_STATE,
                             "the batch has not finished; cancel it or wait for it to finish");
        return;
    }
    transition_batch_remove(fsm, slot);
    result_encode_status(out, command->type, KTH_OK, NULL);
}
