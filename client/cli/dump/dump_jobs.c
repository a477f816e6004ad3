/* dump_jobs.c - Lists all jobs of a running cluster without missing any.
 *
 * Jobs are listed one state at a time. A job that changes during the dump usually moves to a state
 * that is listed later, and is found there. The listing would miss new jobs and jobs that move to a
 * state that was already listed. The dump finds those jobs in the cluster's events and fetches them
 * by id. A job can therefore appear twice, but `cluster load` stores it once.
 *
 * A load makes jobs available in the order of their lines. A job that becomes available while that
 * state is being listed is therefore written after the listing, so that it overtakes no older job. */
#include "client/cli/dump/dump_jobs.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/output.h"
#include "client/cli/search/select_pages.h"
#include "client/lib/calls/job_details.h"
#include "client/lib/core/client.h"
#include "client/lib/core/cluster_pin.h"
#include "raft_fsm/base/features.h"
#include "raft_fsm/command/job_options.h"

#define PAGE    1000u
#define LATE_MS 60000u /* How long a busy leader may take to notice that a retryable job is due. */

#define POSTPONED_MAX (1u << 24) /* The ids of that many jobs take 256 MiB. */

/* ---- Writing one job ---- */

static bool has_ended(int state)
{
    return state == KTH_JOB_COMPLETED || state == KTH_JOB_CANCELLED || state == KTH_JOB_DISCARDED;
}

static int by_bytes(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct kth_id));
}

enum kth_status dump_end_line(struct dump_jobs *dump, const struct kth_job *job)
{
    const struct buffer *line = output_writer()->to;
    if (dump->applied_index > 0) {
        json_add_u64(output_writer(), "applied_index", dump->applied_index);
        json_add_u64(output_writer(), "applied_at_ms", dump->source.wall_ms);
    }
    bool is_added = !line->failed && dump_writer_add(&dump->writer, buffer_slice(line), job);
    return is_added ? KTH_OK : KTH_ERR_IO;
}

static enum kth_status job_put(void *context, const struct job_export *export)
{
    struct dump_jobs *dump = context;
    const struct kth_job *job = &export->job;
    struct kth_id batch;
    struct kth_id original;
    output_open();
    job_dump_add_line(output_writer(), export, &dump->source);
    uint64_t members = dump_callbacks_members(&dump->callbacks, &job->id);
    if (members > 0) json_add_u64(output_writer(), "batch_members", members);
    if (dump->reads_reruns && kth_job_rerun_of(job, &original)) {
        json_add_bool(output_writer(), "replaces_original", true);
    }
    bool is_member = job_batch_find(slice_of(job->options.data, job->options.size), &batch);
    if (is_member) dump_callbacks_add_pending(&dump->callbacks, &batch, output_writer());
    enum kth_status status = dump_end_line(dump, job);
    if (status != KTH_OK) return status;
    dump->jobs++;
    dump->members += is_member && !has_ended(job->state);
    return KTH_OK;
}

static void report_lost(void *context, const struct kth_id *id)
{
    struct dump_jobs *dump = context;
    char text[KTH_ID_TEXT_SIZE];
    kth_id_format(id, text);
    cli_message("cluster dump: skipped job %s, because its args are damaged on disk", text);
    dump->lost++;
}

static enum kth_status jobs_put(struct dump_jobs *dump, const struct kth_id *ids, size_t count)
{
    const struct job_details_sink sink = {.take = job_put, .lost = report_lost, .context = dump};
    return job_details_read(dump->cli->client, ids, count, &sink);
}

/* ---- Changes during the dump ---- */

/* Returns true if the listing could miss the event's job. That happens when the job enters a state
 * that is being listed or was already listed, unless the job came from a state that was already
 * listed completely. */
static bool is_late(const struct dump_jobs *dump, const struct kth_event *event)
{
    return event->to <= dump->state && (event->from == 0 || event->from >= dump->state);
}

/* Returns true if the event starts or finishes a job that a load could then run again. A job that
 * expired while it waited cannot run, because its line has the expiry time. */
static bool could_run_again(const struct kth_event *event)
{
    if (event->event == KTH_EVENT_EXPIRED && event->from != KTH_JOB_EXECUTING) return false;
    return event->from != 0 && event->to >= KTH_JOB_EXECUTING;
}

static enum kth_status late_put(struct dump_jobs *dump, const struct kth_id *ids, size_t count)
{
    uint64_t before = dump->jobs;
    enum kth_status status = jobs_put(dump, ids, count);
    dump->late += dump->jobs - before;
    return status;
}

static enum kth_status events_take(struct dump_jobs *dump, const struct kth_event_list *list)
{
    struct kth_id ids[PAGE];
    size_t count = 0;
    for (size_t i = 0; i < list->count && i < PAGE; i++) {
        const struct kth_event *event = &list->events[i];
        if (could_run_again(event)) dump->moved++;
        if (!is_late(dump, event)) continue;
        if (event->to == KTH_JOB_AVAILABLE && dump->state == KTH_JOB_AVAILABLE) {
            buffer_put(&dump->postponed, &event->job, sizeof(event->job));
        } else {
            ids[count++] = event->job;
        }
    }
    if (!dump->postponed.failed) return late_put(dump, ids, count);
    return client_fail(dump->cli->client, KTH_ERR_NOMEM,
                       "too many jobs were enqueued during the dump (the limit is %u); stop the "
                       "producers and repeat the dump",
                       POSTPONED_MAX);
}

/* Reads the events up to now, and writes the jobs that the listing would miss. */
static enum kth_status follow(struct dump_jobs *dump)
{
    struct kth_event_list *list = NULL;
    struct kth_events_options now = dump->events;
    now.cursor = KTH_EVENTS_NOW;
    enum kth_status status = kth_events(dump->cli->client, &now, &list);
    if (status != KTH_OK) return status;
    uint64_t end = list->cursor;
    kth_event_list_free(list);
    while (status == KTH_OK && dump->events.cursor < end) {
        status = kth_events(dump->cli->client, &dump->events, &list);
        if (status != KTH_OK) return status;
        status = events_take(dump, list);
        dump->events.cursor = list->cursor;
        kth_event_list_free(list);
    }
    return status;
}

/* Writes the postponed jobs, and reads the events between pages so as not to fall behind. */
static enum kth_status postponed_put(struct dump_jobs *dump)
{
    enum kth_status status = KTH_OK;
    size_t done = 0;
    while (status == KTH_OK && done < dump->postponed.size / sizeof(struct kth_id)) {
        size_t left = dump->postponed.size / sizeof(struct kth_id) - done;
        size_t count = left < PAGE ? left : PAGE;
        status = late_put(dump, (const struct kth_id *)dump->postponed.data + done, count);
        done += count;
        if (status == KTH_OK && left > PAGE) status = follow(dump);
    }
    buffer_clear(&dump->postponed);
    return status;
}

/* ---- Pages ---- */

/* Returns true if a retryable job became due between the start of the dump and @now_ms. The listing
 * can miss such a job, because the cluster moves it to the front of the retryable list without
 * emitting an event. */
static bool is_due_late(const struct dump_jobs *dump, const struct kth_job *job, uint64_t now_ms)
{
    return job->available_at_ms + LATE_MS >= dump->source.wall_ms && job->available_at_ms <= now_ms;
}

/* Remembers that @job is in the dump, if the second listing of retryable jobs could select it. A job
 * that does not fit in the buffer is written twice, which a load tolerates. */
static void retry_note(struct dump_jobs *dump, const struct kth_job *job)
{
    if (dump->state != KTH_JOB_RETRYABLE || !is_due_late(dump, job, UINT64_MAX)) return;
    buffer_put(&dump->retries, &job->id, sizeof(job->id));
}

static bool retry_is_noted(const struct dump_jobs *dump, const struct kth_id *id)
{
    size_t count = dump->retries.size / sizeof(*id);
    return count > 0 && bsearch(id, dump->retries.data, count, sizeof(*id), by_bytes) != NULL;
}

/* Writes the jobs of a page. If @now_ms is not 0, writes only the jobs that became due during the
 * dump and that the first listing missed. */
static enum kth_status page_put(struct dump_jobs *dump, struct select_pages *pages, uint64_t now_ms)
{
    static struct kth_id ids[PAGE]; /* Too large for the stack. */
    struct kth_job job;
    struct slice record;
    size_t count = 0;
    while (count < PAGE && select_pages_job(pages, &job, &record)) {
        if (now_ms == 0) {
            retry_note(dump, &job);
            ids[count++] = job.id;
        } else if (is_due_late(dump, &job, now_ms) && !retry_is_noted(dump, &job.id)) {
            ids[count++] = job.id;
        }
    }
    enum kth_status status = pages->status == KTH_OK ? jobs_put(dump, ids, count) : pages->status;
    return status == KTH_OK ? follow(dump) : status;
}

/* Lists the current state in all queues. Each page, even an empty one, also processes the events. */
static enum kth_status list_put(struct dump_jobs *dump, uint64_t now_ms)
{
    struct select_pages pages = {
        .client = dump->cli->client,
        .query = {.where = {.scope = SCOPE_ALL_QUEUES, .states = (uint8_t)(1u << dump->state)},
                  .limit = PAGE},
    };
    while (select_pages_next(&pages)) {
        pages.status = page_put(dump, &pages, now_ms);
    }
    return select_pages_end(&pages);
}

static enum kth_status state_put(struct dump_jobs *dump)
{
    struct kth_stats stats;
    enum kth_status status = list_put(dump, 0);
    if (status != KTH_OK || dump->state != KTH_JOB_RETRYABLE) return status;
    size_t noted = dump->retries.size / sizeof(struct kth_id);
    if (noted > 0) qsort(dump->retries.data, noted, sizeof(struct kth_id), by_bytes);
    status = kth_stats(dump->cli->client, &stats);
    return status == KTH_OK ? list_put(dump, stats.wall_ms) : status;
}

/* ---- The whole dump ---- */

/* Rejects a user who may monitor all queues but inspect only some, because that dump would be
 * incomplete. The check lists a queue whose name only the pattern * plausibly matches. */
static enum kth_status check_permission(struct kth_client *client)
{
    struct kth_job_list *list = NULL;
    enum kth_status status = kth_list(client, "-", KTH_JOB_AVAILABLE, 1, NULL, &list);
    kth_job_list_free(list);
    return status == KTH_ERR_NOT_FOUND ? KTH_OK : status;
}

enum kth_status dump_jobs_begin(struct dump_jobs *dump, struct cli *cli)
{
    struct kth_stats stats;
    struct kth_event_list *list = NULL;
    *dump = (struct dump_jobs){.cli = cli};
    dump_writer_init(&dump->writer, stdout);
    dump_callbacks_init(&dump->callbacks);
    buffer_init(&dump->postponed, POSTPONED_MAX * sizeof(struct kth_id));
    buffer_init(&dump->retries, POSTPONED_MAX * sizeof(struct kth_id));
    kth_events_options_init(&dump->events);
    dump->events.cursor = KTH_EVENTS_NOW;
    enum kth_status status = kth_events(cli->client, &dump->events, &list);
    if (status != KTH_OK) return status;
    dump->events.cursor = list->cursor;
    kth_event_list_free(list);
    status = kth_stats(cli->client, &stats);
    if (status == KTH_OK) status = check_permission(cli->client);
    if (status == KTH_ERR_REFUSED) {
        return client_fail(cli->client, status,
                           "a dump requires the inspect permission on all queues");
    }
    if (status != KTH_OK) return status;
    dump->source =
        (struct dump_source){.cluster_id = pin_get(cli->client), .wall_ms = stats.wall_ms};
    dump->reads_reruns = stats.level >= FEATURE_READ_RERUNS;
    if (cli_given(cli, "stale")) dump->applied_index = stats.applied_index;
    return KTH_OK;
}

enum kth_status dump_jobs_put(struct dump_jobs *dump)
{
    enum kth_status status = dump_callbacks_read(dump->cli->client, &dump->callbacks);
    for (dump->state = 1; dump->state < KTH_JOB_STATE_COUNT && status == KTH_OK; dump->state++) {
        status = state_put(dump);
        if (status == KTH_OK) status = postponed_put(dump);
    }
    /* The listing would have skipped a queue for which the user has lost the permission meanwhile. */
    return status == KTH_OK ? check_permission(dump->cli->client) : status;
}

void dump_jobs_end(struct dump_jobs *dump, bool is_whole)
{
    dump_writer_finish(&dump->writer, is_whole);
    dump_callbacks_release(&dump->callbacks);
    buffer_release(&dump->postponed);
    buffer_release(&dump->retries);
}
