/* job_errors.c - GET /v1/jobs/errors, which groups failures by task and kind of error. The state
 * machine returns the groups for one page of jobs at a time. This handler fetches pages for up to
 * two seconds and merges their groups. */
#include <stdlib.h>

#include "rpc/api/bulk/job_list.h"
#include "rpc/api/routes.h"
#include "rpc/client/bulk/error_ranking.h"
#include "rpc/client/os.h"
#include "rpc/json/reports/error_json.h"

struct errors {
    struct list list;
    uint64_t until_ms;
    struct error_ranking ranking; /* Paging stops if another page might not fit. */
};

static void errors_free(void *handler_state)
{
    struct errors *errors = handler_state;
    list_release(&errors->list);
    free(errors);
}

static void take_error(struct list *list, const struct error_row *row)
{
    struct errors *errors = list->request->handler_state;
    if (!error_ranking_add(&errors->ranking, row)) list->failed = true;
}

static void respond(struct errors *errors)
{
    error_ranking_sort(&errors->ranking, ERROR_RANKING_MAX);
    struct json_out *out = api_object(errors->list.request);
    json_add_array(out, "errors");
    for (size_t i = 0; i < errors->ranking.count; i++) {
        error_row_json(out, &errors->ranking.top[i]->row);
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
    } else if (list->ended || errors->ranking.count > ERROR_RANKING_MAX - KTH_ERROR_GROUPS_MAX ||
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
