/* groups.c - The routes that list a queue's groups, by age or by size, and that end a throttle. */
#include <stdlib.h>

#include "rpc/api/bulk/list.h"
#include "rpc/api/routes.h"
#include "rpc/client/os.h"
#include "rpc/client/values/group_ranking.h"
#include "rpc/json/group_json.h"

static void encode_groups(struct list *list, struct buffer *to)
{
    const struct query_groups query = {.limit = list->limit,
                                       .queue = list->request->names[0],
                                       .cursor = list->cursor,
                                       .group = api_text(list->request, "group")};
    command_encode_query_groups(to, &query);
}

static bool decode_groups(struct list *list, const struct call *call)
{
    struct reader reader;
    struct group_totals totals;
    struct group_row row;
    reader_init(&reader, call->body);
    if (!group_totals_next(&reader, &totals)) return false;
    for (uint16_t left = read_u16(&reader); left > 0; left--) {
        if (!group_row_next(&reader, &row)) return false;
        group_json(&list->out, &row);
        list_row_end(list);
    }
    list_set_cursor(list, read_slice16(&reader));
    return reader_done(&reader);
}

static void add_totals(struct list *list)
{
    struct reader reader;
    struct group_totals totals;
    reader_init(&reader, list->request->upstream.call.body);
    if (group_totals_next(&reader, &totals)) group_totals_json(&list->out, &totals);
}

void groups_list(struct api_request *request)
{
    static const struct list_kind groups = {
        .name = "groups", .encode = encode_groups, .decode = decode_groups, .add_keys = add_totals};
    list_show(request, &groups);
}

/* ---- The largest groups ---- */

#define RANKING_MS 5000u

struct ranking_scan {
    uint64_t until_ms;
    struct group_ranking ranking;
};

static void on_ranking_page(struct api_request *request)
{
    struct ranking_scan *scan = request->handler_state;
    struct group_ranking *ranking = &scan->ranking;
    if (!group_ranking_add(ranking, request->upstream.call.body)) {
        api_reject_bad_result(request);
        return;
    }
    if (ranking->cursor_size > 0 && os_now_ms() < scan->until_ms) {
        group_ranking_encode(ranking, request->names[0], api_command(request));
        api_call(request, on_ranking_page);
        return;
    }
    struct json_out *out = api_object(request);
    json_add_array(out, "groups");
    for (uint32_t i = 0; i < ranking->count; i++) {
        group_json(out, &ranking->top[i]->row);
    }
    json_close_array(out);
    group_totals_json(out, &ranking->totals);
    json_add_u64(out, "scanned", ranking->scanned);
    json_add_bool(out, "whole", ranking->cursor_size == 0);
    api_respond_object(request, 200);
}

void groups_rank(struct api_request *request)
{
    struct field_error fault = {.status = KTH_OK};
    struct query_page page;
    api_page(request, &page.limit, &page.cursor, &fault);
    uint64_t run_ms = api_number(request, "run_ms", RANKING_MS, RANKING_MS, &fault);
    if (api_reject_if_invalid(request, &fault)) return;
    struct ranking_scan *scan = api_state_alloc(request, sizeof *scan, free);
    if (scan == NULL) return;
    scan->until_ms = api_run_until(request, run_ms);
    scan->ranking.limit = page.limit;
    group_ranking_encode(&scan->ranking, request->names[0], api_command(request));
    api_call(request, on_ranking_page);
}

/* ---- Ending a throttle ---- */

static void on_resumed(struct api_request *request)
{
    json_add_bool(api_object(request), "resumed", true);
    api_respond_object(request, 200);
}

void group_resume(struct api_request *request)
{
    static const char *const keys[] = {"group"};
    struct fields fields;
    fields_init(&fields, request->body, keys, 1, &request->texts);
    field_need(&fields, 0);
    const struct command_group_resume resume = {.queue = request->names[0],
                                                .group = field_text(&fields, 0, KTH_GROUP_KEY_MAX)};
    if (api_reject_if_invalid(request, &fields.fault)) return;
    command_encode_group_resume(api_command(request), &resume);
    api_call(request, on_resumed);
}
