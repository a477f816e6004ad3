/* load.c - The messages, counters and temporary files of `kathikon cluster load`. */
#include "client/cli/cluster/load.h"

#include <stdlib.h>
#include <string.h>

#include "client/lib/calls/job_details.h"

enum kth_status load_invalid_line(const struct load *load, const char *why)
{
    cli_message("cannot load line %llu: %s", (unsigned long long)load->number, why);
    return KTH_ERR_INVALID;
}

enum kth_status load_failed(const struct load *load, enum kth_status status)
{
    (void)load_invalid_line(load, kth_client_error(load->cli->client));
    return status;
}

enum kth_status load_rejected(struct load *load, const struct kth_id *id, enum kth_status status,
                              struct slice why)
{
    char text[KTH_ID_TEXT_SIZE];
    kth_id_format(id, text);
    if (why.size == 0) why = slice_text(kth_status_text(status));
    cli_message("cannot load job %s: %.*s", text, (int)why.size, (const char *)why.data);
    load->refused = status;
    return status == KTH_ERR_NOT_FOUND ? KTH_OK : status;
}

enum kth_status load_keep(FILE *file, struct slice object)
{
    bool kept = fwrite(object.data, 1, object.size, file) == object.size;
    if (kept && fputc('\n', file) != EOF) return KTH_OK;
    cli_message("cannot write a temporary file; check the free space in /tmp");
    return KTH_ERR_IO;
}

enum kth_status load_defer(struct load *load, struct slice object)
{
    load->deferred_count++;
    return load_keep(load->deferred, object);
}

static int by_bytes(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct kth_id));
}

static void ids_sort(struct buffer *ids)
{
    size_t count = ids->size / sizeof(struct kth_id);
    if (count > 0) qsort(ids->data, count, sizeof(struct kth_id), by_bytes);
}

/* Returns the index of @id in the sorted @ids, or SIZE_MAX if @id is missing. */
static size_t ids_find(const struct buffer *ids, const struct kth_id *id)
{
    if (ids->size == 0) return SIZE_MAX;
    const struct kth_id *first = (const struct kth_id *)ids->data;
    const struct kth_id *found = bsearch(id, first, ids->size / sizeof(*id), sizeof(*id), by_bytes);
    return found == NULL ? SIZE_MAX : (size_t)(found - first);
}

void load_index_ids(struct load *load)
{
    size_t count = load->awaited.size / sizeof(struct kth_id);
    ids_sort(&load->awaited);
    ids_sort(&load->assumed);
    if (count == 0 || (load->flags & IMPORT_DRY_RUN) == 0) return;
    uint8_t *marks = buffer_grow(&load->assumed_later, count);
    if (marks != NULL) memset(marks, 0, count);
}

bool load_is_awaited(const struct load *load, const struct kth_id *id)
{
    return ids_find(&load->awaited, id) != SIZE_MAX;
}

void load_assume(struct load *load, const struct kth_id *id)
{
    if (load->pass == LOAD_FIRST) {
        buffer_put(&load->assumed, id, sizeof(*id));
        return;
    }
    size_t index = ids_find(&load->awaited, id);
    if (index < load->assumed_later.size) load->assumed_later.data[index] = 1;
}

bool load_is_assumed(const struct load *load, const struct kth_id *id)
{
    if (load->pass == LOAD_FIRST) return false;
    if (ids_find(&load->assumed, id) != SIZE_MAX) return true;
    size_t index = ids_find(&load->awaited, id);
    return index < load->assumed_later.size && load->assumed_later.data[index] != 0;
}

/* ---- Outcomes ---- */

void load_count(struct load *load, const struct dump_line *line, const struct kth_id *id,
                enum import_outcome outcome)
{
    const char *is = (load->flags & IMPORT_DRY_RUN) != 0 ? "would be" : "was";
    char job[KTH_ID_TEXT_SIZE];
    kth_id_format(id, job);
    load->outcomes[outcome]++;
    bool is_stored = import_outcome_is_stored((uint8_t)outcome);
    if (is_stored && line->values[DUMP_BATCH].size > 0) load->members++;
    switch ((int)outcome) {
    case IMPORT_WITHOUT_KEY:
        cli_message("job %s %s loaded without its unique key, because another job holds that key",
                    job, is);
        break;
    case IMPORT_LAST_ATTEMPT:
        cli_message("job %s was on its last attempt during the dump, so it %s loaded as cancelled; "
                    "its dependents follow their --if-failed rule; to run the job again, use "
                    "`kathikon retry %s`",
                    job, is, job);
        break;
    case IMPORT_HELD:
        cli_message("job %s %s held (loaded as cancelled), because this cluster may already have "
                    "run and removed the job or one of its dependencies; to run the job now, even "
                    "if it has a delay or dependencies, use `kathikon retry %s`",
                    job, is, job);
        break;
    case IMPORT_KNOWN:
        if (load->merged && line->state < KTH_JOB_COMPLETED) {
            buffer_put(&load->known_ids, id, sizeof(*id));
        }
        break;
    case IMPORT_OTHER_CONTENT:
        cli_message("job %s %s skipped, because this cluster has a different job with the same id",
                    job, is);
        break;
    case IMPORT_OTHER_END:
        cli_message("job %s finished or was retried in the old cluster, so its state differs "
                    "between the clusters; this cluster's copy of the job is unchanged",
                    job);
        break;
    case IMPORT_FORGOTTEN_RETRIED:
        cli_message("job %s was retried in the old cluster, but %s skipped, because this cluster "
                    "has finished and removed it",
                    job, is);
        break;
    default: break;
    }
}

static enum kth_status report_if_unfinished(void *context, const struct job_export *here)
{
    (void)context;
    char job[KTH_ID_TEXT_SIZE];
    if (here->job.state >= KTH_JOB_COMPLETED) return KTH_OK;
    kth_id_format(&here->job.id, job);
    cli_message("warning: job %s has finished or was cancelled in the dump, but is still %s in "
                "this cluster; to keep the job from running, use `kathikon cancel %s`",
                job, kth_job_state_text(here->job.state), job);
    return KTH_OK;
}

/* Returns true if a merge held @job, and nothing has happened to the job since. */
static bool is_held(const struct kth_job *job)
{
    if (job->state != KTH_JOB_CANCELLED) return false;
    if (job->error_count == 0 || job->history_count == 0) return false;
    const struct kth_job_error *error = &job->errors[job->error_count - 1];
    return error->at_ms == job->history[job->history_count - 1].at_ms &&
           slice_equal(slice_of(error->reason.data, error->reason.size),
                       slice_text(IMPORT_ERROR_HELD));
}

static enum kth_status report_if_held(void *context, const struct job_export *here)
{
    (void)context;
    char job[KTH_ID_TEXT_SIZE];
    if (!is_held(&here->job)) return KTH_OK;
    kth_id_format(&here->job.id, job);
    cli_message("job %s is already held (loaded as cancelled); to run the job now, even if it has "
                "a delay or dependencies, use `kathikon retry %s`",
                job, job);
    return KTH_OK;
}

/* Passes this cluster's copy of each job in @ids to @report. If that fails, prints a warning that
 * the @question is unanswered. */
static void report_each(struct load *load, const struct buffer *ids, job_details_take report,
                        const char *question)
{
    struct kth_client *client = load->cli->client;
    const struct kth_id *first = (const struct kth_id *)ids->data;
    size_t count = ids->size / sizeof(*first);
    if (count == 0 || job_details_get(client, first, count, report, NULL) == KTH_OK) return;
    cli_message("warning: cannot check whether %s: %s", question, kth_client_error(client));
}

void load_report_held(struct load *load)
{
    report_each(load, &load->known_ids, report_if_held, "the jobs that already existed are held");
}

void load_report_outdated(struct load *load)
{
    report_each(load, &load->finished_ids, report_if_unfinished,
                "the dump's finished jobs are still waiting in this cluster");
}

/* Returns the number of jobs whose outcome is from @first to @last. */
static unsigned long long total(const struct load *load, enum import_outcome first,
                                enum import_outcome last)
{
    unsigned long long sum = 0;
    for (enum import_outcome outcome = first; outcome <= last; outcome++) {
        sum += load->outcomes[outcome];
    }
    return sum;
}

void load_print_summary(const struct load *load)
{
    bool is_dry_run = (load->flags & IMPORT_DRY_RUN) != 0;
    cli_message("%s: %llu queues and schedules, %llu jobs; %llu jobs already existed, %llu "
                "finished jobs were skipped",
                is_dry_run ? "dry run, would load" : "loaded", (unsigned long long)load->others,
                total(load, IMPORT_STORED, IMPORT_HELD),
                total(load, IMPORT_KNOWN, IMPORT_OTHER_END), (unsigned long long)load->ended);
    if (load->merged) {
        cli_message("merge: %llu new jobs to run, %llu new jobs that have finished, %llu new jobs "
                    "held, %llu jobs that this cluster has finished and removed",
                    total(load, IMPORT_STORED, IMPORT_WITHOUT_KEY),
                    total(load, IMPORT_FINISHED, IMPORT_LAST_ATTEMPT),
                    total(load, IMPORT_HELD, IMPORT_HELD),
                    total(load, IMPORT_FORGOTTEN, IMPORT_FORGOTTEN_RETRIED));
    }
    if (load->outcomes[IMPORT_HELD] > 0) {
        cli_message("warning: the cluster removes held jobs that exceed the age or the count in "
                    "their queue's --keep-cancelled setting; check it with `kathikon queues show`");
    }
    if (load->members > 0) {
        cli_message("%llu jobs %s loaded without their batch, because a dump does not contain "
                    "batches",
                    (unsigned long long)load->members, is_dry_run ? "would be" : "were");
    }
    if (load->cannot_import != NULL && total(load, IMPORT_STORED, IMPORT_HELD) > 0) {
        cli_message("the jobs were enqueued as new jobs with their remaining attempts, and lost "
                    "their errors, history and enqueue time, because %s",
                    load->cannot_import);
    }
}
