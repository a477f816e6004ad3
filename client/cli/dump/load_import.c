/* load_import.c - Loads jobs with COMMAND_IMPORT, which stores each job in its state. The cluster
 * decides what happens to each job, including the rules of a merge. */
#include <string.h>

#include "client/cli/dump/load.h"
#include "client/lib/core/client.h"
#include "rpc/json/job_import.h"

/* The IMPORT of the jobs that are waiting to be sent. The CLI is single-threaded. */
static struct call call;
static struct kth_id ids[LOAD_GROUP_MAX];
/* In a dry run, relies[i][k] is true if job i was sent without its dependency on job k. */
static bool relies[LOAD_GROUP_MAX][LOAD_GROUP_MAX];

static void command_open(const struct load *load)
{
    struct command_import import = {.flags = load->flags, .split_at_ms = load->split_at_ms};
    if (load->pass == LOAD_LAST) import.flags |= IMPORT_HOLD_ORPHANS;
    if (load->pass == LOAD_FORGOTTEN) import.split_at_ms = 0;
    call_release(&call);
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    command_encode_import(&call.command, &import);
}

static enum kth_status request(struct load *load, struct reader *rows_out)
{
    struct kth_client *client = load->cli->client;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    enum kth_status status = client_request(client, &call);
    if (status != KTH_OK) return status;
    reader_init(rows_out, call.body);
    load->split_cluster_id = read_u64(rows_out);
    return rows_out->failed ? client_fail_format(client, "an import") : KTH_OK;
}

enum kth_status load_import_probe(struct load *load)
{
    struct reader rows;
    load->probed = true;
    command_open(load);
    enum kth_status status = request(load, &rows);
    call_release(&call);
    if (status == KTH_ERR_REFUSED) {
        load->cannot_import = "importing jobs requires the 'cluster' permission";
    } else if (status != KTH_OK) {
        return load_failed(load, status);
    }
    return KTH_OK;
}

/* Returns true if this is a dry run that would have stored job @id. */
static bool is_assumed(const struct load *load, const struct kth_id *id)
{
    return (load->flags & IMPORT_DRY_RUN) != 0 && load_graph_has(&load->graph, id, GRAPH_STORED);
}

/* Returns true, and notes it in `relies`, if a dry run expects to store the dependency @id in the
 * same command as the job that is being added. */
static bool rely_on(const struct load *load, const struct kth_id *id)
{
    if (load->pass != LOAD_DEFERRED || (load->flags & IMPORT_DRY_RUN) == 0) return false;
    for (size_t i = 0; i < load->count; i++) {
        if (!kth_id_equal(&ids[i], id)) continue;
        relies[load->count][i] = true;
        return true;
    }
    return false;
}

/* Returns true if job @index relied on a dependency that the dry run would not store after all. */
static bool lacks_dependency(const struct load *load, size_t index)
{
    for (size_t i = 0; i < index; i++) {
        if (relies[index][i] && !is_assumed(load, &ids[i])) return true;
    }
    return false;
}

/* Removes the dependencies and the link of @export that lead to jobs which a dry run would have stored,
 * because the cluster would not find those jobs. */
static void assume_dependencies(const struct load *load, struct job_export *export)
{
    struct job_after after;
    memset(relies[load->count], 0, sizeof(*relies));
    if (job_export_awaits_link(export) &&
        (is_assumed(load, &export->link.id) || rely_on(load, &export->link.id))) {
        export->has_link = false;
    }
    if (!job_after_find(slice_of(export->job.options.data, export->job.options.size), &after)) {
        return;
    }
    for (uint32_t i = 0; i < after.count; i++) {
        struct kth_id id = job_after_at(&after, i);
        if ((export->waits_for >> i & 1) == 0) continue;
        if (is_assumed(load, &id) || rely_on(load, &id)) {
            export->waits_for &= ~((uint64_t)1 << i);
        }
    }
}

/* Gives a callback @job the members of its batch as dependencies that it does not wait for, so that
 * the job can read their results without the batch. An id that no job has takes the place of the
 * members that are missing or do not fit, so the handler gets an error instead of too few results.
 * Puts the new options in @options. Returns false if memory runs out. */
static bool link_members(struct load *load, struct kth_job *job, struct buffer *options)
{
    struct dump_line *line = &load->lines[load->count];
    struct slice before = slice_of(job->options.data, job->options.size);
    struct kth_id members[KTH_AFTER_MAX];
    struct job_after after;
    uint64_t expected = 0;
    (void)line_number(line->values[DUMP_BATCH_MEMBERS], UINT64_MAX, &expected);
    size_t count = load_graph_members(&load->graph, &job->id, members);
    if ((count == 0 && expected == 0) || job_after_find(before, &after)) return true;
    if (count < expected) line->lacks_results = "the dump lacks members of the job's batch";
    if (count > KTH_AFTER_MAX) line->lacks_results = "the job's batch has more than 64 members";
    if (line->lacks_results != NULL) {
        if (count >= KTH_AFTER_MAX) count = KTH_AFTER_MAX - 1;
        members[count++] = batch_job_id(&job->id);
    }
    uint8_t value[1 + sizeof(members)] = {JOB_AFTER_RUN};
    memcpy(value + 1, members, count * sizeof(*members));
    job_options_replace(options, before, JOB_OPTION_AFTER,
                        slice_of(value, 1 + count * sizeof(*members)));
    if (options->failed) return false;
    job->options = (struct kth_bytes){.data = options->data, .size = options->size};
    return true;
}

static bool is_dependency(const struct job_after *after, const struct kth_id *id)
{
    for (uint32_t i = 0; i < after->count; i++) {
        const struct kth_id dependency = job_after_at(after, i);
        if (kth_id_equal(&dependency, id)) return true;
    }
    return false;
}

/* Replaces the upstream jobs that @export does not wait for with their newest reruns, because an
 * import does not link a job to its reruns. An id that no job has takes the place of an unfinished
 * rerun. Puts the new options in @options. Returns false if memory runs out. */
static bool link_reruns(struct load *load, struct job_export *export, struct buffer *options)
{
    struct slice before = slice_of(export->job.options.data, export->job.options.size);
    struct slice stored;
    struct job_after after;
    uint8_t value[1 + (KTH_AFTER_MAX * KTH_ID_BYTES)];
    if (!job_after_find(before, &after)) return true;
    (void)job_option_find(before, JOB_OPTION_AFTER, &stored);
    memcpy(value, stored.data, stored.size);
    for (size_t i = 0; i < after.count; i++) {
        const struct kth_id id = job_after_at(&after, (uint32_t)i);
        struct kth_id newest = *load_graph_newest(&load->graph, &id);
        if ((export->waits_for >> i & 1) != 0 || is_dependency(&after, &newest)) continue;
        if (!load_graph_has(&load->graph, &newest, GRAPH_COMPLETED)) {
            load->lines[load->count].lacks_results = "the rerun of an upstream job is unfinished";
            newest = batch_job_id(&newest);
        }
        memcpy(value + 1 + (i * KTH_ID_BYTES), newest.bytes, KTH_ID_BYTES);
    }
    job_options_replace(options, before, JOB_OPTION_AFTER, slice_of(value, stored.size));
    if (options->failed) return false;
    export->job.options = (struct kth_bytes){.data = options->data, .size = options->size};
    return true;
}

enum kth_status load_import_add(struct load *load)
{
    struct job_import job;
    struct field_error error;
    enum kth_status status = KTH_OK;
    if (job_import_read(load->lines[load->count].job.line.object, JOB_FORMAT_DUMP, &job, &error)) {
        if (load->count == 0) command_open(load);
        struct buffer options;
        struct buffer relinked;
        buffer_init(&options, KTH_OPTIONS_MAX);
        buffer_init(&relinked, KTH_OPTIONS_MAX);
        if (!link_members(load, &job.export.job, &options) ||
            !link_reruns(load, &job.export, &relinked)) {
            status = load_out_of_memory();
        }
        if (load->drops_links) job.export.has_link = false;
        assume_dependencies(load, &job.export);
        /* The cluster does not apply the rules of a merge to a job without a source. */
        import_add(&call.command, load->pass == LOAD_FORGOTTEN ? 0 : job.source, &job.export);
        buffer_release(&options);
        buffer_release(&relinked);
        ids[load->count] = job.export.job.id;
    } else {
        status = load_invalid_line(load, error.text);
    }
    job_import_release(&job);
    return status;
}

/* Handles the outcome of job @index and returns the status. A job with a missing dependency is
 * deferred, because the dependency may appear later in the file. */
static enum kth_status take_row(struct load *load, size_t index, const struct import_row *row)
{
    bool is_early = row->status == KTH_ERR_NOT_FOUND || lacks_dependency(load, index);
    if (is_early && load->pass != LOAD_LAST) {
        return load_defer(load, load->lines[index].job.line.object);
    }
    if (row->status != KTH_OK) {
        return load_rejected(load, &ids[index], (enum kth_status)row->status, row->text);
    }
    if (row->text.size > 0) {
        char job[KTH_ID_TEXT_SIZE];
        kth_id_format(&ids[index], job);
        cli_message("warning: job %s %.*s", job, (int)row->text.size, (const char *)row->text.data);
    }
    load_count(load, &load->lines[index], &ids[index], (enum import_outcome)row->outcome);
    return KTH_OK;
}

enum kth_status load_import_send(struct load *load)
{
    struct reader rows;
    struct import_row row;
    enum kth_status status = request(load, &rows);
    if (status != KTH_OK) (void)load_failed(load, status);
    /* Handle every row even after a rejection, because the cluster has stored the other jobs. */
    bool has_rows = status == KTH_OK;
    for (size_t i = 0; has_rows && i < load->count; i++) {
        has_rows = import_row_next(&rows, &row);
        enum kth_status taken =
            has_rows ? take_row(load, i, &row)
                     : load_failed(load, client_fail_format(load->cli->client, "an import"));
        if (status == KTH_OK) status = taken;
    }
    call_release(&call);
    return status;
}
