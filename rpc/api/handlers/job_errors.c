/* job_errors.c - GET /v1/jobs/errors, which groups failures by task and kind of error. The state
 * machine returns the groups for one page of jobs at a time. This handler fetches pages for up to
 * two seconds and merges their groups. */
#include <stdlib.h>

#include "raft_fsm/base/limits.h"
#include "rpc/api/handlers/job_list.h"
#include "rpc/api/routes.h"
#include "rpc/client/os.h"

/* Maximum error groups per response. Paging stops if another page might exceed the limit. */
#define GROUPS_MAX 1000u

struct group {
    struct error_row row; /* Its strings point into `bytes`. */
    uint8_t bytes[KTH_WORKER_NAME_MAX + KTH_ERROR_KIND_MAX + KTH_SEARCH_TEXT_MAX];
};

struct errors {
    struct list list;
    uint64_t until_ms;
    size_t count;
    struct group at[GROUPS_MAX];
};

static void errors_free(void *handler_state)
{
    struct errors *errors = handler_state;
    buffer_release(&errors->list.body);
    free(errors);
}

static struct slice copy(uint8_t **at, struct slice bytes)
{
    uint8_t *to = *at;
    if (bytes.size > 0) memcpy(to, bytes.data, bytes.size);
    *at += bytes.size;
    return slice_of(to, bytes.size);
}

/* Adds @row's count to @group, and keeps the details of the more recent error. */
static void merge(struct group *group, const struct error_row *row)
{
    struct error_row sum = row->last_ms >= group->row.last_ms ? *row : group->row;
    bool is_known = group->row.count > 0;
    sum.count = row->count + group->row.count;
    sum.first_ms =
        is_known && group->row.first_ms < row->first_ms ? group->row.first_ms : row->first_ms;
    uint8_t bytes[sizeof(group->bytes)];
    uint8_t *at = bytes;
    struct slice worker = copy(&at, sum.worker);
    struct slice error = copy(&at, sum.error);
    struct slice text = copy(&at, sum.text);
    memcpy(group->bytes, bytes, (size_t)(at - bytes));
    sum.worker = slice_of(group->bytes + (worker.data - bytes), worker.size);
    sum.error = slice_of(group->bytes + (error.data - bytes), error.size);
    sum.text = slice_of(group->bytes + (text.data - bytes), text.size);
    group->row = sum;
}

static void take_error(struct list *list, const struct error_row *row)
{
    struct errors *errors = list->request->handler_state;
    size_t at = 0;
    bool fits = row->worker.size <= KTH_WORKER_NAME_MAX && row->error.size <= KTH_ERROR_KIND_MAX &&
                row->text.size <= KTH_SEARCH_TEXT_MAX;
    while (at < errors->count && !(slice_equal(errors->at[at].row.error, row->error) &&
                                   slice_equal(errors->at[at].row.worker, row->worker))) {
        at++;
    }
    if (!fits || at == GROUPS_MAX) {
        list->failed = true; /* A correct node never returns such a row. */
        return;
    }
    if (at == errors->count) errors->at[errors->count++].row = (struct error_row){.count = 0};
    merge(&errors->at[at], row);
}

/* Sorts by descending count, then by most recent error. */
static int compare(const void *a, const void *b)
{
    const struct error_row *left = &(*(const struct group *const *)a)->row;
    const struct error_row *right = &(*(const struct group *const *)b)->row;
    if (left->count != right->count) return left->count < right->count ? 1 : -1;
    if (left->last_ms != right->last_ms) return left->last_ms < right->last_ms ? 1 : -1;
    return slice_compare(left->error, right->error);
}

static void put_row(struct json_out *out, const struct error_row *row)
{
    json_open_object(out);
    json_add_text(out, "worker", row->worker);
    json_add_text(out, "error", row->error);
    json_add_u64(out, "count", row->count);
    json_add_u64(out, "first_at_ms", row->first_ms);
    json_add_u64(out, "last_at_ms", row->last_ms);
    json_add_id(out, "job", &row->job);
    json_add_text(out, "reason", row->text);
    json_close_object(out);
}

static void respond(struct errors *errors)
{
    const struct group *order[GROUPS_MAX];
    for (size_t i = 0; i < errors->count; i++) {
        order[i] = &errors->at[i];
    }
    qsort(order, errors->count, sizeof order[0], compare);
    struct json_out *out = api_object(errors->list.request);
    json_add_array(out, "errors");
    for (size_t i = 0; i < errors->count; i++) {
        put_row(out, &order[i]->row);
    }
    json_close_array(out);
    api_put_cursor(out, errors->list.cursor);
    api_respond_object(errors->list.request, 200);
}

static void on_page(struct list *list, bool good)
{
    struct api_request *request = list->request;
    struct errors *errors = request->handler_state;
    if (!good) {
        if (!api_reject_if_call_failed(request)) api_reject_bad_result(request);
    } else if (list->ended || errors->count > GROUPS_MAX - KTH_ERROR_GROUPS_MAX ||
               os_now_ms() >= errors->until_ms) {
        respond(errors);
    } else {
        list_run(list);
    }
}

void errors_list(struct api_request *request)
{
    struct field_error fault = {.status = KTH_OK};
    struct job_filter filter;
    struct slice cursor;
    uint32_t limit;
    if (!job_list_filter(request, &filter)) return;
    bool by_type = api_flag(request, "by_type", &fault);
    api_page(request, &limit, &cursor, &fault);
    if (api_reject_if_invalid(request, &fault)) return;
    struct errors *errors = api_state_alloc(request, sizeof *errors, errors_free);
    if (errors == NULL) return;
    struct list *list = &errors->list;
    *list = (struct list){.request = request,
                          .limit = 1,
                          .take_error = take_error,
                          .by_type = by_type,
                          .on_page = on_page};
    buffer_init(&list->body, REQUEST_RESPONSE_MAX);
    request->list = list;
    errors->until_ms = api_run_until(request, API_RUN_MS);
    list_set_cursor(list, cursor);
    list->ended = false;
    if (job_list_set(list, &filter)) {
        list_run(list);
    } else {
        api_reject(request, KTH_ERR_INVALID, "cursor",
                   "cursor: expected the cursor of the previous page of this list");
    }
}
