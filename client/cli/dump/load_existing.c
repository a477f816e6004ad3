/* load_existing.c - Compares the jobs of a dump with the cluster's jobs that have the same ids.
 *
 * The cluster compares content hashes, which is not enough. Old dumps have no hashes, an edited line
 * keeps its hash, and a job gets a new hash if a load enqueues it again. This file therefore compares
 * what never changes in a job, and relies on the hash only if it cannot read the job. */
#include <stdlib.h>

#include "client/cli/dump/load.h"
#include "client/lib/calls/job_details.h"
#include "raft_fsm/command/job_options.h"
#include "rpc/client/values/payload.h"

/* The lines of one request whose ids already existed. */
struct existing {
    struct load *load;
    struct dump_line *lines[LOAD_GROUP_MAX];
    struct kth_id ids[LOAD_GROUP_MAX];
    size_t count;
    size_t next;  /* The first line that has not been compared. */
    size_t found; /* The jobs that the cluster still has. */
};

static struct slice slice_from(struct kth_bytes bytes)
{
    return slice_of(bytes.data, bytes.size);
}

static struct slice option_of(const struct kth_job *job, enum job_option kind)
{
    struct slice value;
    return job_option_find(slice_from(job->options), kind, &value) ? value : slice_of(NULL, 0);
}

/* Returns true if @job may no longer have the queue and the priority of its enqueue. */
static bool may_have_changed(const struct kth_job *job)
{
    for (uint32_t i = 0; i < job->history_count; i++) {
        uint8_t event = job->history[i].event;
        if (event == KTH_EVENT_CHANGED || event == KTH_EVENT_RETRIED) return true;
    }
    return job->history_dropped > 0 || option_of(job, JOB_OPTION_MOVED_FROM).size > 0;
}

static bool has_args(const struct kth_job *job, struct slice args)
{
    if (job->args_raw == 0) return slice_equal(slice_from(job->args), args);
    uint8_t *raw = malloc(job->args_raw);
    bool is_equal = raw != NULL && payload_unpack(slice_from(job->args), job->args_raw, raw) &&
                    slice_equal(slice_of(raw, job->args_raw), args);
    free(raw);
    return is_equal;
}

static bool is_same(const struct kth_job *dumped, const struct kth_job *here, bool hashes_differ)
{
    if (!slice_equal(slice_from(dumped->worker), slice_from(here->worker)) ||
        !has_args(dumped, slice_from(here->args))) {
        return false;
    }
    if (!hashes_differ) return true;
    if (!slice_equal(option_of(dumped, JOB_OPTION_TAGS), option_of(here, JOB_OPTION_TAGS)) ||
        !slice_equal(option_of(dumped, JOB_OPTION_META), option_of(here, JOB_OPTION_META))) {
        return false;
    }
    return may_have_changed(dumped) || may_have_changed(here) ||
           (slice_equal(slice_from(dumped->queue), slice_from(here->queue)) &&
            dumped->priority == here->priority);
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

static void report_held(struct load *load, const struct kth_job *dumped, int state)
{
    char job[KTH_ID_TEXT_SIZE];
    if (load->retries_held) {
        load_held_add(load, dumped, state);
        return;
    }
    kth_id_format(&dumped->id, job);
    cli_message("job %s is already held (loaded as cancelled); to run the job, "
                "use `kathikon retry %s`",
                job, job);
}

static enum kth_status compare(void *context, const struct job_export *here)
{
    struct existing *all = context;
    struct job_import dumped;
    struct field_error ignored;
    while (all->next < all->count && !kth_id_equal(&all->ids[all->next], &here->job.id)) {
        all->next++;
    }
    if (all->next == all->count) return KTH_OK;
    struct dump_line *line = all->lines[all->next++];
    all->found++;
    if (job_import_read(line->job.line.object, JOB_FORMAT_DUMP, &dumped, &ignored)) {
        bool same = is_same(&dumped.export.job, &here->job, line->outcome == IMPORT_OTHER_CONTENT);
        line->outcome = same ? IMPORT_KNOWN : IMPORT_OTHER_CONTENT;
        if (same && line->state < KTH_JOB_COMPLETED && is_held(&here->job)) {
            report_held(all->load, &dumped.export.job, line->state);
        }
    }
    job_import_release(&dumped);
    return KTH_OK;
}

/* Leaves the cluster's outcome in place for a job whose args are lost. */
static void skip_lost(void *context, const struct kth_id *id)
{
    struct existing *all = context;
    all->found++;
    (void)id;
}

enum kth_status load_check_existing(struct load *load)
{
    struct existing all = {.load = load};
    for (size_t i = 0; i < load->count; i++) {
        struct dump_line *line = &load->lines[i];
        if (line->outcome != IMPORT_KNOWN && line->outcome != IMPORT_OTHER_CONTENT) continue;
        all.lines[all.count] = line;
        all.ids[all.count++] = line->id;
    }
    const struct job_details_sink sink = {.take = compare, .lost = skip_lost, .context = &all};
    enum kth_status status = job_details_read(load->cli->client, all.ids, all.count, &sink);
    if (status != KTH_OK && status != KTH_ERR_REFUSED) return load_failed(load, status);
    if (status == KTH_OK && all.found < all.count) load->removed += all.count - all.found;
    if (status == KTH_ERR_REFUSED && !load->cannot_compare) {
        load->cannot_compare = true;
        cli_message("warning: cannot check whether the jobs that already existed are the dump's "
                    "jobs: %s",
                    kth_client_error(load->cli->client));
    }
    for (size_t i = 0; i < all.count; i++) {
        if (all.lines[i]->outcome != IMPORT_OTHER_CONTENT) continue;
        load->different++;
        (void)load_rejected(load, &all.ids[i], KTH_ERR_CONFLICT,
                            slice_text("this cluster has a different job with the same id; change "
                                       "the id in the dump, or delete the job's line"));
    }
    return KTH_OK;
}
