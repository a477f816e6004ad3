/* load_import.c - Loads jobs with COMMAND_IMPORT, which stores each job in its state. The cluster
 * decides what happens to each job, including the rules of a merge. */
#include <string.h>

#include "client/cli/cluster/load.h"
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
    } else if (status_is_unsupported(status)) {
        load->cannot_import =
            "importing jobs requires feature level 4 (run `kathikon cluster upgrade`)";
    } else if (status != KTH_OK) {
        return load_failed(load, status);
    }
    return KTH_OK;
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
        if (relies[index][i] && !load_is_assumed(load, &ids[i])) return true;
    }
    return false;
}

/* Notes the dependencies that @export waits for. A dry run stores nothing, so the cluster would not
 * find a dependency from the same dump. Such a dependency is therefore removed from the job. */
static void note_dependencies(struct load *load, struct job_export *export)
{
    struct job_after after;
    memset(relies[load->count], 0, sizeof(*relies));
    if (!job_after_find(slice_of(export->job.options.data, export->job.options.size), &after)) {
        return;
    }
    for (uint32_t i = 0; i < after.count; i++) {
        struct kth_id id = job_after_at(&after, i);
        if ((export->waits_for >> i & 1) == 0) continue;
        if (load->pass == LOAD_FIRST) buffer_put(&load->awaited, &id, sizeof(id));
        if (load_is_assumed(load, &id) || rely_on(load, &id)) {
            export->waits_for &= ~((uint64_t)1 << i);
        }
    }
}

enum kth_status load_import_add(struct load *load)
{
    struct job_import job;
    struct field_error error;
    enum kth_status status = KTH_OK;
    if (job_import_read(load->lines[load->count].job.line.object, JOB_FORMAT_DUMP, &job, &error)) {
        if (load->count == 0) command_open(load);
        note_dependencies(load, &job.export);
        import_add(&call.command, job.source, &job.export);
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
    if ((load->flags & IMPORT_DRY_RUN) != 0 && import_outcome_is_stored(row->outcome)) {
        load_assume(load, &ids[index]);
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
