/* model_retention.c - The model's retention and eviction from feature level 6 on. Full scans replace
 * the cursors, heaps and reference counts. Only jobs_max and the disk space for payloads are near. */
#include "tests/model/model_links.h"

static uint64_t finished_ms(const struct model_job *job)
{
    return job->view.completed_at_ms + job->view.cancelled_at_ms + job->view.discarded_at_ms;
}

static bool is_finished(const struct model_job *job)
{
    return !job->gone && job->view.state >= KTH_JOB_COMPLETED;
}

/* --- Classes --- */

enum model_class model_own_class(const struct model_job *job)
{
    struct job_after after;
    if (job->view.state == KTH_JOB_COMPLETED) return CLASS_HISTORY;
    if (job->view.state == KTH_JOB_DISCARDED) return CLASS_WORK;
    if (job->kept.cancelled_as != CLASS_NONE) return job->kept.cancelled_as;
    bool is_dependent = job_after_find(model_slice(job->view.options), &after);
    return is_dependent && job->view.token == 0 ? CLASS_WORK : CLASS_UNDO;
}

bool model_callback_may_run(const struct model *model, const struct model_batch *batch)
{
    const struct kth_id id = batch_job_id(&batch->row.id);
    const struct model_job *job = model_job_find(model, &id);
    return batch->row.job.size > 0 && job != NULL &&
           (!is_finished(job) || job->view.state == KTH_JOB_DISCARDED);
}

static bool awaits_repair(const struct model *model, const struct model_batch *batch)
{
    const struct kth_id id = batch_job_id(&batch->row.id);
    const struct model_job *job = model_job_find(model, &id);
    return batch->is_prevented && job != NULL && job->view.state == KTH_JOB_CANCELLED;
}

static uint64_t member_pin_end(const struct model *model, const struct kth_id *id,
                               enum model_class pin)
{
    for (unsigned i = 0; i < model->batch_count; i++) {
        const struct model_batch *batch = model->batches[i];
        const struct batch_row *row = &batch->row;
        if (batch->deleted || row->job.size == 0 || !kth_id_equal(&row->id, id)) continue;
        if (pin == CLASS_REPAIR && awaits_repair(model, batch)) return UINT64_MAX;
        if (row->state >= BATCH_SUCCEEDED) {
            return model_callback_may_run(model, batch) ? UINT64_MAX : 0;
        }
        bool is_idle = row->members == row->completed + row->cancelled + row->discarded;
        if (row->state != BATCH_OPEN || !is_idle) return UINT64_MAX;
        return batch->idle_since_ms + model->options.retention_ms;
    }
    return 0;
}

/* Returns true if @job keeps its dependency @input for a retry. A stopped job lasts as long as its
 * failed cause, so it keeps only completed jobs. */
static bool keeps_input(const struct model_job *job, const struct model_job *input)
{
    return is_finished(job) && model_own_class(job) == CLASS_WORK &&
           job->kept.as != CLASS_DEAD_INPUT &&
           (!model_is_stopped(job) || input->view.state == KTH_JOB_COMPLETED);
}

static uint64_t pin_end(const struct model *model, const struct model_job *job,
                        enum model_class pin)
{
    const struct slice options = model_slice(job->view.options);
    struct job_unique unique;
    if (pin == CLASS_MEMBER || pin == CLASS_REPAIR) {
        uint64_t end_ms = member_pin_end(model, &job->batch->row.id, pin);
        return pin == CLASS_REPAIR && end_ms != UINT64_MAX ? end_ms + 1 : end_ms;
    }
    if (pin == CLASS_KEY) {
        return job_unique_find(options, &unique) ? job->view.inserted_at_ms + unique.span_ms : 0;
    }
    if (pin == CLASS_STOPPED_UNDO || pin == CLASS_STOPPED_WORK)
        return model_is_stopped(job) ? UINT64_MAX : 0;
    for (unsigned i = 0; i < model->job_count; i++) {
        const struct kth_job *other = &model->jobs[i]->view;
        bool counts = pin == CLASS_CAUSE ? other->state == KTH_JOB_CANCELLED
                                         : other->state < KTH_JOB_COMPLETED;
        if (pin == CLASS_DEAD_INPUT) counts = keeps_input(model->jobs[i], job);
        if (!counts || model->jobs[i]->gone) continue;
        if (model_chain_names(model_slice(other->options), &job->view.id)) return UINT64_MAX;
    }
    return 0;
}

bool model_holds_timed_key(const struct model *model, const struct model_job *job)
{
    return !job->displaced && pin_end(model, job, CLASS_KEY) > model->wall_ms &&
           !model_key_yields(model, job);
}

static bool is_linked_rerun(const struct model_job *job)
{
    const struct model_job *first = job->original;
    for (unsigned i = 0; i < 4 && first != NULL && !first->gone; i++) {
        if (first->copies[i] == job) return true;
    }
    return false;
}

static bool is_needed_rerun(const struct model *model, const struct model_job *job)
{
    const struct model_job *first = job->original;
    if (job->view.state != KTH_JOB_COMPLETED || !is_linked_rerun(job)) return false;
    bool is_member = first->batch != NULL && !first->batch->deleted;
    return pin_end(model, first, CLASS_DEPENDENCY) > model->wall_ms ||
           pin_end(model, first, CLASS_DEAD_INPUT) > model->wall_ms ||
           (is_member && pin_end(model, first, CLASS_MEMBER) > model->wall_ms) ||
           (is_member && awaits_repair(model, first->batch));
}

/* Returns true if a dependent or a batch waits for the retry of @job. */
static bool retry_is_awaited(const struct model *model, const struct model_job *job)
{
    bool batch_waits = model_is_unfinished(job->batch) && job->batch->patient;
    return job->view.state != KTH_JOB_COMPLETED &&
           (batch_waits || model_has_dependents(model, job, EDGES_WAITING));
}

/* The same for the jobs that @job has stopped. */
static bool resume_is_awaited(const struct model *model, const struct model_job *job)
{
    return model_has_failed(job) && !model_is_stopped(job) &&
           model_any_downstream(model, job, 1u << EDGE_STOPPED, retry_is_awaited);
}

static enum model_class classify(const struct model *model, const struct model_job *job)
{
    bool is_member = job->batch != NULL && !job->batch->deleted;
    bool is_awaited = retry_is_awaited(model, job);
    const struct model_batch *waiting = model_is_stopped(job) ? job->link.batch : NULL;
    bool is_needed =
        waiting != NULL && (model_is_unfinished(waiting) || waiting->row.discarded > 0);
    enum model_class own = is_awaited || is_needed ? CLASS_WORK : model_own_class(job);
    if (own == CLASS_WORK && !job->kept.is_overdue) return own;
    if (own == CLASS_WORK && model_is_stopped(job)) return CLASS_STOPPED_WORK;
    if (job->kept.is_overdue) own = model_is_stopped(job) ? CLASS_STOPPED_UNDO : CLASS_NONE;
    bool can_be_cause = !job->kept.is_overdue && job->view.state == KTH_JOB_CANCELLED;
    if (can_be_cause && pin_end(model, job, CLASS_CAUSE) > model->wall_ms) return CLASS_CAUSE;
    if (model_holds_timed_key(model, job)) return CLASS_KEY;
    if (is_awaited || (job->kept.is_overdue && resume_is_awaited(model, job))) return CLASS_NONE;
    if (pin_end(model, job, CLASS_DEPENDENCY) > model->wall_ms) return CLASS_DEPENDENCY;
    if (is_needed_rerun(model, job)) return CLASS_DEPENDENCY;
    if (is_member && pin_end(model, job, CLASS_MEMBER) > model->wall_ms) return CLASS_MEMBER;
    bool is_input = model->level >= 7 && pin_end(model, job, CLASS_DEAD_INPUT) > model->wall_ms;
    if (is_input) return CLASS_DEAD_INPUT;
    return is_member && awaits_repair(model, job->batch) ? CLASS_REPAIR : own;
}

/* The rank of the timed keys that are never evicted. */
#define RANK_KEPT_KEY CLASS_MEMBER

/* Returns the position of @job in the order of eviction, if the job has the class @of. All pins that
 * can be evicted have the position of CLASS_KEY. */
static enum model_class rank(const struct model *model, const struct model_job *job,
                             enum model_class of)
{
    if (of == CLASS_KEY && model->level >= 10 && !model_is_message(job)) return RANK_KEPT_KEY;
    if (of == CLASS_REPAIR) return CLASS_DEAD_INPUT;
    if (of == CLASS_STOPPED_UNDO) return CLASS_UNDO;
    return of == CLASS_DEPENDENCY || of == CLASS_MEMBER ? CLASS_KEY : of;
}

/* Returns the oldest job in @queue and @state that eviction has not passed, or NULL. */
static struct model_job *unpassed_in(const struct model *model, struct slice queue, uint8_t state)
{
    struct model_job *first = NULL;
    for (unsigned i = 0; i < model->job_count; i++) {
        struct model_job *job = model->jobs[i];
        if (job->gone || job->view.state != state || job->kept.is_passed) continue;
        if (!slice_equal(model_slice(job->view.queue), queue)) continue;
        if (first == NULL || job->order < first->order) first = job;
    }
    return first;
}

void model_review(struct model *model, struct model_job *job)
{
    job->kept.as = classify(model, job);
    if (job == unpassed_in(model, model_slice(job->view.queue), job->view.state)) {
        job->kept.is_passed = true;
    }
    if (job->kept.as == CLASS_NONE) model_remove(model, job);
}

/* --- Eviction --- */

struct victim {
    struct model_job *job;
    uint64_t due_ms;
    enum model_class rank; /* The job stays if it ranks higher. */
};

struct shortage {
    bool is_disk;
    bool evicts[CLASS_KEY + 1];
    bool is_severe;
    bool is_urgent;
};

/* Returns the number of the finished jobs of a rank, or the size of their payloads. */
static uint64_t amount(const struct model *model, enum model_class of, bool is_disk)
{
    uint64_t sum = 0;
    for (unsigned i = 0; i < model->job_count; i++) {
        const struct model_job *job = model->jobs[i];
        if (!is_finished(job) || (is_disk && job->payload == 0)) continue;
        enum model_class known = job->kept.as != CLASS_NONE ? job->kept.as : model_own_class(job);
        if (known == CLASS_CAUSE) known = CLASS_UNDO;
        if (rank(model, job, known) == of) sum += is_disk ? job->view.args.size : 1;
    }
    return sum;
}

static struct shortage shortage_of(const struct model *model, bool is_disk)
{
    struct shortage shortage = {.is_disk = is_disk};
    uint64_t limit = is_disk ? model->payload_space : model->options.jobs_max;
    uint64_t used = is_disk ? model_payload_bytes(model) : 0;
    for (unsigned i = 0; i < model->job_count && !is_disk; i++) {
        used += !model->jobs[i]->gone;
    }
    if (used <= limit / 2) return shortage;
    uint64_t most = limit / 2 + limit / 4;
    uint64_t pinned = amount(model, CLASS_KEY, is_disk);
    uint64_t inputs = amount(model, CLASS_DEAD_INPUT, is_disk);
    uint64_t target = (is_disk ? limit / 2 : most) + amount(model, CLASS_HISTORY, is_disk);
    uint64_t kept = pinned + inputs + amount(model, RANK_KEPT_KEY, is_disk);
    shortage.is_severe = is_disk ? used > most : used > most + kept || used > limit - limit / 16;
    bool has_shares = used <= (is_disk ? most : limit - limit / 16);
    uint64_t share = limit / (is_disk ? 64 : 16);
    shortage.evicts[CLASS_HISTORY] = !has_shares || amount(model, CLASS_HISTORY, is_disk) > share;
    shortage.evicts[CLASS_UNDO] = used > target && amount(model, CLASS_UNDO, is_disk) > share;
    target += amount(model, CLASS_UNDO, is_disk);
    shortage.evicts[CLASS_DEAD_INPUT] = used > target && inputs > (has_shares ? share : 0);
    shortage.evicts[CLASS_KEY] =
        used > target + inputs && (pinned > limit / 16 || (is_disk && shortage.is_severe));
    return shortage;
}

static bool keys_are_full(const struct model *model, bool is_disk)
{
    uint64_t limit = is_disk ? model->payload_space : model->options.jobs_max;
    uint64_t target = limit / 2 + (is_disk ? 0 : limit / 4);
    uint64_t used = is_disk ? model_payload_bytes(model) : 0;
    uint64_t keys = amount(model, RANK_KEPT_KEY, is_disk);
    uint64_t waiting_keys = 0;
    for (unsigned i = 0; i < model->job_count; i++) {
        const struct model_job *job = model->jobs[i];
        struct job_unique unique;
        used += !is_disk && !job->gone;
        if (job->gone || is_finished(job) || (is_disk && job->payload == 0)) continue;
        if (job_unique_find(model_slice(job->view.options), &unique) &&
            unique.span_ms > model->options.dedup_window_ms) {
            waiting_keys += is_disk ? job->view.args.size : 1;
        }
    }
    uint64_t yields = amount(model, CLASS_HISTORY, is_disk) + amount(model, CLASS_UNDO, is_disk) +
                      amount(model, CLASS_DEAD_INPUT, is_disk);
    return limit != 0 &&
           ((used > target + yields && keys > limit / 16) || keys + waiting_keys > target);
}

enum kth_status model_admits_key(const struct model *model, const struct job_spec *spec)
{
    const struct model_job job = {.view.options = model_bytes(spec->options)};
    struct job_unique unique;
    if (model->level < 10 || !job_unique_find(spec->options, &unique)) return KTH_OK;
    if (unique.until != KTH_UNIQUE_SPAN || model_is_message(&job)) return KTH_OK;
    bool lacks_disk = spec->args.size >= 512 && keys_are_full(model, true);
    return lacks_disk || keys_are_full(model, false) ? KTH_ERR_LIMIT : KTH_OK;
}

bool model_shortage_is_severe(const struct model *model)
{
    return shortage_of(model, false).is_severe || shortage_of(model, true).is_severe;
}

static struct model_job *unpassed(const struct model *model, uint8_t state)
{
    struct model_job *first = NULL;
    for (unsigned i = 0; i < model->queue_count; i++) {
        struct model_job *job = unpassed_in(model, model->queues[i].name, state);
        if (job != NULL && (first == NULL || finished_ms(job) < finished_ms(first))) first = job;
    }
    return first;
}

static struct model_job *oldest(const struct model *model, enum model_class of, bool is_disk)
{
    uint64_t unused;
    struct model_job *first = NULL;
    if (of == CLASS_HISTORY) {
        first = is_disk ? model_disk_victim(model, &unused) : unpassed(model, KTH_JOB_COMPLETED);
    }
    for (unsigned i = 0; i < model->job_count; i++) {
        struct model_job *job = model->jobs[i];
        if (job->gone || rank(model, job, job->kept.as) != of) continue;
        struct job_after after;
        bool is_dependent = (of == CLASS_UNDO || of == CLASS_DEAD_INPUT) &&
                            job->view.state == KTH_JOB_CANCELLED &&
                            job_after_find(model_slice(job->view.options), &after);
        if (is_disk && job->payload == 0 && !is_dependent) continue;
        if (first == NULL || job->order < first->order) first = job;
    }
    return first;
}

static bool evicts_any(struct shortage shortage)
{
    return shortage.evicts[CLASS_HISTORY] || shortage.evicts[CLASS_UNDO] ||
           shortage.evicts[CLASS_DEAD_INPUT] || shortage.evicts[CLASS_KEY];
}

static struct victim victim_of(const struct model *model, struct shortage jobs,
                               struct shortage disk)
{
    const struct shortage both[] = {jobs, disk};
    struct victim next = {.due_ms = UINT64_MAX};
    if (!evicts_any(jobs) && !evicts_any(disk)) return next;
    next.job = unpassed(model, KTH_JOB_CANCELLED);
    if (next.job != NULL) next.due_ms = finished_ms(next.job) + 1000;
    for (enum model_class of = CLASS_HISTORY; of <= CLASS_KEY && next.due_ms > model->wall_ms;
         of++) {
        for (unsigned i = 0; i < 2; i++) {
            struct model_job *job = both[i].evicts[of] ? oldest(model, of, both[i].is_disk) : NULL;
            uint64_t age_ms = both[i].is_severe ? 1000 : 60000;
            if (of == CLASS_UNDO && !both[i].is_urgent) age_ms = UINT64_MAX;
            if (age_ms > model->options.dedup_window_ms) age_ms = model->options.dedup_window_ms;
            if (job == NULL || finished_ms(job) + age_ms >= next.due_ms) continue;
            next = (struct victim){job, finished_ms(job) + age_ms, of};
        }
    }
    return next;
}

static struct victim first_released(const struct model *model)
{
    struct victim next = {.due_ms = UINT64_MAX};
    for (unsigned i = 0; i < model->job_count; i++) {
        struct model_job *job = model->jobs[i];
        if (job->gone || job->kept.as < CLASS_DEAD_INPUT || job->kept.as == CLASS_WORK) continue;
        uint64_t end_ms = pin_end(model, job, job->kept.as);
        if (job->kept.as == CLASS_DEPENDENCY && is_linked_rerun(job)) end_ms = UINT64_MAX;
        if (next.job == NULL || end_ms < next.due_ms ||
            (end_ms == next.due_ms && job->order < next.job->order)) {
            next = (struct victim){job, end_ms, CLASS_NONE};
        }
    }
    return next;
}

static bool evict(struct model *model, struct victim victim)
{
    if (victim.job == NULL || victim.due_ms > model->wall_ms) return false;
    if (rank(model, victim.job, classify(model, victim.job)) > victim.rank) {
        model_review(model, victim.job);
    } else {
        model_remove(model, victim.job);
    }
    return true;
}

static struct victim next_victim(const struct model *model)
{
    return victim_of(model, shortage_of(model, false), shortage_of(model, true));
}

bool model_eviction_step(struct model *model)
{
    return evict(model, first_released(model)) || evict(model, next_victim(model));
}

uint64_t model_eviction_due_ms(const struct model *model)
{
    uint64_t release_ms = first_released(model).due_ms;
    uint64_t due_ms = next_victim(model).due_ms;
    return release_ms < due_ms ? release_ms : due_ms;
}

void model_evict_for(struct model *model, size_t size)
{
    const struct shortage all = {
        .evicts = {true, true, true, true, true}, .is_severe = true, .is_urgent = true};
    uint32_t most = model->options.jobs_max - model->options.jobs_max / 16;
    for (size_t i = 0; model->level >= 6 && i < 32 + size / 16 && model_slots(model) >= most; i++) {
        const struct victim victim = victim_of(model, all, (struct shortage){.is_disk = true});
        if (victim.rank > CLASS_HISTORY && evict(model, first_released(model))) continue;
        if (!evict(model, victim)) return;
    }
}
