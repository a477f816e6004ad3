/* enqueue_lines.c - POST /v1/jobs for bulk enqueue and import, with one job per NDJSON line. */
#include "raft_fsm/base/cluster_id.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "raft_fsm/command/types/error_worker.h"
#include "rpc/api/api_internal.h"
#include "rpc/api/bulk/ndjson_body.h"
#include "rpc/api/parse/new_job.h"
#include "rpc/api/routes.h"
#include "rpc/json/imported_job.h"
#include "rpc/json/job_import.h"

/* Appends a job to the enqueue command in @command, starting the command if necessary. */
static void add_spec(struct buffer *command, const struct job_spec *spec)
{
    if (command->size == 0) command_encode_enqueue(command, NULL, 0);
    command_add_job(command, spec);
}

static bool add_new(struct ndjson_line *line, struct slice value, struct buffer *command,
                    struct field_error *fault)
{
    struct new_job job;
    if (!new_job_read(value, &line->texts, &line->memory, &job, fault)) return false;
    if (!kth_id_is_zero(&job.member_lease.member)) {
        field_error_set(fault, KTH_ERR_INVALID, "member",
                        "member: this field is not supported in a bulk request; enqueue this job "
                        "in a separate request");
        return false;
    }
    if (kth_id_is_zero(&job.spec.id)) {
        job.spec.id = api_new_id(line->request, line->number, fault);
        line->is_generated = api_generates_ids(line->request);
    }
    if (fault->status != KTH_OK) return false;
    if (command->size == 0) {
        const struct batch_member_lease lease = api_lease(line->request);
        if (!kth_id_is_zero(&lease.member)) command_encode_batch_add(command, &lease, NULL, 0);
    }
    add_spec(command, &job.spec);
    return true;
}

/* Adds a job to an IMPORT, which needs the `cluster` permission. The fallback
 * enqueues the job again. A job from a cluster that this one replaced has no fallback, because an
 * enqueue cannot tell whether the job has run here already. Neither has a finished job, or a job
 * that only its link keeps from running. */
static bool add_imported(struct ndjson_line *line, struct slice value, struct buffer *command,
                         struct field_error *fault)
{
    const struct api_options *options = &line->request->api->options;
    const struct command_import import = {.cluster_id = options->node->cluster_id};
    struct imported_job again;
    struct job_import job;
    bool is_unfinished = imported_job_read(value, &line->texts, &line->memory, &again, fault);
    if (fault->status != KTH_OK) return false;
    if (!is_unfinished && !api_flag(line->request, "finished", fault)) return false;
    bool is_valid = job_import_read(value, JOB_FORMAT_IMPORT, &job, fault);
    if (is_valid) {
        if (command->size == 0) command_encode_import(command, &import);
        import_add(command, job.source, &job.export);
        if (is_unfinished) add_spec(line->fallback, &again.spec);
        line->needs_follow_up = is_unfinished && again.last_run;
        line->forbids_fallback = !is_unfinished || job_export_needs_link(&job.export) ||
                                 cluster_id_has_replaced(import.cluster_id, job.source);
    }
    job_import_release(&job);
    return is_valid;
}

/* Prepares a query for an imported job that was running its last attempt. The import cancels such a
 * job, but must check its state first. An earlier import may have stored the job already, and a
 * user may have retried it since. */
static void query_imported_job(struct ndjson_group *group, const struct kth_id *id)
{
    struct buffer *command = &group->upstream.call.command;
    buffer_clear(command);
    command_encode_query_job(command, &(struct query_job){.id = *id});
    group->numbers[0] = group->numbers[group->count - 1];
    group->count = 1;
}

static bool take(struct ndjson_body *lines, struct ndjson_group *group)
{
    struct item_results results;
    struct item_result item;
    struct command command;
    struct job_spec spec;
    enum kth_status ignored;
    const char *why = NULL;
    (void)command_decode(buffer_slice(&group->upstream.call.command), &command, NULL);
    struct command_enqueue jobs = command_new_jobs(&command);
    if (!item_results_begin(group->upstream.call.body, group->count, &results)) {
        ndjson_abort_bad_result(lines);
        return false;
    }
    for (uint32_t i = 0; item_results_next(&results, &item); i++) {
        (void)enqueue_next(&jobs, &spec, NULL, &ignored, &why);
        if (item.status == KTH_OK || item.status == KTH_ERR_EXISTS) {
            if (!kth_id_is_zero(&item.id) && !kth_id_equal(&item.id, &spec.id)) {
                ndjson_report_stored_id(lines, group->numbers[i], &item.id);
                spec.id = item.id;
            }
            if (group->needs_follow_up && i + 1 == group->count) {
                query_imported_job(group, &spec.id);
                return true;
            }
            ndjson_count(lines, item.status == KTH_OK || group->is_generated[i]);
            continue;
        }
        const struct problem problem = {
            .status = item.status,
            .detail = item.text,
            .job = &spec.id,
            .holder = item.status == KTH_ERR_DUPLICATE ? &item.holder : NULL,
            .member = item_result_member(&item, &spec.id),
        };
        ndjson_reject_line(lines, group->numbers[i], &problem);
    }
    return false;
}

static void take_import_row(struct ndjson_body *lines, uint64_t number, const struct kth_job *job,
                            const struct import_row *row)
{
    const struct kth_id *id = &job->id;
    struct problem problem = {
        .status = (enum kth_status)row->status, .detail = row->text, .job = id};
    if (row->outcome == IMPORT_OTHER_CONTENT) {
        problem.status = KTH_ERR_CONFLICT;
        problem.detail = slice_text("the id is already used by a job with different content");
    }
    if (problem.status != KTH_OK) {
        ndjson_reject_line(lines, number, &problem);
        return;
    }
    ndjson_count(lines, import_outcome_is_stored(row->outcome));
    if (row->outcome == IMPORT_WITHOUT_KEY) {
        ndjson_report(lines, NDJSON_WITHOUT_KEY, id);
    } else if (import_outcome_is_stored(row->outcome) && row->outcome != IMPORT_STORED &&
               job->state < KTH_JOB_COMPLETED) {
        ndjson_report(lines, NDJSON_CANCELLED, id);
    }
}

static void take_import(struct ndjson_body *lines, struct ndjson_group *group,
                        const struct command_import *import)
{
    struct reader items;
    struct reader rows;
    struct import_item item;
    struct import_row row;
    struct job_export export = {.version = 0};
    reader_init(&items, import->items);
    reader_init(&rows, group->upstream.call.body);
    (void)read_u64(&rows); /* Skips the cluster id of the last split. */
    for (uint32_t i = 0; import_next(&items, &item); i++) {
        if (!import_row_next(&rows, &row)) {
            ndjson_abort_bad_result(lines);
            return;
        }
        (void)job_export_decode(item.record, &export);
        take_import_row(lines, group->numbers[i], &export.job, &row);
    }
}

static bool take_imported(struct ndjson_body *lines, struct ndjson_group *group)
{
    struct buffer *bytes = &group->upstream.call.command;
    struct command command;
    struct kth_job job;
    (void)command_decode(buffer_slice(bytes), &command, NULL);
    if (command.type == COMMAND_IMPORT) {
        take_import(lines, group, &command.import);
        return false;
    }
    if (command.type == COMMAND_ENQUEUE) return take(lines, group);
    if (command.type == COMMAND_CANCEL) {
        ndjson_report(lines, NDJSON_CANCELLED, &command.cancel.id);
        ndjson_count(lines, true);
        return false;
    }
    bool waits = job_result_decode(group->upstream.call.body, &job) &&
                 job.state == KTH_JOB_SCHEDULED && job.available_at_ms == IMPORTED_JOB_NEVER_MS;
    if (waits) {
        buffer_clear(bytes);
        command_encode_cancel(bytes, &(struct command_cancel){.id = command.query_job.id});
    } else {
        ndjson_count(lines, false);
    }
    return waits;
}

void jobs_enqueue_lines(struct api_request *request)
{
    static const struct ndjson_kind new_jobs = {KTH_ENQUEUE_COUNT_MAX, add_new, take};
    static const struct ndjson_kind imported = {KTH_ENQUEUE_COUNT_MAX, add_imported, take_imported};
    struct field_error fault = {.status = KTH_OK};
    bool imports = api_flag(request, "import", &fault);
    if (api_flag(request, "finished", &fault) && !imports) {
        field_error_set(&fault, KTH_ERR_INVALID, "finished", "finished: requires import=true");
    }
    if (!api_reject_if_invalid(request, &fault)) {
        ndjson_begin(request, imports ? &imported : &new_jobs);
    }
}
