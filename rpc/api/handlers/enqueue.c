/* enqueue.c - POST /v1/jobs for a single job, and POST /v1/jobs/enqueue for several. */
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/job_options.h"
#include "raft_fsm/command/job_rules.h"
#include "raft_fsm/command/result.h"
#include "rpc/api/bulk/job_rows.h"
#include "rpc/api/parse/new_job.h"
#include "rpc/api/routes.h"

static void put_enqueued(struct json_out *out, const struct kth_id *id,
                         const struct item_result *item)
{
    json_open_object(out);
    json_add_id(out, "id", kth_id_is_zero(&item->id) ? id : &item->id);
    json_add_text(out, "state",
                  slice_text(item->state == 0 ? "gone" : kth_job_state_text(item->state)));
    json_add_text(out, "outcome", slice_text(item->status == KTH_ERR_EXISTS ? "exists" : "new"));
    json_close_object(out);
}

static void on_result(struct api_request *request)
{
    const struct job_row *row = request->handler_state;
    struct item_results results;
    struct item_result item;
    if (!item_results_begin(request->upstream.call.body, 1, &results) ||
        !item_results_next(&results, &item)) {
        api_reject_bad_result(request);
        return;
    }
    if (item.status == KTH_ERR_EXISTS && row->is_generated) item.status = KTH_OK;
    if (item.status != KTH_OK && item.status != KTH_ERR_EXISTS) {
        const struct problem problem = {
            .status = item.status,
            .detail = item.text,
            .holder = item.status == KTH_ERR_DUPLICATE ? &item.holder : NULL,
            .member = item_result_member(&item, &row->id),
        };
        api_reject_with(request, &problem);
        return;
    }
    put_enqueued(api_out(request), &row->id, &item);
    api_respond(request, item.status == KTH_OK ? 201 : 200);
}

/* Returns true if a full queue can accept @spec after it has rejected an earlier job of the same
 * ordered group. The call sequence prevents that only between commands. */
static bool may_overtake(const struct job_spec *spec)
{
    struct job_unique unique;
    return job_options_are_ordered(spec->options) && job_unique_find(spec->options, &unique) &&
           unique.replace != 0;
}

static void encode_job(struct job_row *row, struct buffer *to, struct field_error *fault)
{
    struct buffer memory;
    struct new_job job;
    buffer_init(&memory, row->object.size + NEW_JOB_MEMORY);
    if (!buffer_reserve(&memory, row->object.size + NEW_JOB_MEMORY - 1)) {
        field_error_set(fault, KTH_ERR_NOMEM, NULL, "out of memory while reading the job");
    } else if (new_job_read(row->object, &row->request->texts, &memory, &job, fault)) {
        if (kth_id_is_zero(&job.spec.id)) {
            job.spec.id = api_new_id(row->request, row->number, fault);
            row->is_generated = api_generates_ids(row->request);
        }
        row->id = job.spec.id;
        if (row->number == 0 && kth_id_is_zero(&job.member_lease.member)) {
            job.member_lease = api_lease(row->request);
        }
        if (kth_id_is_zero(&job.member_lease.member)) {
            command_encode_enqueue(to, &job.spec, 1);
        } else {
            command_encode_batch_add(to, &job.member_lease, &job.spec, 1);
            row->starts_command = may_overtake(&job.spec);
        }
    }
    buffer_release(&memory);
}

void job_enqueue(struct api_request *request)
{
    struct field_error fault = {.status = KTH_OK};
    struct job_row row = {.request = request, .object = request->body};
    encode_job(&row, api_command(request), &fault);
    if (api_reject_if_invalid(request, &fault)) return;
    if (!api_state_copy(request, &row, sizeof row)) return;
    api_call(request, on_result);
}

void jobs_enqueue(struct api_request *request)
{
    static const struct job_rows_kind kind = {
        .encode = encode_job, .put = put_enqueued, .challenges = true};
    job_rows_run(request, &kind);
}
