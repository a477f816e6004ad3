#include "tests/sim/linear/linear_model.h"

#include <string.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/status.h"
#include "raft_fsm/command/job.h"

#define CLAIM_WINDOW 64u

/* ---- The line of those that can be claimed ---- */

static void line_join(struct linear_state *state, uint16_t number)
{
    uint16_t at = state->line_count;
    while (at > 0 && state->jobs[state->line[at - 1]].priority < state->jobs[number].priority) {
        at--;
    }
    memmove(&state->line[at + 1], &state->line[at],
            (state->line_count - at) * sizeof(state->line[0]));
    state->line[at] = number;
    state->line_count++;
}

static void line_leave(struct linear_state *state, uint16_t number)
{
    uint16_t at = 0;
    while (at < state->line_count && state->line[at] != number) {
        at++;
    }
    KTH_ASSERT(at < state->line_count);
    state->line_count--;
    memmove(&state->line[at], &state->line[at + 1],
            (state->line_count - at) * sizeof(state->line[0]));
    state->line[state->line_count] = 0; /* equal states are equal bytes */
}

static bool is_waiting(const struct linear_job *job)
{
    return job->state == KTH_JOB_AVAILABLE || job->state == KTH_JOB_RETRYABLE;
}

/* ---- Claims ---- */

static bool was_given(const struct linear_state *state, const struct linear_op *op)
{
    uint64_t highest = state->given[op->session].highest;
    if (op->claim_no > highest) return false;
    uint64_t back = highest - op->claim_no;
    return back >= CLAIM_WINDOW || (state->given[op->session].mask >> back & 1) != 0;
}

static void mark_given(struct linear_state *state, const struct linear_op *op)
{
    uint64_t *highest = &state->given[op->session].highest;
    uint64_t *mask = &state->given[op->session].mask;
    if (op->claim_no > *highest) {
        uint64_t ahead = op->claim_no - *highest;
        *mask = ahead >= CLAIM_WINDOW ? 0 : *mask << ahead;
        *highest = op->claim_no;
    }
    *mask |= 1ull << (*highest - op->claim_no);
}

/* Returns true if the observed lease token is that of the job's latest lease. */
static bool is_token(struct linear_job *job, uint64_t token)
{
    if (job->token == 0 && job->state != 0 && job->token_past > 0 && token >= job->token_past) {
        job->token = token; /* now it is known */
        job->token_past = 0;
    }
    return job->token == token && token != 0;
}

static bool claim_again(struct linear_state *state, const struct linear_op *op)
{
    struct linear_job *job = &state->jobs[op->answer.job];
    return job->state == KTH_JOB_EXECUTING && job->session == op->session &&
           job->claim_no == op->claim_no && is_token(job, op->answer.token);
}

static bool claim(struct linear_state *state, const struct linear_op *op)
{
    bool answered = op->end != UINT64_MAX;
    /* A leader may return an empty claim without consulting the other nodes, so that result
     * guarantees nothing. */
    if (answered && !op->answer.any) return true;
    if (was_given(state, op)) return !answered || claim_again(state, op);
    if (state->paused || state->line_count == 0) return !answered;
    uint16_t number = state->line[0];
    struct linear_job *job = &state->jobs[number];
    if (answered && (op->answer.job != number || op->answer.token <= state->token_last)) {
        return false;
    }
    line_leave(state, number);
    mark_given(state, op);
    job->state = KTH_JOB_EXECUTING;
    job->session = op->session;
    job->claim_no = op->claim_no;
    job->end = 0;
    job->token = answered ? op->answer.token : 0;
    job->token_past = answered ? 0 : state->token_last + 1;
    if (answered) state->token_last = op->answer.token;
    return true;
}

/* ---- One job ---- */

static void come_back(struct linear_state *state, uint16_t number, uint8_t to)
{
    state->jobs[number].state = to;
    line_join(state, number);
}

static enum kth_status finish(struct linear_state *state, const struct linear_op *op)
{
    struct linear_job *job = &state->jobs[op->job];
    if (job->state == 0) return KTH_ERR_NOT_FOUND;
    if (!is_token(job, op->token)) return KTH_ERR_FENCED;
    if (job->state != KTH_JOB_EXECUTING) return job->end == op->kind ? KTH_OK : KTH_ERR_FENCED;
    job->end = op->kind;
    if (op->kind == LINEAR_RELEASE) {
        come_back(state, op->job, KTH_JOB_AVAILABLE);
        return KTH_OK;
    }
    job->attempts++;
    if (op->kind == LINEAR_COMPLETE) {
        job->state = KTH_JOB_COMPLETED;
    } else if (job->attempts >= job->max_attempts) {
        job->state = KTH_JOB_DISCARDED;
    } else {
        come_back(state, op->job, KTH_JOB_RETRYABLE);
    }
    return KTH_OK;
}

static enum kth_status enqueue(struct linear_state *state, const struct linear_op *op)
{
    struct linear_job *job = &state->jobs[op->job];
    if (job->state != 0) return KTH_ERR_EXISTS;
    job->priority = op->priority;
    job->max_attempts = op->max_attempts;
    come_back(state, op->job, KTH_JOB_AVAILABLE);
    return KTH_OK;
}

static enum kth_status cancel(struct linear_state *state, const struct linear_op *op)
{
    struct linear_job *job = &state->jobs[op->job];
    if (job->state == 0) return KTH_ERR_NOT_FOUND;
    if (job->state == KTH_JOB_EXECUTING) return KTH_ERR_EXECUTING;
    if (job->state == KTH_JOB_CANCELLED) return KTH_OK;
    if (!is_waiting(job)) return KTH_ERR_STATE;
    line_leave(state, op->job);
    job->state = KTH_JOB_CANCELLED;
    return KTH_OK;
}

static enum kth_status retry(struct linear_state *state, const struct linear_op *op)
{
    struct linear_job *job = &state->jobs[op->job];
    switch (job->state) {
    case 0: return KTH_ERR_NOT_FOUND;
    case KTH_JOB_AVAILABLE: return KTH_OK;
    case KTH_JOB_EXECUTING: return KTH_ERR_EXECUTING;
    case KTH_JOB_COMPLETED: return KTH_ERR_STATE;
    case KTH_JOB_RETRYABLE: line_leave(state, op->job); break;
    default: job->attempts = 0; break;
    }
    come_back(state, op->job, KTH_JOB_AVAILABLE);
    return KTH_OK;
}

static bool read_is_right(struct linear_job *job, const struct linear_op *op)
{
    if (op->end == UINT64_MAX) return true;
    if (job->state == 0) return op->answer.status == KTH_ERR_NOT_FOUND;
    if (op->answer.status != KTH_OK || op->answer.state != job->state) return false;
    if (op->answer.attempts != job->attempts) return false;
    return op->answer.token == 0 ? job->token == 0 && job->token_past == 0
                                 : is_token(job, op->answer.token);
}

bool linear_apply(struct linear_state *state, const struct linear_op *op)
{
    enum kth_status status = KTH_OK;
    switch (op->kind) {
    case LINEAR_CLAIM: return claim(state, op);
    case LINEAR_READ: return read_is_right(&state->jobs[op->job], op);
    case LINEAR_PAUSE: state->paused = true; break;
    case LINEAR_RESUME: state->paused = false; break;
    case LINEAR_ENQUEUE: status = enqueue(state, op); break;
    case LINEAR_CANCEL: status = cancel(state, op); break;
    case LINEAR_RETRY: status = retry(state, op); break;
    default: status = finish(state, op); break;
    }
    if (op->end == UINT64_MAX) return true;
    if (op->answer.status != status) return false;
    return op->answer.state == 0 || op->answer.state == state->jobs[op->job].state;
}
