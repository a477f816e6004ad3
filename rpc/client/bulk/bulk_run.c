#include "rpc/client/bulk/bulk_run.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/client/bulk/bulk_cutoff.h"
#include "rpc/client/values/redrive_rules.h"

#define DEPENDENTS_MAX 100000u
/* The cluster does not say which, but the user has just listed the job. */
#define WHY_NOT_FOUND \
    "no job has that id any more, or you may list the job but lack the permission to change it"

static const struct bulk_pass *pass_of(const struct bulk_run *run)
{
    return bulk_pass_at(&run->request, run->position.pass);
}

static bool has_failed(const struct bulk_run *run)
{
    return run->totals.failure.status != KTH_OK;
}

[[gnu::format(printf, 3, 4)]] static void fail(struct bulk_run *run, enum kth_status status,
                                               const char *format, ...)
{
    struct bulk_problem *failure = &run->totals.failure;
    if (has_failed(run)) return;
    va_list arguments;
    va_start(arguments, format);
    failure->status = status;
    (void)vsnprintf(failure->message, sizeof failure->message, format, arguments);
    va_end(arguments);
}

static void need_memory(struct bulk_run *run, bool has_memory)
{
    if (!has_memory) fail(run, KTH_ERR_NOMEM, "out of memory during an action on many jobs");
}

static void refuse(struct bulk_run *run, const struct kth_id *job, enum kth_status status,
                   bool has_moved_on, const char *message)
{
    struct bulk_problem *first = &run->totals.refusal;
    if (first->status != KTH_OK && (has_moved_on || !first->has_moved_on)) return;
    *first = (struct bulk_problem){.status = status, .job = *job, .has_moved_on = has_moved_on};
    (void)snprintf(first->message, sizeof first->message, "%s", message);
}

/* ---- Passes and stages ---- */

static void next_pass(struct bulk_run *run)
{
    struct bulk_position *at = &run->position;
    bool repeats = at->must_repeat && at->repeats < BULK_REPEATS_MAX;
    if (!repeats && at->held > 0) {
        run->totals.refused += at->held;
        refuse(run, &at->first_held, KTH_ERR_STATE, run->request.verb == BULK_REDRIVE,
               "an earlier job of the ordered group must move or finish first");
    }
    at->held = 0;
    at->must_repeat = false;
    at->repeats = repeats ? at->repeats + 1 : 0;
    at->previous_order = repeats ? at->pass_order : 0;
    if (repeats) return;
    at->pass = bulk_pass_after(&run->request, at->pass);
    if (at->pass == 0 && bulk_scan_next(&run->scan)) at->pass = bulk_pass_after(&run->request, 0);
    if (at->pass == 0) run->stage = BULK_ENDED;
}

/* Continues after the jobs of the plan were handled. */
static void end_plan(struct bulk_run *run)
{
    bulk_scan_end_page(&run->scan);
    buffer_clear(&run->redrives);
    run->stage = BULK_TAKING;
    if (!dependent_window_is_empty(&run->scan.window)) return;
    run->stage = BULK_LISTING;
    run->position.page = run->next_page;
    run->handled_before = bulk_totals_handled(&run->totals);
    run->refused_before = run->totals.refused;
    if (run->next_page.size == 0) next_pass(run);
}

static void continue_sending(struct bulk_run *run)
{
    run->stage = BULK_SENDING;
    if (run->sent == run->scan.plan.count && !has_failed(run)) end_plan(run);
}

static void begin_plan(struct bulk_run *run)
{
    dependent_window_take(&run->scan.window, &run->scan.plan);
    reader_init(&run->next_redrive, buffer_slice(&run->redrives));
    run->sent = 0;
    run->stage = BULK_LOOKING_UP;
    if (run->scan.plan.count == 0) end_plan(run);
}

void bulk_run_end_window(struct bulk_run *run)
{
    need_memory(run, dependent_window_sort(&run->scan.window));
    if (!has_failed(run)) begin_plan(run);
}

/* ---- Pages ---- */

static void encode_page(const struct bulk_run *run, struct call *call)
{
    const struct bulk_pass *pass = pass_of(run);
    bool counts = run->request.is_dry && pass->purpose == PASS_FIRST;
    struct query_select query = {
        .where = bulk_cutoff_selection(&run->request, &run->position.cutoff, pass),
        .rows = counts ? ROWS_DEPENDENTS : ROWS_JOBS,
        .limit = ACTION_PLAN_JOBS_MAX,
        .cursor = slice_of(run->next_page.bytes, run->next_page.size),
    };
    if (run->position.repeats > 0 && pass->purpose == PASS_CLOSING) {
        query.where.moved_after = run->position.previous_order;
    }
    call->accepts_hidden = run->request.accepts_hidden;
    command_encode_query_select(&call->command, &query);
}

/* Each queue orders a group separately, and a move takes several writes. As soon as the first job of a
 * group has left, a worker could claim the second job in the old queue. The moved jobs could also overtake
 * a running job, which feature level 10 does not check. */
static void guard_move(struct bulk_run *run, const struct kth_job *job,
                       const struct selected_job *row)
{
    char running[KTH_ID_TEXT_SIZE];
    if (!bulk_moves_away(&run->request, job)) return;
    if (!row->is_queue_paused) {
        fail(run, KTH_ERR_STATE,
             "workers could run an ordered group out of order during the move; first pause its "
             "queue, for example with kathikon queues pause %.*s",
             (int)job->queue.size, (const char *)job->queue.data);
    } else if (!kth_id_is_zero(&row->running)) {
        kth_id_format(&row->running, running);
        fail(run, KTH_ERR_EXECUTING,
             "job %s of an ordered group is running, and the moved jobs could overtake it; wait "
             "until it has finished, or select another group",
             running);
    }
}

static void count_job(struct bulk_run *run, const struct kth_job *job,
                      const struct selected_job *row)
{
    struct bulk_totals *totals = &run->totals;
    if (pass_of(run)->purpose == PASS_STOPPED) {
        totals->counts.given_up++;
        return;
    }
    totals->counts.done++;
    totals->states[job->state]++;
    if (run->dependents.size < (size_t)DEPENDENTS_MAX * KTH_ID_BYTES) {
        buffer_put(&run->dependents, row->dependents.data, row->dependents.size);
    }
}

/* Adds @job to the plan, and saves its command, which depends on the job. */
static void plan_redrive(struct bulk_run *run, const struct kth_job *job)
{
    struct buffer command;
    const size_t planned = run->scan.plan.count;
    buffer_init(&command, KTH_COMMAND_BYTES_MAX);
    (void)redrive_encode(job, run->request.change.queue, &command);
    need_memory(run, bulk_scan_add(&run->scan, pass_of(run), job));
    if (run->scan.plan.count > planned) buffer_put_slice16(&run->redrives, buffer_slice(&command));
    need_memory(run, !command.failed && !run->redrives.failed);
    buffer_release(&command);
}

static void take_job(struct bulk_run *run, const struct kth_job *job,
                     const struct selected_job *row)
{
    const struct bulk_request *request = &run->request;
    const struct bulk_pass *pass = pass_of(run);
    if (!bulk_cutoff_takes(request, &run->position.cutoff, pass, job, row->order)) return;
    if (request->matches != NULL && !request->matches(request->context, job)) return;
    if (request->verb == BULK_REDRIVE && redrive_target(job, request->change.queue).size == 0) {
        return;
    }
    /* An earlier page may have counted a job that has moved during the pass. */
    if (request->is_dry && row->order > run->position.pass_order) return;
    if (request->visit != NULL) request->visit(request->context, job);
    if (pass->purpose == PASS_GUARD) {
        guard_move(run, job, row);
    } else if (pass->purpose == PASS_EXPIRED) {
        run->totals.counts.expired++;
    } else if (request->is_dry) {
        count_job(run, job, row);
    } else if (run->position.repeats == BULK_REPEATS_MAX) {
        run->totals.refused++;
        refuse(run, &job->id, KTH_ERR_BUSY, false,
               "the job kept changing its state; pause its queue, and repeat the action");
    } else if (request->verb == BULK_REDRIVE) {
        plan_redrive(run, job);
    } else {
        need_memory(run, bulk_scan_add(&run->scan, pass, job));
    }
}

/* Returns false if @body is malformed. */
static bool read_page(struct bulk_run *run, struct slice body)
{
    struct bulk_position *at = &run->position;
    struct select_result page;
    struct selected_job row;
    struct reader rows;
    struct kth_job job;
    if (select_result_decode(body, &page) != KTH_OK) return false;
    if (at->cutoff.wall_ms == 0) at->cutoff = page.position;
    if (run->next_page.size == 0) at->pass_order = page.position.order;
    at->must_repeat |= page.splits_queue && pass_of(run)->purpose == PASS_CLOSING;
    if (run->totals.hidden_queue[0] == '\0' && page.hidden_queue.size > 0) {
        (void)snprintf(run->totals.hidden_queue, sizeof run->totals.hidden_queue, "%.*s",
                       (int)page.hidden_queue.size, (const char *)page.hidden_queue.data);
    }
    reader_init(&rows, page.rows);
    for (uint32_t count = 0; reader_left(&rows) > 0; count++) {
        if (count == ACTION_PLAN_JOBS_MAX || !selected_job_next(&rows, &row)) return false;
        if (kth_job_decode(row.record.data, row.record.size, &job) != KTH_OK) return false;
        run->totals.listed++;
        take_job(run, &job, &row);
    }
    return bulk_cursor_set(&run->next_page, page.cursor);
}

static void take_page(struct bulk_run *run, const struct call *call)
{
    if (call->status == KTH_ERR_NOT_FOUND && run->position.cutoff.wall_ms != 0) {
        run->next_page.size = 0; /* The emptied queue or batch was removed. */
    } else if (call->status != KTH_OK) {
        fail(run, call->status, "%s", call->message);
    } else if (!read_page(run, call->body)) {
        fail(run, KTH_ERR_FORMAT, "the node's response to a selection of jobs is malformed");
    }
    if (has_failed(run)) return;
    const struct dependent_window *window = &run->scan.window;
    if (run->next_page.size > 0 && !dependent_window_is_empty(window) &&
        !dependent_window_is_full(window)) {
        run->stage = BULK_MERGING;
    } else {
        bulk_run_end_window(run);
    }
}

/* ---- The dependencies of a retry that are outside the plan ---- */

static size_t encode_lookups(struct bulk_run *run, struct call *const calls[BULK_ROUND_MAX])
{
    size_t count = 0;
    for (; count < BULK_ROUND_MAX; count++) {
        const struct planned_dependency *next = bulk_scan_next_lookup(&run->scan);
        if (next == NULL) break;
        run->rows[count] = next->dependent;
        calls[count]->accepts_hidden = true;
        command_encode_query_job_row(&calls[count]->command,
                                     &(struct query_job_row){.id = next->id});
    }
    if (count > 0) return count;
    action_plan_sort(&run->scan.plan);
    continue_sending(run);
    return 0;
}

static void take_lookup(struct bulk_run *run, uint32_t dependent, const struct call *call)
{
    const struct bulk_request *request = &run->request;
    struct kth_job job;
    if (call->status == KTH_ERR_NOT_FOUND || call->status == KTH_ERR_REFUSED) return;
    if (call->status != KTH_OK) {
        fail(run, call->status, "%s", call->message);
    } else if (kth_job_decode(call->body.data, call->body.size, &job) != KTH_OK) {
        fail(run, KTH_ERR_FORMAT, "the node's response to a job request is malformed");
    } else if (bulk_cutoff_awaits_retry(request, &run->position.cutoff, &job) &&
               (request->matches == NULL || request->matches(request->context, &job))) {
        bulk_scan_defer(&run->scan, dependent);
    }
}

/* ---- Commands ---- */

/* Returns true if the current round cancels the jobs that the next round deletes. */
static bool cancels_to_delete(const struct bulk_run *run)
{
    return run->request.verb == BULK_DELETE && run->stage == BULK_SENDING &&
           (pass_of(run)->states & STATES_UNFINISHED) != 0;
}

static void encode_command(struct bulk_run *run, const struct planned_job *job, struct buffer *to)
{
    const struct bulk_request *request = &run->request;
    struct command_change change = request->change;
    if (cancels_to_delete(run) || pass_of(run)->purpose == PASS_STOPPED) {
        command_encode_cancel(to, &(struct command_cancel){.id = job->id});
        return;
    }
    switch (request->verb) {
    case BULK_CANCEL:
        command_encode_cancel(to, &(struct command_cancel){.id = job->id, .flags = request->flags});
        break;
    case BULK_RETRY:
        command_encode_retry(
            to, &(struct command_retry){.id = job->id,
                                        .flags = request->flags | bulk_retry_flags(job),
                                        .reports = true});
        break;
    case BULK_CHANGE:
        change.id = job->id;
        command_encode_change(to, &change);
        break;
    case BULK_REDRIVE: {
        const struct slice saved = read_slice16(&run->next_redrive);
        buffer_put(to, saved.data, saved.size);
        break;
    }
    case BULK_DELETE: command_encode_delete(to, &(struct command_delete){.id = job->id}); break;
    }
}

static size_t encode_commands(struct bulk_run *run, struct call *const calls[BULK_ROUND_MAX],
                              struct call_sequence *sequence)
{
    size_t count = run->count;
    if (run->stage == BULK_SENDING) {
        for (count = 0; count < BULK_ROUND_MAX && run->sent < run->scan.plan.count; count++) {
            run->rows[count] = (uint32_t)run->sent++;
        }
    }
    run->totals.has_cancelled |= cancels_to_delete(run);
    for (size_t i = 0; i < count; i++) {
        const struct planned_job *job = &run->scan.plan.jobs[run->rows[i]];
        encode_command(run, job, &calls[i]->command);
        if (run->stage == BULK_DELETING) continue;
        const uint64_t group = cancels_to_delete(run) ? 0 : job->group; /* They need no order. */
        call_sequence_add_action(sequence, calls[i], group, job->wave);
    }
    return count;
}

static void count_success(struct bulk_run *run, const struct call *call)
{
    struct moved_result moved = {};
    struct retry_report report = {};
    bulk_scan_progress(&run->scan);
    if (run->request.verb == BULK_RETRY) (void)moved_report_decode(call->body, &moved, &report);
    if (pass_of(run)->purpose == PASS_STOPPED) {
        run->totals.counts.given_up++;
    } else if (run->request.verb == BULK_CANCEL &&
               moved_result_decode(call->body, &moved) == KTH_OK &&
               moved.state == KTH_JOB_EXECUTING) {
        run->totals.stopping++;
    } else {
        bulk_counts_add_report(&run->totals.counts, 1, &report);
    }
}

/* Returns true if @status describes the cluster or the connection, and not the job. */
static bool is_temporary(enum kth_status status)
{
    return status == KTH_ERR_UNAVAILABLE || status == KTH_ERR_NOT_LEADER ||
           status == KTH_ERR_SHUTDOWN || status == KTH_ERR_OVERLOADED || status == KTH_ERR_NOMEM ||
           status == KTH_ERR_TIMEOUT || status == KTH_ERR_UNKNOWN || status == KTH_ERR_CLOSED ||
           status == KTH_ERR_IO;
}

static void take_error(struct bulk_run *run, const struct planned_job *job, const struct call *call)
{
    if (is_temporary(call->status)) {
        fail(run, call->status, "%s", call->message);
        return;
    }
    if (job->group != 0 && call->status == KTH_ERR_STATE &&
        bulk_pass_is_revisited(&run->request, pass_of(run))) {
        if (pass_of(run)->purpose == PASS_HELD && run->position.held++ == 0) {
            run->position.first_held = job->id;
        }
        return;
    }
    bool is_held_back =
        run->request.verb == BULK_CHANGE && job->group != 0 && call->status == KTH_ERR_STATE;
    bool has_moved_on = redrive_is_taken(call->status) && !is_held_back;
    bool may_be_counted = bulk_pass_is_repeat(pass_of(run)); /* By an earlier pass. */
    if (!may_be_counted) run->totals.refused++;
    if (!may_be_counted || !has_moved_on) {
        refuse(run, &job->id, call->status, has_moved_on,
               call->status == KTH_ERR_NOT_FOUND ? WHY_NOT_FOUND : call->message);
    }
}

static void take_commands(struct bulk_run *run, struct call *const calls[BULK_ROUND_MAX])
{
    const bool loops = pass_of(run)->purpose == PASS_CLOSING || pass_of(run)->purpose == PASS_HELD;
    size_t cancelled = 0;
    for (size_t i = 0; i < run->count; i++) {
        const enum kth_status status = calls[i]->status;
        run->position.must_repeat |= loops && (status == KTH_OK || status == KTH_ERR_EXECUTING);
        if (status != KTH_OK) {
            take_error(run, &run->scan.plan.jobs[run->rows[i]], calls[i]);
        } else if (cancels_to_delete(run)) {
            run->rows[cancelled++] = run->rows[i];
        } else {
            count_success(run, calls[i]);
        }
    }
    run->count = cancelled;
    run->stage = BULK_DELETING;
    if (cancelled == 0) continue_sending(run);
}

/* ---- Rounds ---- */

void bulk_run_start(struct bulk_run *run, const struct bulk_request *request,
                    const struct cluster_position *cutoff)
{
    run->request = *request;
    run->position.pass = bulk_pass_after(request, 0);
    if (cutoff != NULL) run->position.cutoff = *cutoff;
    if (run->position.pass == 0) run->stage = BULK_ENDED;
    buffer_init(&run->redrives, KTH_COMMAND_BYTES_MAX);
    buffer_init(&run->dependents, (size_t)(DEPENDENTS_MAX + SELECT_DEPENDENTS_MAX) * KTH_ID_BYTES);
    need_memory(run, bulk_scan_init(&run->scan, request->verb == BULK_RETRY && !request->is_dry));
}

void bulk_run_release(struct bulk_run *run)
{
    buffer_release(&run->redrives);
    buffer_release(&run->dependents);
    bulk_scan_release(&run->scan);
}

static size_t encode_round(struct bulk_run *run, struct call *const calls[BULK_ROUND_MAX],
                           struct call_sequence *sequence)
{
    switch (run->stage) {
    case BULK_LISTING:
    case BULK_MERGING: encode_page(run, calls[0]); return 1;
    case BULK_TAKING: begin_plan(run); return 0;
    case BULK_LOOKING_UP: return encode_lookups(run, calls);
    case BULK_SENDING:
    case BULK_DELETING: return encode_commands(run, calls, sequence);
    case BULK_ENDED: break;
    }
    return 0;
}

size_t bulk_run_next(struct bulk_run *run, struct call *const calls[BULK_ROUND_MAX],
                     struct call_sequence *sequence)
{
    size_t count = 0;
    while (count == 0 && run->stage != BULK_ENDED && !has_failed(run)) {
        count = encode_round(run, calls, sequence);
    }
    run->count = count;
    return count;
}

void bulk_run_take(struct bulk_run *run, struct call *const calls[BULK_ROUND_MAX])
{
    if (run->stage == BULK_LOOKING_UP) {
        for (size_t i = 0; i < run->count; i++) {
            take_lookup(run, run->rows[i], calls[i]);
        }
    } else if (run->stage >= BULK_SENDING) {
        take_commands(run, calls);
    } else {
        take_page(run, calls[0]);
    }
}

static int compare_ids(const void *left, const void *right)
{
    return memcmp(left, right, KTH_ID_BYTES);
}

uint64_t bulk_run_dependents(struct bulk_run *run)
{
    struct kth_id *ids = (void *)run->dependents.data;
    const size_t count = run->dependents.size / sizeof *ids;
    uint64_t distinct = 0;
    if (count > 0) qsort(ids, count, sizeof *ids, compare_ids);
    for (size_t i = 0; i < count; i++) {
        distinct += i == 0 || !kth_id_equal(&ids[i - 1], &ids[i]);
    }
    /* Two runs can count the same job. */
    return distinct > run->position.dependents ? distinct : run->position.dependents;
}

/* ---- Saved positions ---- */

void bulk_run_pause(struct bulk_run *run)
{
    run->position.dependents = bulk_run_dependents(run);
    if (run->stage == BULK_TAKING && !has_failed(run)) {
        run->totals.refused = run->refused_before;
        /* Without progress, the next run would fill the same window. */
        if (bulk_totals_handled(&run->totals) == run->handled_before) {
            bulk_scan_stop_merging(&run->scan);
        }
    }
    run->position.scan_flags = run->scan.flags;
}

bool bulk_run_resume(struct bulk_run *run, struct slice saved)
{
    if (!bulk_position_decode(saved, &run->position)) return false;
    bulk_scan_resume(&run->scan, run->position.scan_flags);
    run->next_page = run->position.page;
    return pass_of(run) != NULL && run->position.repeats <= BULK_REPEATS_MAX;
}
