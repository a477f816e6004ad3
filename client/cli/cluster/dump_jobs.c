/* Jobs are listed state by state, and what happens meanwhile is read from the cluster's events. Jobs mostly move to states that
 * are listed later, where they are found. Those that do not, and new ones, are asked for by their ids, so that no job is missed;
 * some stand there twice, and `cluster load` stores them once. */
#include "client/cli/cluster/dump_jobs.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/output.h"
#include "client/lib/calls/job_details.h"
#include "raft_fsm/command/job_options.h"

#define PAGE    1000u
#define LATE_MS 60000u /* a leader that is busy lets times come late */

/* ---- A line ---- */

/* True if a job that wants it holds the key: as the cluster judges it, but for one that was retried with the attempts
 * that it had. *@left_ms_out: for how long yet, if it holds it for a time. */
static bool holds_key(const struct kth_job *job, const struct kth_unique *unique, uint64_t wall_ms,
                      uint64_t *left_ms_out)
{
    bool waits = job->state == KTH_JOB_SCHEDULED || job->state == KTH_JOB_AVAILABLE;
    uint64_t age_ms = wall_ms > job->inserted_at_ms ? wall_ms - job->inserted_at_ms : 0;
    *left_ms_out = unique->span_ms > age_ms ? unique->span_ms - age_ms : 0;
    if (unique->until == KTH_UNIQUE_START) return waits && job->attempts == 0;
    return unique->until != KTH_UNIQUE_SPAN || *left_ms_out > 0;
}

void dump_options_put(const struct kth_job *job, uint64_t wall_ms)
{
    struct kth_unique unique;
    output_tags(job);
    if (!kth_job_unique(job, &unique)) return;
    if (wall_ms != 0 && !holds_key(job, &unique, wall_ms, &unique.span_ms)) return;
    output_bytes("unique_key", &unique.key);
    output_number("unique_until", unique.until);
    output_number("unique_ms", unique.span_ms);
}

static void trace_put(const struct kth_job *job)
{
    struct slice trace;
    struct slice options = slice_of(job->options.data, job->options.size);
    if (!job_option_find(options, JOB_OPTION_TRACE, &trace)) return;
    output_bytes("trace", &(struct kth_bytes){.data = trace.data, .size = trace.size});
}

static bool has_ended(int state)
{
    return state == KTH_JOB_COMPLETED || state == KTH_JOB_CANCELLED || state == KTH_JOB_DISCARDED;
}

static int by_bytes(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct kth_id));
}

/* The place of the state of @id; NULL: no job of the page waits for it. */
static uint8_t *state_find(const struct dump_jobs *dump, const struct kth_id *id)
{
    size_t count = dump->states.size;
    if (count == 0) return NULL;
    const struct kth_id *first = (const struct kth_id *)dump->awaited.data;
    const struct kth_id *found = bsearch(id, first, count, sizeof(*id), by_bytes);
    return found == NULL ? NULL : &dump->states.data[found - first];
}

/* True if @id still keeps a job waiting that has @if_failed. One that was removed had ended. */
static enum kth_status is_awaited(struct dump_jobs *dump, const struct kth_id *id,
                                  uint8_t if_failed, bool *awaited_out)
{
    const uint8_t *known = state_find(dump, id);
    int state = known == NULL ? 0 : *known;
    if (known == NULL) {
        struct kth_job *job = NULL;
        enum kth_status status = kth_get(dump->tool->client, id, &job);
        if (status != KTH_OK && status != KTH_ERR_NOT_FOUND) return status;
        if (status == KTH_OK) state = job->state;
        kth_job_free(job);
    }
    bool failed = state == KTH_JOB_CANCELLED || state == KTH_JOB_DISCARDED;
    *awaited_out = state != 0 && (!has_ended(state) || (failed && if_failed == KTH_IF_FAILED_WAIT));
    return KTH_OK;
}

/* What it waits for, and that it is in a batch; of no use for one that has ended. */
static enum kth_status ties_put(struct dump_jobs *dump, const struct kth_job *job)
{
    struct kth_id after[KTH_AFTER];
    struct kth_id batch;
    uint8_t if_failed = 0;
    if (has_ended(job->state)) return KTH_OK;
    if (kth_job_batch(job, &batch)) {
        output_id("batch", &batch);
        dump->members++;
    }
    if (job->state != KTH_JOB_SCHEDULED) return KTH_OK;
    size_t count = kth_job_after(job, after, &if_failed);
    size_t awaited_count = 0;
    for (size_t i = 0; i < count; i++) {
        bool awaited = false;
        enum kth_status status = is_awaited(dump, &after[i], if_failed, &awaited);
        if (status != KTH_OK) return status;
        if (awaited) after[awaited_count++] = after[i];
    }
    output_ids("after", after, awaited_count);
    if (awaited_count > 0) output_number("if_failed", if_failed);
    return KTH_OK;
}

static enum kth_status job_put(void *context, const struct kth_job *job)
{
    struct dump_jobs *dump = context;
    output_open();
    output_text("kind", "job");
    output_id("id", &job->id);
    output_text("state", kth_job_state_text(job->state));
    output_bytes("queue", &job->queue);
    output_bytes("worker", &job->worker);
    output_bytes("args", &job->args);
    output_number("priority", job->priority);
    output_number("max_attempts", job->max_attempts);
    output_number("attempts", job->attempts);
    output_number("lease_ms", job->lease_ms);
    output_number("available_at_ms", job->available_at_ms);
    dump_options_put(job, dump->wall_ms);
    trace_put(job);
    if (job->result.size > 0) output_bytes("result", &job->result);
    if (job->error_count > 0) {
        const struct kth_job_error *error = &job->errors[job->error_count - 1];
        output_bytes("error", &error->reason);
    }
    enum kth_status status = ties_put(dump, job);
    if (!output_close()) return KTH_ERR_IO;
    dump->jobs++;
    return status;
}

/* ---- What happens meanwhile ---- */

/* True if the job may be in none of the lists that are still to be read, and was in none of those that were. */
static bool is_late(const struct dump_jobs *dump, const struct kth_event *event)
{
    return event->to <= dump->state && (event->from == 0 || event->from >= dump->state);
}

static enum kth_status events_take(struct dump_jobs *dump, const struct kth_event_list *list)
{
    struct kth_id ids[PAGE];
    size_t count = 0;
    uint64_t before = dump->jobs;
    for (size_t i = 0; i < list->count && i < PAGE; i++) {
        const struct kth_event *event = &list->events[i];
        if (event->from != 0 && event->to >= KTH_JOB_EXECUTING) dump->moved++;
        if (is_late(dump, event)) ids[count++] = event->job;
    }
    enum kth_status status = job_details_get(dump->tool->client, ids, count, job_put, dump);
    dump->late += dump->jobs - before;
    return status;
}

/* Puts the jobs that would be missed, as far as events have come when it is called. */
static enum kth_status follow(struct dump_jobs *dump)
{
    struct kth_event_list *list = NULL;
    struct kth_events_options now = dump->events;
    now.cursor = KTH_EVENTS_NOW;
    enum kth_status status = kth_events(dump->tool->client, &now, &list);
    if (status != KTH_OK) return status;
    uint64_t end = list->cursor;
    kth_event_list_free(list);
    while (status == KTH_OK && dump->events.cursor < end) {
        status = kth_events(dump->tool->client, &dump->events, &list);
        if (status != KTH_OK) return status;
        status = events_take(dump, list);
        dump->events.cursor = list->cursor;
        kth_event_list_free(list);
    }
    return status;
}

/* ---- Pages ---- */

static enum kth_status state_note(void *context, const struct kth_job *job)
{
    uint8_t *state = state_find(context, &job->id);
    if (state != NULL) *state = job->state;
    return KTH_OK;
}

/* Returns how many different ones there are, which then stand in front. */
static size_t ids_sort(struct kth_id *ids, size_t count)
{
    size_t kept = 0;
    if (count > 0) qsort(ids, count, sizeof(*ids), by_bytes);
    for (size_t i = 0; i < count; i++) {
        if (kept == 0 || !kth_id_equal(&ids[kept - 1], &ids[i])) ids[kept++] = ids[i];
    }
    return kept;
}

/* Looks once at all that jobs of the page wait for. */
static enum kth_status awaited_find(struct dump_jobs *dump, const struct kth_job_list *list)
{
    struct kth_id after[KTH_AFTER];
    uint8_t if_failed = 0;
    buffer_clear(&dump->awaited);
    buffer_clear(&dump->states);
    if (dump->state != KTH_JOB_SCHEDULED) return KTH_OK;
    for (size_t i = 0; i < list->count; i++) {
        size_t count = kth_job_after(&list->jobs[i], after, &if_failed);
        buffer_put(&dump->awaited, after, count * sizeof(*after));
    }
    if (dump->awaited.size == 0 && !dump->awaited.failed) return KTH_OK;
    struct kth_id *ids = (struct kth_id *)dump->awaited.data;
    size_t count = ids_sort(ids, dump->awaited.size / sizeof(*ids));
    uint8_t *states = buffer_grow(&dump->states, count);
    if (states == NULL || dump->awaited.failed) return KTH_ERR_NOMEM;
    memset(states, 0, count);
    return job_details_get(dump->tool->client, ids, count, state_note, dump);
}

/* A retryable job goes to the front of its list when its time has come, which is no event. */
static bool is_due_late(const struct dump_jobs *dump, const struct kth_job *job, uint64_t now_ms)
{
    return job->available_at_ms + LATE_MS >= dump->wall_ms && job->available_at_ms <= now_ms;
}

/* @now_ms: only those whose time has come meanwhile; 0: all. */
static enum kth_status page_put(struct dump_jobs *dump, const struct kth_job_list *list,
                                uint64_t now_ms)
{
    struct kth_id ids[PAGE];
    size_t count = 0;
    enum kth_status status = awaited_find(dump, list);
    if (status != KTH_OK) return status;
    for (size_t i = 0; i < list->count && i < PAGE; i++) {
        const struct kth_job *job = &list->jobs[i];
        if (now_ms == 0 || is_due_late(dump, job, now_ms)) ids[count++] = job->id;
    }
    status = job_details_get(dump->tool->client, ids, count, job_put, dump);
    return status == KTH_OK ? follow(dump) : status;
}

static enum kth_status list_put(struct dump_jobs *dump, const char *queue, uint64_t now_ms)
{
    char *cursor = NULL;
    struct kth_job_list *list = NULL;
    enum kth_status status;
    do {
        struct kth_job_list *before = list; /* holds the cursor */
        status = kth_list(dump->tool->client, queue, dump->state, PAGE, cursor, &list);
        kth_job_list_free(before);
        if (status != KTH_OK) return status == KTH_ERR_NOT_FOUND ? KTH_OK : status;
        status = page_put(dump, list, now_ms);
        cursor = list->cursor;
    } while (status == KTH_OK && cursor != NULL);
    kth_job_list_free(list);
    return status;
}

static enum kth_status queue_put(void *context, const struct kth_queue *queue)
{
    struct dump_jobs *dump = context;
    struct kth_stats stats;
    if (queue->counts[dump->state] == 0) return KTH_OK;
    enum kth_status status = list_put(dump, queue->name, 0);
    if (status != KTH_OK || dump->state != KTH_JOB_RETRYABLE) return status;
    status = kth_stats(dump->tool->client, &stats);
    return status == KTH_OK ? list_put(dump, queue->name, stats.wall_ms) : status;
}

/* ---- All of them ---- */

enum kth_status dump_queues_each(struct tool *tool,
                                 enum kth_status (*each)(void *context,
                                                         const struct kth_queue *queue),
                                 void *context)
{
    char *cursor = NULL;
    struct kth_queue_list *list = NULL;
    enum kth_status status;
    do {
        struct kth_queue_list *before = list;
        status = kth_queues(tool->client, PAGE, cursor, &list);
        kth_queue_list_free(before);
        if (status != KTH_OK) return status;
        for (size_t i = 0; i < list->count && status == KTH_OK; i++) {
            status = each(context, &list->queues[i]);
        }
        cursor = list->cursor;
    } while (status == KTH_OK && cursor != NULL);
    kth_queue_list_free(list);
    return status;
}

enum kth_status dump_jobs_begin(struct dump_jobs *dump, struct tool *tool)
{
    struct kth_stats stats;
    struct kth_event_list *list = NULL;
    *dump = (struct dump_jobs){.tool = tool};
    buffer_init(&dump->awaited, PAGE * KTH_AFTER * sizeof(struct kth_id));
    buffer_init(&dump->states, PAGE * KTH_AFTER);
    kth_events_options_init(&dump->events);
    dump->events.cursor = KTH_EVENTS_NOW;
    enum kth_status status = kth_events(tool->client, &dump->events, &list);
    if (status != KTH_OK) return status;
    dump->events.cursor = list->cursor;
    kth_event_list_free(list);
    status = kth_stats(tool->client, &stats);
    if (status == KTH_OK) dump->wall_ms = stats.wall_ms;
    return status;
}

enum kth_status dump_jobs_put(struct dump_jobs *dump)
{
    enum kth_status status = KTH_OK;
    for (dump->state = 1; dump->state < KTH_JOB_STATE_COUNT && status == KTH_OK; dump->state++) {
        status = dump_queues_each(dump->tool, queue_put, dump);
        if (status == KTH_OK) status = follow(dump); /* before the next state is at hand */
    }
    return status;
}

void dump_jobs_end(struct dump_jobs *dump)
{
    buffer_release(&dump->awaited);
    buffer_release(&dump->states);
}
