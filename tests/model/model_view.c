/* model_view.c - The model's queries, each implemented as a full scan. */
#include "raft_fsm/base/assert.h"
#include "tests/model/model_parts.h"

struct model_job *model_find_any(const struct model *model, const struct kth_id *id)
{
    for (unsigned i = 0; i < model->job_count; i++) {
        if (kth_id_equal(&model->jobs[i]->view.id, id)) return model->jobs[i];
    }
    return NULL;
}

const struct model_job *model_job_find(const struct model *model, const struct kth_id *id)
{
    const struct model_job *job = model_find_any(model, id);
    return job == NULL || job->gone ? NULL : job;
}

struct model_session *model_session_find(const struct model *model, const struct kth_id *id)
{
    for (unsigned i = 0; i < model->session_count; i++) {
        struct model_session *session = &model->sessions[i];
        if (session->open && kth_id_equal(&session->row.id, id)) return session;
    }
    return NULL;
}

struct model_job *model_held_next(const struct model *model, uint64_t session_no, uint64_t after)
{
    struct model_job *next = NULL;
    for (unsigned i = 0; i < model->job_count; i++) {
        struct model_job *job = model->jobs[i];
        if (job->gone || job->view.state != KTH_JOB_EXECUTING) continue;
        if (job->session_no != session_no || job->view.token <= after) continue;
        if (next == NULL || job->view.token < next->view.token) next = job;
    }
    return next;
}

unsigned model_leases(const struct model *model, uint64_t session_no)
{
    unsigned count = 0;
    for (unsigned i = 0; i < model->job_count; i++) {
        const struct model_job *job = model->jobs[i];
        count +=
            !job->gone && job->view.state == KTH_JOB_EXECUTING && job->session_no == session_no;
    }
    return count;
}

bool model_claimable(const struct model_job *job)
{
    if (job->gone) return false;
    return job->view.state == KTH_JOB_AVAILABLE ||
           (job->view.state == KTH_JOB_RETRYABLE && job->due);
}

/* True if @a comes before @b in a list: claimable ones first, and among them those without a group
 * first and by priority, then by arrival. */
static bool is_before(const struct model_job *a, const struct model_job *b)
{
    bool claimable = model_claimable(a);
    if (claimable != model_claimable(b)) return claimable;
    if (claimable && model_is_grouped(a) != model_is_grouped(b)) return model_is_grouped(b);
    if (claimable && !model_is_grouped(a) && a->view.priority != b->view.priority) {
        return a->view.priority > b->view.priority;
    }
    return a->order < b->order;
}

struct model_job *model_claim_next(const struct model *model, struct slice queue)
{
    return model_claim_next_for(model, queue, NULL);
}

struct model_job *model_claim_next_for(const struct model *model, struct slice queue,
                                       const struct model_session *session)
{
    struct model_job *first = NULL;
    for (unsigned i = 0; i < model->job_count; i++) {
        struct model_job *job = model->jobs[i];
        if (!model_claimable(job) || !slice_equal(model_slice(job->view.queue), queue)) continue;
        if (model_skips(session, job)) continue;
        if (!model_is_grouped(job) && (first == NULL || is_before(job, first))) first = job;
    }
    return model_group_pick(model, queue, first);
}

unsigned model_list(const struct model *model, struct slice queue, uint8_t state,
                    const struct model_job **jobs_out, unsigned count_max)
{
    unsigned count = 0;
    for (unsigned i = 0; i < model->job_count; i++) {
        const struct model_job *job = model->jobs[i];
        if (job->gone || job->view.state != state) continue;
        if (!slice_equal(model_slice(job->view.queue), queue)) continue;
        KTH_ASSERT(count < count_max);
        unsigned at = count++;
        while (at > 0 && is_before(job, jobs_out[at - 1])) {
            jobs_out[at] = jobs_out[at - 1];
            at--;
        }
        jobs_out[at] = job;
    }
    return count;
}

void model_stats(const struct model *model, struct stats_result *stats_out)
{
    *stats_out = model->totals;
    stats_out->level = model->level;
    for (unsigned i = 0; i < model->job_count; i++) {
        const struct model_job *job = model->jobs[i];
        if (job->gone) {
            stats_out->tombstones++;
        } else {
            stats_out->counts[job->view.state]++;
        }
    }
    for (unsigned i = 0; i < model->session_count; i++) {
        stats_out->sessions += model->sessions[i].open && !model->sessions[i].expired;
    }
    for (unsigned i = 0; i < model->queue_count; i++) {
        stats_out->queues += model->queues[i].name.size > 0;
    }
    stats_out->wall_ms = model->wall_ms;
    stats_out->lease_ms = model->lease_ms;
}

/* True if no claimable job of the same list came before @job. */
static bool is_head(const struct model *model, const struct model_job *job)
{
    for (unsigned i = 0; i < model->job_count; i++) {
        const struct model_job *other = model->jobs[i];
        if (model_claimable(other) && other->order < job->order &&
            other->view.state == job->view.state &&
            model_is_grouped(other) == model_is_grouped(job) &&
            (model_is_grouped(job) || other->view.priority == job->view.priority) &&
            slice_equal(model_slice(other->view.queue), model_slice(job->view.queue))) {
            return false;
        }
    }
    return true;
}

/* The oldest job is a due retry, or the head of a list of available jobs. */
void model_queue_row(const struct model *model, struct slice queue, struct queue_row *row_out)
{
    *row_out = (struct queue_row){.name = queue};
    for (unsigned i = 0; i < model->job_count; i++) {
        const struct model_job *job = model->jobs[i];
        if (job->gone || !slice_equal(model_slice(job->view.queue), queue)) continue;
        row_out->counts[job->view.state]++;
        if (!model_claimable(job) && job->postponed_ms == 0) continue;
        if (job->view.state == KTH_JOB_AVAILABLE && !is_head(model, job)) continue;
        uint64_t since_ms = job->postponed_ms != 0 ? job->postponed_ms : job->view.available_at_ms;
        if (row_out->oldest_available_ms == 0 || since_ms < row_out->oldest_available_ms) {
            row_out->oldest_available_ms = since_ms;
        }
    }
}

bool model_take_woken(struct model *model, struct slice *queue_out)
{
    if (model->woken_count == 0) return false;
    struct model_queue *queue = &model->queues[model->woken[0]];
    queue->woken = false;
    *queue_out = queue->name;
    model->woken_count--;
    for (unsigned i = 0; i < model->woken_count; i++) {
        model->woken[i] = model->woken[i + 1];
    }
    return true;
}
