/* job_errors.c - GET /v1/jobs/errors, which groups failures by task and kind of error. The state
 * machine returns the groups for one page of jobs at a time. This handler fetches pages for up to
 * two seconds and merges their groups. */
#include <stdlib.h>

#include "rpc/api/bulk/job_list.h"
#include "rpc/api/bulk/select_call.h"
#include "rpc/api/routes.h"
#include "rpc/client/bulk/error_ranking.h"
#include "rpc/client/os.h"
#include "rpc/json/reports/error_json.h"

struct errors {
    struct query_select query;
    uint64_t until_ms;
    struct error_ranking ranking; /* Paging stops if another page might not fit. */
};

static bool take_rows(struct errors *errors, struct slice rows)
{
    struct reader reader;
    struct error_row row;
    reader_init(&reader, rows);
    while (reader_left(&reader) > 0) {
        if (!error_row_next(&reader, &row) || !error_ranking_add(&errors->ranking, &row)) {
            return false;
        }
    }
    return true;
}

static void respond(struct api_request *request, struct errors *errors)
{
    error_ranking_sort(&errors->ranking, ERROR_RANKING_MAX);
    struct json_out *out = api_object(request);
    json_add_array(out, "errors");
    for (size_t i = 0; i < errors->ranking.count; i++) {
        error_row_json(out, &errors->ranking.top[i]->row);
    }
    json_close_array(out);
    api_put_cursor(out, errors->query.cursor);
    api_respond_object(request, 200);
}

static void on_page(struct api_request *request)
{
    struct errors *errors = request->handler_state;
    struct select_result page;
    if (!select_call_read(request, &errors->query, &page)) return;
    if (!take_rows(errors, page.rows)) {
        api_reject_bad_result(request);
    } else if (page.cursor.size == 0 ||
               errors->ranking.count > ERROR_RANKING_MAX - KTH_ERROR_GROUPS_MAX ||
               os_now_ms() >= errors->until_ms) {
        respond(request, errors);
    } else {
        select_call_send(request, &errors->query, on_page);
    }
}

void errors_list(struct api_request *request)
{
    struct field_error fault = {.status = KTH_OK};
    struct job_filter filter;
    if (!job_list_filter(request, &filter)) return;
    struct query_select query = {
        .where = job_list_selection(request, &filter),
        .rows = api_flag(request, "by_type", &fault) ? ROWS_ERROR_TYPES : ROWS_ERRORS,
    };
    api_page(request, &query.limit, &query.cursor, &fault);
    if (api_reject_if_invalid(request, &fault)) return;
    struct errors *errors = api_state_alloc(request, sizeof *errors, free);
    if (errors == NULL) return;
    errors->query = query;
    errors->until_ms = api_run_until(request, API_RUN_MS);
    select_call_send(request, &errors->query, on_page);
}
