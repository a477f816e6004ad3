/* enqueue.c - POST /v1/jobs for a single job. */
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "rpc/api/parse/new_job.h"
#include "rpc/api/routes.h"

static void put_enqueued(struct json_out *out, const struct kth_id *id,
                         const struct item_result *item)
{
    json_open_object(out);
    json_add_id(out, "id", id);
    json_add_text(out, "state",
                  slice_text(item->state == 0 ? "gone" : kth_job_state_text(item->state)));
    json_add_text(out, "outcome", slice_text(item->status == KTH_ERR_EXISTS ? "exists" : "new"));
    json_close_object(out);
}

static void on_result(struct api_request *request)
{
    struct item_results results;
    struct item_result item;
    if (!item_results_begin(request->upstream.call.body, 1, &results) ||
        !item_results_next(&results, &item)) {
        api_reject_bad_result(request);
        return;
    }
    if (item.status != KTH_OK && item.status != KTH_ERR_EXISTS) {
        const struct problem problem = {
            .status = item.status,
            .detail = item.text,
            .holder = item.status == KTH_ERR_DUPLICATE ? &item.holder : NULL,
        };
        api_reject_with(request, &problem);
        return;
    }
    struct json_out *out = api_out(request);
    /* Below feature level 4, the result has no id. */
    put_enqueued(out, kth_id_is_zero(&item.id) ? request->handler_state : &item.id, &item);
    api_respond(request, item.status == KTH_OK ? 201 : 200);
}

void job_enqueue(struct api_request *request)
{
    struct buffer memory;
    struct new_job job;
    struct field_error fault = {.status = KTH_OK};
    buffer_init(&memory, request->body.size + NEW_JOB_MEMORY);
    if (!buffer_reserve(&memory, request->body.size + NEW_JOB_MEMORY - 1)) {
        api_reject(request, KTH_ERR_NOMEM, NULL, NULL);
        return;
    }
    bool good = new_job_read(request->body, &request->texts, &memory, &job, &fault);
    if (good && kth_id_is_zero(&job.spec.id)) job.spec.id = api_new_id(request, 0, &fault);
    struct buffer *command = api_command(request);
    if (good && kth_id_is_zero(&job.member_lease.member)) {
        command_encode_enqueue(command, &job.spec, 1);
    } else if (good) {
        command_encode_batch_add(command, &job.member_lease, &job.spec, 1);
    }
    buffer_release(&memory);
    if (api_reject_if_invalid(request, &fault)) return;
    if (!api_state_copy(request, &job.spec.id, sizeof job.spec.id)) return;
    api_call(request, on_result);
}
