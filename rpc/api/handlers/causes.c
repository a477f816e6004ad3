/* causes.c - GET /v1/jobs/{id}/cause and GET /v1/causes, which explain why jobs wait. */
#include "raft_fsm/command/command.h"
#include "rpc/api/bulk/list.h"
#include "rpc/api/routes.h"
#include "rpc/client/values/cause_text.h"

static bool put_cause(struct json_out *out, struct reader *reader)
{
    struct cause_row row;
    if (!cause_row_next(reader, &row)) return false;
    json_open_object(out);
    json_add_text(out, "queue", row.queue);
    if (row.cause != CAUSE_NONE) {
        char text[CAUSE_TEXT_SIZE];
        json_add_text(out, "cause", slice_text(cause_name(row.cause)));
        json_add_text(out, "message", slice_text(cause_text(&row, text)));
    }
    if (row.cause == CAUSE_NO_WORKER && row.count > 0) json_add_bool(out, "dead_letter", true);
    if (row.until_ms != 0) json_add_u64(out, "until_at_ms", row.until_ms);
    if (!kth_id_is_zero(&row.job)) {
        json_add_id(out, cause_names_batch(&row) ? "batch" : "job", &row.job);
    }
    json_close_object(out);
    return true;
}

static void on_cause(struct api_request *request)
{
    struct reader reader;
    reader_init(&reader, request->upstream.call.body);
    bool good = put_cause(api_out(request), &reader) && reader_done(&reader);
    api_respond_if_valid(request, 200, good);
}

void job_cause(struct api_request *request)
{
    struct field_error fault = {.status = KTH_OK};
    const struct query_cause query = {.id = api_id(request, 0, &fault)};
    if (api_reject_if_invalid(request, &fault)) return;
    command_encode_query_cause(api_command(request), &query);
    api_call(request, on_cause);
}

static struct query_causes query_of(const struct list *list)
{
    return (struct query_causes){
        .limit = list->limit, .queue = api_text(list->request, "queue"), .cursor = list->cursor};
}

static void encode_causes(struct list *list, struct buffer *to)
{
    const struct query_causes query = query_of(list);
    command_encode_query_causes(to, &query);
}

static void encode_unknown_tasks(struct list *list, struct buffer *to)
{
    struct query_causes query = query_of(list);
    query.unknown_tasks = true;
    command_encode_query_causes(to, &query);
}

static bool put_row(struct list *list, struct reader *reader)
{
    return put_cause(&list->out, reader);
}

void causes_list(struct api_request *request)
{
    static const struct list_kind causes = {
        .name = "causes", .encode = encode_causes, .put_row = put_row};
    static const struct list_kind unknown_tasks = {
        .name = "causes", .encode = encode_unknown_tasks, .put_row = put_row};
    struct field_error fault = {.status = KTH_OK};
    bool wants_unknown = api_flag(request, "unknown_tasks", &fault);
    if (api_reject_if_invalid(request, &fault)) return;
    list_show(request, wants_unknown ? &unknown_tasks : &causes);
}
