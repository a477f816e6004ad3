/* model_chain.c - The model's job dependencies. A full scan finds the next job that an outcome reaches. */
#include "tests/model/model_links.h"

enum verdict { VERDICT_NONE, VERDICT_DONE, VERDICT_FAILED, VERDICT_GONE };

static enum verdict verdict_of(const struct model_job *job)
{
    if (job->view.state == KTH_JOB_COMPLETED) return VERDICT_DONE;
    if (job->gone) return VERDICT_GONE;
    return job->view.state >= KTH_JOB_COMPLETED ? VERDICT_FAILED : VERDICT_NONE;
}

enum kth_status model_chain_admits(const struct model *model, struct slice options)
{
    struct job_after after;
    if (!job_after_find(options, &after)) return KTH_OK;
    for (uint32_t i = 0; i < after.count; i++) {
        struct kth_id id = job_after_at(&after, i);
        const struct model_job *first = model_find_any(model, &id);
        if (first == NULL) return KTH_ERR_NOT_FOUND;
        if (model_is_replaced(first) && first->link.exists) return KTH_ERR_NOT_FOUND;
        bool passed = first->view.state == KTH_JOB_COMPLETED || after.failed == JOB_AFTER_RUN;
        if (first->gone && (model->level < 2 || !passed)) return KTH_ERR_NOT_FOUND;
    }
    return KTH_OK;
}

bool model_chain_names(struct slice options, const struct kth_id *id)
{
    struct job_after after;
    bool names = false;
    if (!job_after_find(options, &after)) return false;
    for (uint32_t i = 0; i < after.count; i++) {
        struct kth_id first = job_after_at(&after, i);
        names = names || kth_id_equal(&first, id);
    }
    return names;
}

/* --- Edges --- */

/* Returns what the dependent @job does if a dependency fails, as an enum job_after_failed. */
static uint8_t if_failed(const struct model_job *job)
{
    struct job_after after = {.count = 0};
    (void)job_after_find(model_slice(job->view.options), &after);
    return after.failed;
}

enum model_edge model_link_edge(const struct model_job *job)
{
    if (job->link.job == NULL) return EDGE_NONE;
    if (job->view.state == KTH_JOB_CANCELLED) return job->link.resumes ? EDGE_STOPPED : EDGE_NONE;
    bool is_superseded = job->link.kind == LINK_REPLACED || job->link.kind == LINK_DISPLACED;
    return is_superseded ? EDGE_SUPERSEDED : EDGE_FOLLOWER;
}

static enum model_edge dependency_edge(const struct model_job *job)
{
    if (job->view.state == KTH_JOB_CANCELLED) return EDGE_UNMET;
    return if_failed(job) == JOB_AFTER_WAIT ? EDGE_PATIENT : EDGE_DEPENDENT;
}

static bool is_unmet(const struct model_job *job, uint32_t place)
{
    return (job->waits >> place & 1) != 0;
}

/* Returns true if @place or a later dependency of @job is unmet. */
static bool has_unmet_from(const struct model_job *job, uint32_t place)
{
    return place < KTH_AFTER_MAX && job->waits >> place != 0;
}

bool model_depends_on(const struct model_job *job, const struct model_job *upstream, unsigned edges)
{
    if (job->link.job == upstream && (edges >> model_link_edge(job) & 1) != 0) return true;
    for (uint32_t place = 0; has_unmet_from(job, place); place++) {
        if (is_unmet(job, place) && job->upstreams[place] == upstream) {
            return (edges >> dependency_edge(job) & 1) != 0;
        }
    }
    return false;
}

bool model_has_dependents(const struct model *model, const struct model_job *upstream,
                          unsigned edges)
{
    for (unsigned i = 0; i < model->job_count; i++) {
        if (model_depends_on(model->jobs[i], upstream, edges)) return true;
    }
    return false;
}

uint64_t model_edge_order(const struct model_job *job)
{
    if (job->view.state == KTH_JOB_CANCELLED) return job->order;
    return job->retry_seq != 0 ? job->retry_seq : job->view.seq;
}

void model_chain_wait(struct model *model, struct model_job *job, uint64_t waits)
{
    struct job_after after = {.count = 0};
    (void)job_after_find(model_slice(job->view.options), &after);
    job->waits = waits;
    for (uint32_t place = 0; place < after.count; place++) {
        const struct kth_id id = job_after_at(&after, place);
        job->upstreams[place] = model_find_any(model, &id);
    }
}

struct model_job *model_chain_failed(const struct model_job *job)
{
    if (!model_waits(job) || if_failed(job) != JOB_AFTER_CANCEL) return NULL;
    for (uint32_t place = 0; has_unmet_from(job, place); place++) {
        if (is_unmet(job, place) && model_has_failed(job->upstreams[place])) {
            return job->upstreams[place];
        }
    }
    return NULL;
}

uint64_t model_chain_pending(const struct model *model, struct slice options)
{
    struct job_after after;
    uint64_t pending = 0;
    if (!job_after_find(options, &after)) return 0;
    for (uint32_t i = 0; i < after.count; i++) {
        struct kth_id id = job_after_at(&after, i);
        enum verdict verdict = verdict_of(model_find_any(model, &id));
        bool ended = verdict != VERDICT_NONE;
        bool goes_on = verdict == VERDICT_DONE || (ended && after.failed == JOB_AFTER_RUN);
        if (!goes_on) pending |= (uint64_t)1 << i;
    }
    return pending;
}

/* --- Outcomes --- */

/* An edge from @job to @upstream. For a dependency, @place is its position. */
struct turn {
    struct model_job *upstream;
    enum model_edge edge;
    struct model_job *job;
    uint32_t place;
};

/* Returns true if the upstream job of @turn has an outcome that matters to that edge. */
static bool is_ready(const struct model *model, const struct turn *turn)
{
    enum verdict verdict = verdict_of(turn->upstream);
    if (turn->edge == EDGE_FOLLOWER) return model_follow_has_ended(model, turn->upstream);
    if (turn->edge == EDGE_STOPPED) return verdict != VERDICT_FAILED;
    if (verdict == VERDICT_FAILED) return turn->edge != EDGE_PATIENT && turn->edge != EDGE_UNMET;
    return verdict != VERDICT_NONE;
}

/* Returns when @job has taken its successor's outcome, or else 0. */
static uint64_t superseded_at(const struct model_job *job)
{
    bool is_finished = !job->gone && job->view.state >= KTH_JOB_COMPLETED;
    return is_finished && job->kept.is_superseded ? job->order : 0;
}

static bool comes_before(const struct turn *a, const struct turn *b)
{
    if (superseded_at(a->upstream) != superseded_at(b->upstream)) {
        return superseded_at(a->upstream) > superseded_at(b->upstream);
    }
    if (a->upstream != b->upstream) return a->upstream->view.seq < b->upstream->view.seq;
    if (a->edge != b->edge) return a->edge < b->edge;
    if (a->job != b->job) return model_edge_order(a->job) < model_edge_order(b->job);
    return a->place < b->place;
}

static void consider(const struct model *model, struct turn turn, struct turn *next)
{
    if (is_ready(model, &turn) && (next->job == NULL || comes_before(&turn, next))) *next = turn;
}

/* Returns the next edge to process, whose job is NULL if there is none. */
static struct turn next_turn(const struct model *model)
{
    struct turn next = {.job = NULL};
    for (unsigned i = 0; i < model->job_count; i++) {
        struct model_job *job = model->jobs[i];
        enum model_edge edge = model_link_edge(job);
        if (edge != EDGE_NONE) consider(model, (struct turn){job->link.job, edge, job, 0}, &next);
        for (uint32_t place = 0; has_unmet_from(job, place); place++) {
            if (!is_unmet(job, place)) continue;
            consider(model, (struct turn){job->upstreams[place], dependency_edge(job), job, place},
                     &next);
        }
    }
    return next;
}

/* Returns true if the outcome of the finished @upstream has yet to reach a waiting dependent. */
static bool is_releasing(const struct model *model, const struct model_job *upstream)
{
    unsigned patient = verdict_of(upstream) == VERDICT_DONE ? 1u << EDGE_PATIENT : 0;
    return !upstream->gone && model_has_dependents(model, upstream, 1u << EDGE_DEPENDENT | patient);
}

uint64_t model_chain_unfinished(const struct model *model, const struct model_job *job,
                                bool is_strict)
{
    struct job_after after;
    uint64_t unfinished = 0;
    if (!job_after_find(model_slice(job->view.options), &after)) return 0;
    for (uint32_t i = 0; i < after.count; i++) {
        struct kth_id id = job_after_at(&after, i);
        const struct model_job *upstream = model_find_any(model, &id);
        if (upstream == NULL || upstream->view.inserted_at_ms > job->view.inserted_at_ms) continue;
        bool was_overridden = model_is_stopped(job) && (job->waits >> i & 1) == 0;
        bool counts_failure =
            is_strict && !was_overridden && verdict_of(upstream) == VERDICT_FAILED;
        if (verdict_of(upstream) == VERDICT_NONE || counts_failure) unfinished |= (uint64_t)1 << i;
        bool unblocks = verdict_of(upstream) == VERDICT_DONE || after.failed == JOB_AFTER_RUN;
        if (model->level >= 8 && unblocks && is_releasing(model, upstream)) {
            unfinished |= (uint64_t)1 << i;
        }
    }
    return unfinished;
}

bool model_chain_ready(const struct model *model)
{
    return next_turn(model).job != NULL;
}

static void settle_dependency(struct model *model, const struct turn *turn)
{
    struct model_job *job = turn->job;
    bool is_met = verdict_of(turn->upstream) == VERDICT_DONE || if_failed(job) == JOB_AFTER_RUN;
    if (!is_met && turn->edge != EDGE_UNMET) {
        model_stop(model, job, turn->upstream, LINK_NEEDS);
        return;
    }
    job->waits &= ~((uint64_t)1 << turn->place);
    if (turn->edge == EDGE_UNMET) {
        if (!is_met) job->link = model_link_to(NULL, LINK_NEEDS);
    } else if (job->waits == 0 && !job->link.exists) {
        model_end_wait(model, job);
    } else if (job->waits == 0 && job->link.job == NULL) {
        model_look_up_key(model, job);
    }
}

static bool is_being_purged(const struct model *model, const struct model_job *job)
{
    const struct model_queue *queue = model_queue_find(model, model_slice(job->view.queue));
    return job->view.state == KTH_JOB_SCHEDULED && job->order <= queue->purge_cutoff &&
           model->lease_ms < queue->purge_until_ms;
}

static void settle(struct model *model, const struct turn *turn)
{
    const enum verdict verdict = verdict_of(turn->upstream);
    struct model_job *restart =
        turn->edge == EDGE_FOLLOWER ? model_restart_of(model, turn->upstream) : NULL;
    struct model_job *job = restart != NULL ? restart : turn->job;
    if (verdict == VERDICT_GONE && is_being_purged(model, job)) {
        model_cancel(model, job);
    } else if (turn->edge == EDGE_FOLLOWER || turn->edge == EDGE_SUPERSEDED) {
        model_follow_settle(model, job);
    } else if (turn->edge != EDGE_STOPPED) {
        settle_dependency(model, turn);
    } else if (verdict == VERDICT_GONE) {
        turn->job->link = model_link_to(NULL, turn->job->link.kind);
    } else {
        model_retry_job(model, turn->job, false, true);
    }
}

uint32_t model_chain_work(struct model *model, uint32_t work)
{
    uint32_t moved = 0;
    for (; moved < work; moved++) {
        const struct turn turn = next_turn(model);
        if (turn.job == NULL) break;
        settle(model, &turn);
    }
    return moved;
}
