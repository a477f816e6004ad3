#include "rpc/client/bulk/bulk_cutoff.h"

#include "raft_fsm/command/job_options.h"
#include "rpc/client/values/job_match.h"
#include "rpc/client/values/redrive_rules.h"

static bool is_selected(const struct bulk_request *request, uint8_t state)
{
    return (request->where.states >> state & 1) != 0;
}

/* Returns true if the action itself can have cancelled the jobs of @pass. Their times have then changed, so
 * the cluster cannot apply the end of the filter's time range. */
static bool has_own_cancels(const struct bulk_request *request, const struct bulk_pass *pass)
{
    return bulk_pass_is_sweep(pass) ||
           (pass->states == STATE(CANCELLED) && bulk_cancels_first(request));
}

struct job_selection bulk_cutoff_selection(const struct bulk_request *request,
                                           const struct cluster_position *cutoff,
                                           const struct bulk_pass *pass)
{
    struct job_selection where = bulk_pass_selection(request, pass);
    if (has_own_cancels(request, pass)) where.by.until_ms = 0;
    if (bulk_pass_is_sweep(pass)) return where;
    where.seq_max = cutoff->seq;
    bool seeks_moved = pass->purpose == PASS_REPEAT || pass->purpose == PASS_CLOSING;
    if (seeks_moved || (where.states & request->where.states) == 0) {
        where.moved_after = cutoff->order;
    }
    return where;
}

/* Returns the number of the events in the history of @job that precede the cutoff. */
static uint32_t events_before(const struct cluster_position *cutoff, const struct kth_job *job,
                              uint64_t order)
{
    uint32_t count = job->history_count;
    if (order <= cutoff->order) return count;
    /* The job has moved, so an event in the cutoff's millisecond is that move if no other follows. */
    if (count > 0 && job->history[count - 1].at_ms == cutoff->wall_ms) return count - 1;
    while (count > 0 && job->history[count - 1].at_ms > cutoff->wall_ms) {
        count--;
    }
    return count;
}

/* Returns true if an event from the index @first on has retried @job or, if @minds_changes, changed it. */
static bool has_arrived_since(const struct kth_job *job, uint32_t first, bool minds_changes)
{
    for (uint32_t i = first; i < job->history_count; i++) {
        if (job->history[i].from >= KTH_JOB_COMPLETED) return true;
        if (job->history[i].event == KTH_EVENT_CHANGED && minds_changes) return true;
    }
    return false;
}

/* Returns true if the action follows @job, which has changed from its event @first on. */
static bool follows(const struct bulk_request *request, const struct kth_job *job, uint32_t first)
{
    const enum bulk_verb verb = request->verb;
    if (verb == BULK_RETRY || job->cancel_requested) return false;
    if (verb != BULK_DELETE && job->state >= KTH_JOB_COMPLETED) return false;
    /* A move into the selected queue looks like any other change. A cancel takes such a job, because
     * sparing a selected job could start it, while a retry can undo a cancel. */
    bool minds_changes =
        verb == BULK_DELETE ? request->where.by.queue.size > 0 : verb != BULK_CANCEL;
    if (has_arrived_since(job, first, minds_changes)) return false;
    /* If the job has dropped events, only its present can show that it still needs the action. */
    if (first == 0) return verb == BULK_CANCEL || bulk_moves_away(request, job);
    return is_selected(request, job->history[first].from);
}

/* Returns true if the last of the first @events of @job is in the filter's time range. */
static bool was_in_time(const struct bulk_request *request, const struct kth_job *job,
                        uint32_t events)
{
    const struct query_search *by = &request->where.by;
    uint64_t at_ms = events > 0 ? job->history[events - 1].at_ms : job->inserted_at_ms;
    if (events == job->history_count) at_ms = job_since_ms(job);
    return at_ms >= by->since_ms && (by->until_ms == 0 || at_ms < by->until_ms);
}

/* A job counts with its last change before it was cancelled, because the action may have stopped it. A
 * callback job is created when its batch fails, which the action may also have caused. */
static bool sweep_takes(const struct bulk_request *request, const struct cluster_position *cutoff,
                        const struct bulk_pass *pass, const struct kth_job *job, uint32_t earlier)
{
    const struct slice options = slice_of(job->options.data, job->options.size);
    const uint32_t events = job->history_count;
    struct job_link link;
    struct slice source;
    if (!was_in_time(request, job, events > 0 ? events - 1 : 0)) return false;
    if (pass->purpose == PASS_EXPIRED) {
        return events > 0 && job->history[events - 1].event == KTH_EVENT_EXPIRED &&
               job_option_find(options, JOB_OPTION_MOVED_FROM, &source);
    }
    if (job->seq > cutoff->seq) return job_link_find(options, &link) && link.kind == LINK_BATCH;
    return !has_arrived_since(job, earlier, false);
}

/* Returns true if the move or redrive @request leaves @job in its queue. */
static bool stays(const struct bulk_request *request, const struct kth_job *job)
{
    return slice_equal(redrive_target(job, request->change.queue),
                       slice_of(job->queue.data, job->queue.size));
}

bool bulk_cutoff_takes(const struct bulk_request *request, const struct cluster_position *cutoff,
                       const struct bulk_pass *pass, const struct kth_job *job, uint64_t order)
{
    const uint32_t earlier = events_before(cutoff, job, order);
    if (bulk_pass_is_sweep(pass)) return sweep_takes(request, cutoff, pass, job, earlier);
    if (job->seq > cutoff->seq || (pass->purpose == PASS_HELD && stays(request, job))) return false;
    if (has_own_cancels(request, pass) && !was_in_time(request, job, earlier)) return false;
    /* A job can join another list without an event, for example when its retry becomes due. */
    bool is_unchanged = order <= cutoff->order || (earlier == job->history_count && earlier > 0);
    return is_unchanged ? is_selected(request, job->state) : follows(request, job, earlier);
}

bool bulk_cutoff_awaits_retry(const struct bulk_request *request,
                              const struct cluster_position *cutoff, const struct kth_job *job)
{
    return is_selected(request, job->state) && job->seq <= cutoff->seq &&
           job_since_ms(job) <= cutoff->wall_ms && job_may_match(&request->where.by, job);
}
