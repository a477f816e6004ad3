/* model_chain.c - The model's job dependencies. A full scan finds the next job to release. */
#include "raft_fsm/base/assert.h"
#include "tests/model/model_parts.h"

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

bool model_chain_has(const struct model *model, const struct kth_id *id)
{
    for (unsigned i = 0; i < model->job_count; i++) {
        struct job_after after;
        uint64_t waits = model->jobs[i]->waits;
        const struct model_job *followed = model->jobs[i]->follows;
        if (followed != NULL && kth_id_equal(&followed->view.id, id)) return true;
        if (waits == 0 || !job_after_find(model_slice(model->jobs[i]->view.options), &after)) {
            continue;
        }
        for (uint32_t place = 0; place < after.count; place++) {
            struct kth_id first = job_after_at(&after, place);
            if ((waits >> place & 1) != 0 && kth_id_equal(&first, id)) return true;
        }
    }
    return false;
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

static uint64_t waits_since(const struct model_job *job)
{
    return job->retry_seq != 0 ? job->retry_seq : job->view.seq;
}

/* One job that waits for another, which has ended in a way that matters to it. */
struct turn {
    const struct model_job *first;
    struct model_job *second;
    uint32_t place;
    uint8_t failed; /* what the second wants then */
};

/* By the job that was waited for; those that would not wait for its retry; the job that waits. */
static bool comes_before(const struct turn *a, const struct turn *b)
{
    bool a_waits = a->failed == JOB_AFTER_WAIT;
    bool b_waits = b->failed == JOB_AFTER_WAIT;
    if (a->first->view.seq != b->first->view.seq) return a->first->view.seq < b->first->view.seq;
    if (a_waits != b_waits) return b_waits;
    if (a->second != b->second) return waits_since(a->second) < waits_since(b->second);
    return a->place < b->place;
}

/* Finds the next dependent of @upstream, or of any job if that is NULL. */
static bool next_turn(const struct model *model, const struct model_job *upstream,
                      struct turn *turn_out)
{
    bool found = false;
    for (unsigned i = 0; i < model->job_count; i++) {
        struct turn turn = {.second = model->jobs[i]};
        struct job_after after;
        if (turn.second->waits == 0) continue;
        bool names = job_after_find(model_slice(turn.second->view.options), &after);
        KTH_ASSERT(names);
        for (turn.place = 0; turn.place < after.count; turn.place++) {
            struct kth_id id = job_after_at(&after, turn.place);
            if ((turn.second->waits >> turn.place & 1) == 0) continue;
            turn.first = model_find_any(model, &id);
            turn.failed = after.failed;
            enum verdict verdict = verdict_of(turn.first);
            if (verdict == VERDICT_NONE || (upstream != NULL && turn.first != upstream)) continue;
            if (verdict == VERDICT_FAILED && after.failed == JOB_AFTER_WAIT) continue;
            if (found && !comes_before(&turn, turn_out)) continue;
            *turn_out = turn;
            found = true;
        }
    }
    return found;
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
        bool counts_failure = is_strict && verdict_of(upstream) == VERDICT_FAILED;
        if (verdict_of(upstream) == VERDICT_NONE || counts_failure) unfinished |= (uint64_t)1 << i;
        struct turn earlier;
        bool unblocks = verdict_of(upstream) == VERDICT_DONE || after.failed == JOB_AFTER_RUN;
        if (model->level >= 8 && unblocks && !upstream->gone &&
            next_turn(model, upstream, &earlier)) {
            unfinished |= (uint64_t)1 << i;
        }
    }
    return unfinished;
}

/* Returns the next follower to settle, or NULL. The followers of a job come before its dependents. */
static struct model_job *next_follower(const struct model *model)
{
    struct model_job *next = NULL;
    struct turn turn;
    for (unsigned i = 0; i < model->job_count; i++) {
        struct model_job *job = model->jobs[i];
        if (job->follows == NULL || !model_follow_has_ended(model, job->follows)) continue;
        bool is_earlier = next == NULL || (job->follows == next->follows
                                               ? waits_since(job) < waits_since(next)
                                               : job->follows->view.seq < next->follows->view.seq);
        if (is_earlier) next = job;
    }
    struct model_job *restart = next == NULL ? NULL : model_restart_of(model, next->follows);
    if (restart != NULL) next = restart;
    if (next == NULL || !next_turn(model, NULL, &turn)) return next;
    return next->follows->view.seq <= turn.first->view.seq ? next : NULL;
}

bool model_chain_ready(const struct model *model)
{
    struct turn turn;
    return next_turn(model, NULL, &turn) || next_follower(model) != NULL;
}

uint32_t model_chain_work(struct model *model, uint32_t work)
{
    struct turn turn;
    uint32_t moved = 0;
    for (; moved < work; moved++) {
        struct model_job *follower = next_follower(model);
        if (follower != NULL) {
            model_follow_settle(model, follower);
            continue;
        }
        if (!next_turn(model, NULL, &turn)) break;
        struct model_job *job = turn.second;
        if (verdict_of(turn.first) != VERDICT_DONE && turn.failed != JOB_AFTER_RUN) {
            model_move(model, job, KTH_EVENT_CANCELLED, KTH_JOB_CANCELLED, 0);
            bool is_work = !turn.first->gone && model_own_class(turn.first) == CLASS_WORK;
            if (is_work && model->level >= 6) job->kept.cancelled_as = CLASS_WORK;
            continue;
        }
        job->waits &= ~((uint64_t)1 << turn.place);
        if (!model_waits(job)) model_end_wait(model, job);
    }
    return moved;
}
