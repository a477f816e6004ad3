/* reads.c - Runs linearizable queries. Each query is attached to a log entry, and runs once that
 * entry is applied.
 *
 * A blocking query that has no result yet is held on the leader and uses no CPU time (see
 * watchers.h). The query is evaluated again when a relevant event occurs. At its deadline, the
 * query returns the current state. After a failover, the client resends the query, and the new
 * leader's first evaluation finds any events that the client missed.
 *
 * Queries are divided into classes by cost (enum read_class). Each class has a separate queue, so
 * no class delays the others. While commands are being processed, queries that scan events or pages
 * of records get only a share of the event loop's time. */
#include <stdlib.h>

#include "node/replica/blocking/waiter_choice.h"
#include "node/replica/replica_internal.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"

/* The cost of a response, in work steps (see budget.h). Each response costs a fixed overhead, plus
 * one step for every STEP_BYTES bytes. */
#define ANSWER_STEPS 128u
#define STEP_BYTES   256u

/* The budget that READ_EVENTS and READ_PAGES each get while commands are being processed. It
 * amounts to at most a tenth of the event loop's time. The budget also has a limit per iteration,
 * because iterations are long when the loop is busy or competes for the CPU. With only a limit per
 * millisecond, queries would then get most of the remaining time. */
#define SHARE_STEPS_PER_MS        1024u
#define SHARE_STEPS_PER_ITERATION 256u
#define SHARE_SAVED_MAX           4096u
/* The reduced budgets end after this long without a command. */
#define QUIET_MS 5u

void reads_init(struct replica *r)
{
    for (unsigned read_class = 0; read_class < READ_CLASSES; read_class++) {
        r->reads.steps[read_class].limit = READ_STEPS_PER_ITERATION;
    }
    watchers_init(&r->reads.watchers, r->options.watchers_max);
}

static struct slice query_of(const struct proposal *proposal)
{
    return slice_of(proposal->own.copy, proposal->own.copy_size);
}

static uint16_t type_of(const struct proposal *proposal)
{
    return command_type_peek(query_of(proposal));
}

static enum read_class class_of(const struct proposal *proposal)
{
    uint16_t type = type_of(proposal);
    if (type == QUERY_EVENTS) return READ_EVENTS;
    return command_info(type)->kind == COMMAND_KIND_LONG ? READ_PAGES : READ_SMALL;
}

void reads_queue(struct replica *r, struct proposal *proposal)
{
    proposal_list_add(&r->reads.due[class_of(proposal)], proposal);
}

void reads_charge(struct replica *r, enum read_class read_class, uint64_t examined, size_t bytes)
{
    budget_take(&r->reads.steps[read_class], ANSWER_STEPS + examined + bytes / STEP_BYTES);
}

static void put_claimers(struct replica *r, const struct proposal *proposal, struct buffer *result)
{
    const struct fsm_visibility *visible = proposal->visible;
    struct command query;
    if (command_decode(query_of(proposal), &query, NULL) != KTH_OK) {
        result_encode_status(result, QUERY_CLAIMERS, KTH_ERR_FORMAT, NULL);
    } else if (visible != NULL &&
               !visible->sees(visible, slice_of(NULL, 0), COMMAND_VERB_MONITOR)) {
        result_encode_status(result, QUERY_CLAIMERS, KTH_ERR_REFUSED,
                             "reading cluster totals or listing workers requires an access token "
                             "with the monitor or inspect permission on all queues");
    } else {
        budget_take(
            &r->reads.steps[READ_PAGES],
            claimers_respond(&r->claimers, r->fsm, &query.query_page, r->now.mono_ms, result));
    }
}

static struct fsm_claim claim_at(const void *context, uint32_t index)
{
    const struct replica *r = context;
    return claimers_at(&r->claimers, index, r->now.mono_ms);
}

static bool has_waiter(const void *context, struct slice queue, struct slice task)
{
    const struct replica *r = context;
    return waiter_for_task(r->fsm, waiters_queue_find(&r->waiters, queue), task) != NULL;
}

void replica_query_causes(struct replica *r, struct slice query,
                          const struct fsm_visibility *visible, struct buffer *result)
{
    const struct fsm_claims claims = {
        .context = r,
        .count = r->claimers.count,
        .at = claim_at,
        .has_waiter = has_waiter,
        .is_complete = r->now.mono_ms >= r->claimers.complete_ms,
        .is_disk_full = capacity_for_command(r, false, ENTRY_HEADER_BYTES) == KTH_ERR_NOSPACE,
    };
    fsm_use_claims(r->fsm, replica_is_leader(r) ? &claims : NULL);
    fsm_query(r->fsm, query, visible, result);
    fsm_use_claims(r->fsm, NULL);
}

static void respond(struct replica *r, struct proposal *proposal, enum kth_status status)
{
    struct buffer *result = &r->results;
    enum read_class read_class = class_of(proposal);
    uint64_t before = fsm_steps(r->fsm);
    buffer_clear(result);
    if (status == KTH_OK) {
        if (type_of(proposal) == QUERY_CLAIMERS) {
            put_claimers(r, proposal, result);
        } else if (type_of(proposal) == QUERY_CAUSE || type_of(proposal) == QUERY_CAUSES) {
            replica_query_causes(r, query_of(proposal), proposal->visible, result);
        } else {
            fsm_query(r->fsm, query_of(proposal), proposal->visible, result);
        }
        if (result->failed) status = KTH_ERR_NOMEM;
    }
    reads_charge(r, read_class, fsm_steps(r->fsm) - before, result->size);
    if (status == KTH_OK && fetch_is_needed(r, buffer_slice(result))) {
        fetch_query(r, proposal);
        return;
    }
    proposal_forget_query(proposal);
    proposal->done(proposal, status, status == KTH_OK ? buffer_slice(result) : slice_of(NULL, 0));
}

/* ---- Blocking ---- */

static struct watch watch_for(const struct command *query)
{
    if (query->type == QUERY_WAIT) return watch_id(WATCH_END, &query->query_wait.id);
    if (query->type == QUERY_BATCH) return watch_id(WATCH_BATCH, &query->query_batch.id);
    const struct query_events *events = &query->query_events;
    if (!kth_id_is_zero(&events->job)) return watch_id(WATCH_JOB, &events->job);
    return watch_events(events->queue, events->state);
}

static void wake(struct watchers *watchers, struct watch watch, uint64_t seq)
{
    watchers_wake(watchers, &watch, seq);
}

static void on_event(void *context, const struct fsm_notification *news)
{
    struct watchers *watchers = context;
    struct slice any = slice_of(NULL, 0);
    if (news->queue.size == 0) {
        wake(watchers, watch_id(WATCH_BATCH, &news->id), 0);
        return;
    }
    if (watchers->counts[WATCH_END] > 0 && news->state >= KTH_JOB_COMPLETED) {
        wake(watchers, watch_id(WATCH_END, &news->id), news->seq);
    }
    if (watchers->counts[WATCH_JOB] > 0) {
        wake(watchers, watch_id(WATCH_JOB, &news->id), news->seq);
    }
    if (watchers->counts[WATCH_EVENTS] == 0) return;
    wake(watchers, watch_events(news->queue, news->state), news->seq);
    wake(watchers, watch_events(news->queue, 0), news->seq);
    wake(watchers, watch_events(any, news->state), news->seq);
    wake(watchers, watch_events(any, 0), news->seq);
}

void reads_listen(struct replica *r)
{
    fsm_listen(r->fsm, r->reads.watchers.count > 0 ? on_event : NULL, &r->reads.watchers);
}

/* Returns KTH_OK if another query may block, or else the error for the client. */
static enum kth_status may_block(const struct replica *r)
{
    if (r->phase != PHASE_RUNNING) return KTH_ERR_SHUTDOWN;
    if (!replica_is_leader(r)) return KTH_ERR_NOT_LEADER;
    return watchers_is_full(&r->reads.watchers) ? KTH_ERR_OVERLOADED : KTH_OK;
}

/* Blocks or requeues a query that has no result yet. Returns true if it did, or false if the caller
 * must respond now. */
static bool try_block(struct replica *r, struct proposal *proposal, enum kth_status *status_out)
{
    struct command query;
    struct due *due = &proposal->own.due;
    uint64_t cursor = 0;
    uint16_t type = type_of(proposal);
    if (command_info(type)->kind != COMMAND_KIND_WAITS) return false;
    if (command_decode(query_of(proposal), &query, NULL) != KTH_OK) return false;
    if (due->due_ms == 0) due->due_ms = r->now.mono_ms + command_wait_ms(&query);
    if (r->now.mono_ms >= due->due_ms) return false;
    if (!fsm_query_waits(r->fsm, &query, proposal->visible, &cursor)) return false;
    if (type == QUERY_EVENTS) query_events_set_cursor(proposal->own.copy, cursor);
    if (type == QUERY_EVENTS && cursor < fsm_event_last(r->fsm)) {
        /* The query has examined as many records as it may at once, so continue it later. */
        reads_queue(r, proposal);
        return true;
    }
    *status_out = may_block(r);
    if (*status_out != KTH_OK) return false;
    struct watch watch = watch_for(&query);
    watchers_add(&r->reads.watchers, proposal, &watch);
    proposal->own.state = PROPOSAL_WATCHES;
    return true;
}

/* Queues a blocked query for evaluation. @seq is the first event that may match the query, or 0 if
 * none occurred. Returns false if @proposal is NULL. */
static bool unblock(struct replica *r, struct proposal *proposal, uint64_t seq)
{
    if (proposal == NULL) return false;
    proposal->own.state = 0;
    if (type_of(proposal) == QUERY_EVENTS) {
        query_events_set_cursor(proposal->own.copy, seq > 0 ? seq - 1 : fsm_event_last(r->fsm));
    }
    reads_queue(r, proposal);
    return true;
}

static bool fail_one(struct replica *r, enum kth_status status)
{
    struct proposal *proposal = watchers_take_any(&r->reads.watchers);
    if (proposal == NULL) return false;
    proposal->own.state = 0;
    respond(r, proposal, status);
    return true;
}

/* Unblocks one woken query and one expired query. Returns false if there was neither. If this node
 * is no longer the leader, rejects one blocked query instead, so that the client retries at the new
 * leader. */
static bool unblock_next(struct replica *r)
{
    struct watchers *watchers = &r->reads.watchers;
    uint64_t seq = 0;
    if (!replica_is_leader(r)) return fail_one(r, KTH_ERR_NOT_LEADER);
    struct proposal *proposal = watchers_take_woken(watchers, &seq);
    bool woken = unblock(r, proposal, seq);
    proposal = watchers_take_expired(watchers, r->now.mono_ms, &seq);
    return unblock(r, proposal, seq) || woken;
}

/* ---- Responding ---- */

static bool run_next(struct replica *r, enum read_class read_class)
{
    struct proposal *proposal = proposal_list_take(&r->reads.due[read_class]);
    if (proposal == NULL) return false;
    /* A fenced node applies uncommitted entries, which only stale queries may see. */
    enum kth_status status = replica_is_loading(r) || r->fence.is_set ? KTH_ERR_NOT_LEADER : KTH_OK;
    uint64_t before = fsm_steps(r->fsm);
    bool held = status == KTH_OK && try_block(r, proposal, &status);
    budget_take(&r->reads.steps[read_class], 1 + fsm_steps(r->fsm) - before);
    if (!held) respond(r, proposal, status);
    return true;
}

void reads_run(struct replica *r)
{
    struct budget *steps = r->reads.steps;
    bool more = true;
    while (more && budget_is_available(&steps[READ_SMALL])) {
        more = unblock_next(r);
        if (more) budget_take(&steps[READ_SMALL], 1);
        more |= run_next(r, READ_SMALL);
    }
    for (unsigned read_class = READ_EVENTS; read_class < READ_CLASSES; read_class++) {
        while (budget_is_available(&steps[read_class]) && run_next(r, read_class)) {
        }
    }
}

void reads_on_applied(struct replica *r, struct entry *entry)
{
    struct proposal *proposal;
    while ((proposal = proposal_list_take(&entry->reads)) != NULL) {
        reads_queue(r, proposal);
    }
}

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

uint64_t reads_next_iteration(struct replica *r)
{
    struct reads *reads = &r->reads;
    uint64_t now_ms = r->now.mono_ms;
    if (proposer_has_commands(&r->proposer)) reads->alone_ms = now_ms + QUIET_MS;
    uint64_t saved = reads->saved + (now_ms - reads->paid_ms) * SHARE_STEPS_PER_MS;
    uint64_t share = smaller(saved, SHARE_STEPS_PER_ITERATION);
    reads->saved = smaller(saved - share, SHARE_SAVED_MAX);
    reads->paid_ms = now_ms;
    if (now_ms >= reads->alone_ms) share = READ_STEPS_PER_ITERATION;
    return budget_pay(&reads->steps[READ_SMALL], READ_STEPS_PER_ITERATION) +
           budget_pay(&reads->steps[READ_EVENTS], share) +
           budget_pay(&reads->steps[READ_PAGES], share);
}

uint64_t reads_due_ms(const struct replica *r)
{
    const struct reads *reads = &r->reads;
    const struct watchers *watchers = &reads->watchers;
    uint64_t due_ms = due_heap_ms(&watchers->deadlines);
    bool lost = watchers->count > 0 && !replica_is_leader(r);
    if (reads->due[READ_SMALL].first != NULL || watchers_has_woken(watchers) || lost) return 0;
    for (unsigned read_class = READ_EVENTS; read_class < READ_CLASSES; read_class++) {
        if (reads->due[read_class].first == NULL) continue;
        if (budget_is_available(&reads->steps[read_class])) return 0;
        if (due_ms > r->now.mono_ms + 1) due_ms = r->now.mono_ms + 1;
    }
    return due_ms;
}

/* ---- Cancellation and shutdown ---- */

void reads_fail_blocked(struct replica *r, enum kth_status status)
{
    while (fail_one(r, status)) {
    }
}

static struct proposal *take_due(struct reads *reads)
{
    struct proposal *proposal = NULL;
    for (unsigned read_class = 0; read_class < READ_CLASSES && proposal == NULL; read_class++) {
        proposal = proposal_list_take(&reads->due[read_class]);
    }
    return proposal;
}

void reads_fail_queued(struct replica *r)
{
    struct proposal *proposal;
    while ((proposal = take_due(&r->reads)) != NULL) {
        respond(r, proposal, KTH_ERR_SHUTDOWN);
    }
}

void reads_forget(struct replica *r, struct proposal *proposal)
{
    if (proposal->own.state != PROPOSAL_WATCHES) return;
    proposal->own.state = 0;
    watchers_remove(&r->reads.watchers, proposal);
}

void reads_forget_all(struct replica *r)
{
    struct proposal *proposal;
    while ((proposal = watchers_take_any(&r->reads.watchers)) != NULL ||
           (proposal = take_due(&r->reads)) != NULL) {
        proposal->own.state = 0;
        proposal_forget_query(proposal);
    }
}
