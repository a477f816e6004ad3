/* model_batch.c - The model's batches. Each has a member list, from which all counts are
 * computed. */
#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "tests/model/model_links.h"

struct model_batch *model_batch_find(const struct model *model, const struct kth_id *id)
{
    for (unsigned i = 0; i < model->batch_count; i++) {
        struct model_batch *batch = model->batches[i];
        if (!batch->deleted && kth_id_equal(&batch->row.id, id)) return batch;
    }
    return NULL;
}

static bool has_ended(const struct model_batch *batch)
{
    return batch->row.state == BATCH_SUCCEEDED || batch->row.state == BATCH_FAILED;
}

unsigned model_reserved(const struct model *model)
{
    unsigned count = 0;
    for (unsigned i = 0; i < model->batch_count; i++) {
        const struct model_batch *batch = model->batches[i];
        count += !batch->deleted && !has_ended(batch) && batch->row.job.size > 0;
    }
    return count;
}

bool model_keeps_id(const struct model *model, const struct kth_id *id)
{
    for (unsigned i = 0; i < model->batch_count; i++) {
        const struct model_batch *batch = model->batches[i];
        struct kth_id job = batch_job_id(&batch->row.id);
        bool makes_one = !batch->deleted && !has_ended(batch) && batch->row.job.size > 0;
        if (makes_one && kth_id_equal(&job, id)) return true;
    }
    return false;
}

static unsigned count_ended(const struct model_batch *batch, uint8_t state)
{
    unsigned count = 0;
    for (unsigned i = 0; i < batch->member_count; i++) {
        count += batch->members[i].state == state;
    }
    return count;
}

/* The failed member that failed last before the stamp @before; NULL: none. */
static const struct model_member *failed_before(const struct model_batch *batch, uint64_t before)
{
    const struct model_member *last = NULL;
    for (unsigned i = 0; i < batch->member_count; i++) {
        const struct model_member *member = &batch->members[i];
        if (member->state != KTH_JOB_CANCELLED && member->state != KTH_JOB_DISCARDED) continue;
        if (member->ended_no >= before) continue;
        if (last == NULL || member->ended_no > last->ended_no) last = member;
    }
    return last;
}

/* How many of the latest failures were pushed out of the list is remembered by it: what a retry takes
 * out does not come back from behind. */
static void count_all(struct model_batch *batch)
{
    struct batch_row *row = &batch->row;
    row->members = batch->member_count;
    row->completed = count_ended(batch, KTH_JOB_COMPLETED);
    row->cancelled = count_ended(batch, KTH_JOB_CANCELLED);
    row->discarded = count_ended(batch, KTH_JOB_DISCARDED);
    const struct model_member *found[KTH_BATCH_FAILED_MAX];
    uint64_t before = UINT64_MAX;
    unsigned count = 0;
    while (count < KTH_BATCH_FAILED_MAX) {
        const struct model_member *member = failed_before(batch, before);
        if (member == NULL || member->ended_no <= batch->dropped_no) break;
        found[count++] = member;
        before = member->ended_no;
    }
    const struct model_member *next =
        count < KTH_BATCH_FAILED_MAX ? NULL : failed_before(batch, before);
    if (next != NULL && next->ended_no > batch->dropped_no) batch->dropped_no = next->ended_no;
    row->failed_count = (uint8_t)count;
    for (unsigned i = 0; i < count; i++) {
        const struct model_member *member = found[count - 1 - i];
        row->failed[i] = (struct batch_failure){member->id, member->state};
    }
}

static void join(struct model_batch *batch, const struct kth_id *id)
{
    struct model_member *list = realloc(batch->members, (batch->member_count + 1) * sizeof *list);
    KTH_ASSERT(list != NULL);
    batch->members = list;
    batch->members[batch->member_count++] = (struct model_member){.id = *id};
    count_all(batch);
}

bool model_batch_awaits_cancel(const struct model_batch *batch)
{
    if (batch == NULL || has_ended(batch) || batch->cancels_inner) return false;
    while (batch != NULL && !batch->deleted && !batch->cancels_inner) {
        batch = batch->outer;
    }
    return batch != NULL && !batch->deleted;
}

static void mark_cancelled(const struct model *model, struct model_batch *batch)
{
    batch->row.need = UINT32_MAX;
    batch->row.when = BATCH_WHEN_SUCCEEDED;
    batch->cancels_inner = model->level >= 10;
}

/* Cancels the callback job @job, which the failure of @batch prevents. */
static void prevent(struct model *model, struct model_batch *batch, struct model_job *job)
{
    job->view.errors[job->view.error_count++] = (struct kth_job_error){
        .at_ms = model->wall_ms,
        .reason = model_bytes(
            slice_text(model->level >= 11 ? BATCH_ERROR_STOPPED : BATCH_ERROR_PREVENTED))};
    model_cancel_as(model, job, model_batch_has_dead_letter(model, batch) ? CLASS_WORK : CLASS_UNDO,
                    batch->may_reopen ? model_callback_link(batch) : MODEL_NO_LINK);
}

static void make_job(struct model *model, struct model_batch *batch)
{
    struct job_spec spec;
    bool has_failed = batch->row.state == BATCH_FAILED;
    if (batch->row.job.size == 0) return;
    if (batch->row.when == BATCH_WHEN_SUCCEEDED && has_failed) {
        batch->is_prevented = model->level >= 10 && batch->row.need != UINT32_MAX;
        if (!batch->is_prevented) return;
    }
    if (batch->row.when == BATCH_WHEN_FAILED && !has_failed) return;
    schedule_job_decode(batch->row.job, &spec);
    spec.id = model_free_id(model, batch_job_id(&batch->row.id));
    if (model_find_any(model, &spec.id) != NULL) return;
    model_add_job(model, &spec, slice_text("the end of a batch"));
    /* The callback job stands for a batch that has succeeded. After a failure, neither counts. */
    if (batch->outer != NULL && (batch->outer->counts_once || batch->is_prevented)) {
        model_member_of(batch->outer, has_failed ? &spec.id : &batch->row.id)->is_uncounted = true;
    }
    if (batch->is_prevented) prevent(model, batch, model_find_any(model, &spec.id));
}

static void member_ended(struct model *model, struct model_batch *batch, const struct kth_id *id,
                         uint8_t state);

/* True if the member failed, and can still be retried: it is a job that is there. */
static bool may_come_back(const struct model *model, const struct model_batch *batch,
                          const struct model_member *member)
{
    const struct model_job *job = model_job_find(model, &member->id);
    if (member->state != KTH_JOB_CANCELLED && member->state != KTH_JOB_DISCARDED) return false;
    return job != NULL && job->batch == batch && model_member_of(batch, &member->id) == member;
}

/* Returns the number of members that meet the need, or could after a retry if @with_retries is set. */
static uint64_t score(const struct model *model, const struct model_batch *batch, bool with_retries)
{
    uint64_t count = 0;
    for (unsigned i = 0; i < batch->member_count; i++) {
        const struct model_member *member = &batch->members[i];
        if (member->is_uncounted && batch->row.need != 0) continue;
        count += member->state == KTH_JOB_COMPLETED ||
                 (with_retries && may_come_back(model, batch, member));
    }
    return count;
}

static void judge(struct model *model, struct model_batch *batch)
{
    struct batch_row *row = &batch->row;
    if (row->state != BATCH_CLOSED || count_ended(batch, 0) > 0) return;
    uint64_t need = row->need == 0 ? row->members : row->need;
    bool succeeds = score(model, batch, false) >= need;
    if (!succeeds && batch->patient && score(model, batch, true) >= need) return;
    if (model_batch_awaits_cancel(batch)) {
        mark_cancelled(model, batch);
        succeeds = false;
    }
    row->state = succeeds ? BATCH_SUCCEEDED : BATCH_FAILED;
    row->ended_ms = model->wall_ms;
    /* A callback job that runs after the failure makes that failure final. */
    batch->may_reopen = model->level >= 11 && !succeeds && row->need != UINT32_MAX &&
                        (row->job.size == 0 || row->when == BATCH_WHEN_SUCCEEDED);
    if (!batch->is_prevented) {
        make_job(model, batch);
    } else if (succeeds) {
        batch->is_prevented = false;
        model_resume_callback(model, batch);
    }
    if (!model_is_unfinished(batch->outer)) return;
    member_ended(model, batch->outer, &row->id,
                 row->state == BATCH_SUCCEEDED ? KTH_JOB_COMPLETED : KTH_JOB_DISCARDED);
}

struct model_member *model_member_of(const struct model_batch *batch, const struct kth_id *id)
{
    unsigned i =
        batch->member_count; /* an id that was forgotten may have joined again: the latest */
    do {
        KTH_ASSERT(i > 0);
        i--;
    } while (!kth_id_equal(&batch->members[i].id, id));
    return &batch->members[i];
}

static void member_ended(struct model *model, struct model_batch *batch, const struct kth_id *id,
                         uint8_t state)
{
    struct model_member *member = model_member_of(batch, id);
    member->state = state;
    if (model->level >= 6) batch->idle_since_ms = model->wall_ms;
    member->ended_no = ++model->member_ended_no;
    count_all(batch);
    judge(model, batch);
}

void model_member_returns(struct model_batch *batch, const struct kth_id *id)
{
    model_member_of(batch, id)->state = 0;
    count_all(batch);
}

/* --- jobs --- */

const struct model_batch *model_batch_inside(const struct model *model,
                                             const struct batch_member_lease *member_lease)
{
    const struct model_job *member = model_job_find(model, &member_lease->member);
    if (member == NULL || member->view.state != KTH_JOB_EXECUTING) return NULL;
    if (member->view.token != member_lease->token || member_lease->token == 0) return NULL;
    return member->batch;
}

static bool was_cancelled(const struct model *model, const struct batch_row *row)
{
    return model->level >= 2 && row->need == UINT32_MAX && row->when == BATCH_WHEN_SUCCEEDED;
}

static enum kth_status admits(const struct model *model, const struct kth_id *id,
                              const struct model_batch *inside)
{
    const struct model_batch *batch = model_batch_find(model, id);
    if (batch == NULL) return KTH_ERR_NOT_FOUND;
    if (model_batch_awaits_cancel(batch)) return KTH_ERR_STATE;
    if (batch->row.state == BATCH_OPEN) return KTH_OK;
    if (was_cancelled(model, &batch->row)) return KTH_ERR_STATE;
    return batch->row.state == BATCH_CLOSED && batch == inside ? KTH_OK : KTH_ERR_STATE;
}

enum kth_status model_batch_admits(const struct model *model, struct slice options,
                                   const struct model_batch *inside)
{
    struct kth_id id;
    return job_batch_find(options, &id) ? admits(model, &id, inside) : KTH_OK;
}

bool model_batch_cannot_rejoin(const struct model *model, const struct job_spec *spec)
{
    struct kth_id id;
    const struct model_job *job = model_job_find(model, &spec->id);
    if (model->level < 6 || job == NULL || job->view.state == KTH_JOB_COMPLETED) return false;
    if (!job_batch_find(spec->options, &id)) return false;
    if (!job_batch_find(model_slice(job->view.options), &id)) return false;
    const struct model_batch *batch = model_batch_find(model, &id);
    return batch != NULL && batch != job->batch;
}

void model_batch_join(struct model *model, struct model_job *job)
{
    struct kth_id id;
    if (!job_batch_find(model_slice(job->view.options), &id)) return;
    job->batch = model_batch_find(model, &id);
    if (job->batch != NULL) join(job->batch, &job->view.id);
}

void model_batch_moved(struct model *model, struct model_job *job)
{
    struct model_batch *batch = job->batch;
    if (batch == NULL || batch->deleted || model_batch_is_final(batch)) return;
    if (job->view.state >= KTH_JOB_COMPLETED) {
        job->is_cancelling = false;
        member_ended(model, batch, &job->view.id, job->view.state);
        return;
    }
    if (model_member_of(batch, &job->view.id)->state == 0) return;
    model_reopen(batch);
    model_member_returns(batch, &job->view.id);
    for (unsigned i = 0; i < model->job_count; i++) {
        if (model->jobs[i]->batch == batch) model->jobs[i]->is_cancelling = false;
    }
}

void model_batch_lost(struct model *model, struct model_job *job)
{
    if (job->batch != NULL && !job->batch->deleted) judge(model, job->batch);
}

/* --- commands --- */

static bool is_same(struct model *model, const struct batch_row *row,
                    const struct command_batch_open *open)
{
    bool is_same_when =
        open->is_when_default ? row->when != BATCH_WHEN_FAILED : row->when == open->when;
    bool same = row->need == open->need && is_same_when;
    return (same || was_cancelled(model, row)) && kth_id_equal(&row->outer, &open->outer) &&
           slice_equal(row->note, open->note) && model_same_job(model, row->job, open->job);
}

/* Writes the row of @batch without the options that released clients cannot decode. */
static void put_released_row(struct buffer *results, const struct model_batch *batch)
{
    struct batch_row row = batch->row;
    struct job_spec spec;
    struct buffer job;
    uint8_t options[KTH_OPTIONS_MAX];
    buffer_init(&job, KTH_COMMAND_BYTES_MAX);
    if (command_jobs_version(row.job) > COMMAND_VERSION) {
        schedule_job_decode(row.job, &spec);
        spec.options = job_options_for_reader(spec.options, COMMAND_VERSION, options);
        schedule_job_encode(&job, &spec);
        row.job = buffer_slice(&job);
    }
    batch_row_encode(results, &row);
    buffer_release(&job);
}

static void put_row(struct buffer *results, uint16_t type, const struct model_batch *batch)
{
    size_t begin = result_begin(results, type);
    put_released_row(results, batch);
    result_end(results, begin);
}

static struct model_batch *add(struct model *model, const struct command_batch_open *open)
{
    struct model_batch **list = realloc(model->batches, (model->batch_count + 1) * sizeof *list);
    KTH_ASSERT(list != NULL);
    model->batches = list;
    struct model_batch *batch = model_alloc(model, sizeof *batch);
    model->batches[model->batch_count++] = batch;
    batch->depth = 1;
    batch->counts_once = model->level >= 10;
    batch->idle_since_ms = model->wall_ms;
    batch->patient = open->patient;
    batch->owner = model_copy(model, open->owner);
    batch->row = (struct batch_row){
        .id = open->id,
        .opened_ms = model->wall_ms,
        .need = open->need,
        .when = open->is_when_default ? BATCH_WHEN_SUCCEEDED : open->when,
        .state = BATCH_OPEN,
        .note = model_copy(model, open->note),
        .job = model_copy(model, open->job),
    };
    return batch;
}

static bool inner_cannot_rejoin(const struct model *model, const struct model_batch *inner)
{
    const struct kth_id id = batch_job_id(&inner->row.id);
    const struct model_job *callback = model_job_find(model, &id);
    const struct model_batch *outer = model_batch_find(model, &inner->row.outer);
    bool outer_is_newer = false;
    for (unsigned i = model->batch_count; model->batches[i - 1] != inner; i--) {
        outer_is_newer = outer_is_newer || model->batches[i - 1] == outer;
    }
    return model->level >= 6 && outer_is_newer &&
           (inner->row.state == BATCH_FAILED ||
            (callback != NULL && callback->view.state != KTH_JOB_COMPLETED));
}

static void apply_open(struct model *model, const struct command_batch_open *open,
                       struct buffer *results)
{
    struct model_batch *batch = model_batch_find(model, &open->id);
    enum kth_status status = KTH_OK;
    struct kth_id job = batch_job_id(&open->id);
    struct model_batch *outer = model_batch_find(model, &open->outer);
    if (batch == NULL) model_evict_for(model, open->note.size + 2 * open->job.size);
    if (batch != NULL) {
        bool other = batch->owner.size > 0 && open->owner.size > 0 &&
                     !slice_equal(batch->owner, open->owner);
        bool same = is_same(model, &batch->row, open) && batch->patient == open->patient && !other;
        if (inner_cannot_rejoin(model, batch)) status = KTH_ERR_STATE;
        if (!same) status = KTH_ERR_CONFLICT;
    } else if (open->job.size > 0 && model_find_any(model, &job) != NULL) {
        status = KTH_ERR_CONFLICT;
    } else if (open->job.size > 0 && !model_has_room(model)) {
        status = KTH_ERR_LIMIT;
    } else if (!kth_id_is_zero(&open->outer)) {
        status = admits(model, &open->outer, model_batch_inside(model, &open->member_lease));
        if (outer != NULL && status == KTH_OK && outer->depth == KTH_BATCH_DEPTH_MAX) {
            status = KTH_ERR_INVALID;
        }
    }
    if (status != KTH_OK) {
        result_encode_status(results, COMMAND_BATCH_OPEN, status, NULL);
        return;
    }
    if (batch == NULL) {
        batch = add(model, open);
        batch->seq = model->seq;
        if (outer != NULL) {
            batch->row.outer = open->outer;
            batch->outer = outer;
            batch->depth = outer->depth + 1;
            join(outer, &open->id);
        }
    }
    put_row(results, COMMAND_BATCH_OPEN, batch);
}

static void close_batch(struct model *model, struct model_batch *batch)
{
    if (batch->row.state != BATCH_OPEN) return;
    batch->row.state = BATCH_CLOSED;
    batch->row.closed_ms = model->wall_ms;
    judge(model, batch);
}

/* Cancels up to @limit members, by queue and then by state. Returns true at the limit. */
static bool cancel_members(struct model *model, const struct model_batch *batch, uint32_t limit)
{
    const struct model_job **jobs = calloc(model->job_count + 1, sizeof *jobs);
    unsigned count = 0;
    unsigned members = 0;
    KTH_ASSERT(jobs != NULL);
    for (unsigned i = 0; i < model->queue_count; i++) {
        for (uint8_t state = KTH_JOB_SCHEDULED; state <= KTH_JOB_RETRYABLE; state++) {
            if (model->queues[i].name.size == 0) continue;
            count += model_list(model, model->queues[i].name, state, jobs + count,
                                model->job_count - count);
        }
    }
    for (unsigned i = 0; i < count; i++) {
        struct model_job *job = model_find_any(model, &jobs[i]->view.id);
        if (job->batch != batch) continue;
        if (members++ >= limit) continue;
        if (job->view.state == KTH_JOB_EXECUTING) {
            model_request_cancel(model, job);
        } else {
            model_cancel(model, job);
        }
    }
    free(jobs);
    return members >= limit;
}

static void cancel_batch(struct model *model, struct model_batch *batch)
{
    model_give_up_callback(model, batch);
    if (model_batch_is_final(batch)) return;
    batch->may_reopen = false;
    mark_cancelled(model, batch);
    for (unsigned i = 0; i < model->job_count; i++) {
        struct model_job *job = model->jobs[i];
        if (job->batch == batch && job->view.state < KTH_JOB_COMPLETED) {
            job->is_cancelling = model->level >= 8;
        }
    }
    close_batch(model, batch);
    judge(model, batch); /* it may have waited for retries alone */
}

/* Cancels up to *@left members in enqueue order, and then continues with each inner batch. */
static void cancel_tree(struct model *model, const struct model_batch *batch, uint32_t *left)
{
    for (unsigned i = 0; i<model->job_count && * left> 0; i++) {
        struct model_job *job = model->jobs[i];
        if (job->batch != batch) continue;
        model_give_up(job);
        bool was_cancelled =
            model->level >= 11 && batch_was_cancelled(batch->row.need, batch->row.when);
        if (has_ended(batch) && !was_cancelled) continue;
        if (job->view.state >= KTH_JOB_COMPLETED || job->view.cancel_requested) continue;
        (job->view.state == KTH_JOB_EXECUTING ? model_request_cancel : model_cancel)(model, job);
        (*left)--;
    }
    for (unsigned i = 0; i<model->batch_count && * left> 0; i++) {
        struct model_batch *inner = model->batches[i];
        if (inner->outer != batch || inner->deleted) continue;
        if (model->level < 11 && has_ended(inner)) continue;
        cancel_batch(model, inner);
        cancel_tree(model, inner, left);
    }
}

static void apply_batch_cancel(struct model *model, const struct batch_members *cancel,
                               struct buffer *results)
{
    struct model_batch *batch = model_batch_find(model, &cancel->id);
    enum kth_status status = KTH_OK;
    if (model->level < 2) {
        status = KTH_ERR_VERSION;
    } else if (batch == NULL) {
        status = KTH_ERR_NOT_FOUND;
    } else if (model_batch_is_final(batch) && !was_cancelled(model, &batch->row)) {
        status = KTH_ERR_STATE;
    }
    if (status != KTH_OK) {
        result_encode_status(results, COMMAND_BATCH_CANCEL, status, NULL);
        return;
    }
    uint32_t left = cancel->limit;
    cancel_batch(model, batch);
    if (model->level >= (has_ended(batch) ? 11 : 10)) {
        cancel_tree(model, batch, &left);
    } else if (!has_ended(batch) && cancel_members(model, batch, cancel->limit)) {
        left = 0;
    }
    bool is_cut = left == 0;
    size_t begin = result_begin(results, COMMAND_BATCH_CANCEL);
    put_released_row(results, batch);
    if (!is_cut) buffer_put_u16(results, 0);
    result_end(results, begin);
}

void model_batch_apply(struct model *model, const struct command *command, struct buffer *results)
{
    if (command->type == COMMAND_BATCH_OPEN) {
        apply_open(model, &command->batch_open, results);
        return;
    }
    if (command->type == COMMAND_BATCH_CANCEL) {
        apply_batch_cancel(model, &command->batch_members, results);
        return;
    }
    struct model_batch *batch = model_batch_find(model, &command->batch_id.id);
    if (batch == NULL) {
        result_encode_status(results, command->type, KTH_ERR_NOT_FOUND, NULL);
    } else if (command->type == COMMAND_BATCH_CLOSE) {
        close_batch(model, batch);
        put_row(results, command->type, batch);
    } else {
        enum kth_status status = has_ended(batch) ? KTH_OK : KTH_ERR_STATE;
        if (status == KTH_OK) model_batch_remove(model, batch);
        result_encode_status(results, command->type, status, NULL);
    }
}

static uint64_t kept_since_ms(const struct model_batch *batch)
{
    return batch->idle_since_ms > batch->row.ended_ms ? batch->idle_since_ms : batch->row.ended_ms;
}

struct model_batch *model_batch_retired(const struct model *model, uint64_t *due_out)
{
    struct model_batch *first = NULL;
    for (unsigned i = 0; i < model->batch_count; i++) {
        struct model_batch *batch = model->batches[i];
        if (batch->deleted || !has_ended(batch)) continue;
        if (model->level >= 6 && model_callback_may_run(model, batch)) continue;
        if (first == NULL || kept_since_ms(batch) < kept_since_ms(first)) first = batch;
    }
    *due_out = first == NULL ? UINT64_MAX : kept_since_ms(first) + model->options.retention_ms;
    return first;
}
