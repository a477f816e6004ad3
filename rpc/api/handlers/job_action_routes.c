/* job_action_routes.c - Routes for the actions in job_actions.h. A request acts on the job in its
 * path, or on up to 1,000 jobs in its body. A bulk request runs several commands concurrently. */
#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/limits.h"
#include "rpc/api/api_internal.h"
#include "rpc/api/auth.h"
#include "rpc/api/handlers/job_action_filter.h"
#include "rpc/api/handlers/job_actions.h"
#include "rpc/api/routes.h"
#include "rpc/json/json_read.h"

#define ROWS_MAX 1000u
#define LANES    32u

/* ---- Single job ---- */

static void on_one(struct api_request *request)
{
    const struct call *call = &request->asked.call;
    unsigned code = job_action_answer(call, request->own, api_out(request)->to);
    if (sign_in_is_wanted(request, call->status)) {
        sign_in_ask(request, slice_text(call->words));
    } else if (code == 200) {
        api_answer(request, code);
    } else {
        api_answer_problem(request, code);
    }
}

/* Returns the action named by the route's last segment, or by the method for PATCH and DELETE. */
static const struct job_action *verb_of(const struct api_request *request)
{
    const struct route *route = request->route;
    const char *name = strrchr(route->path, '/') + 1;
    if (strcmp(route->method, "PATCH") == 0) name = "change";
    if (strcmp(route->method, "DELETE") == 0) name = "delete";
    const struct job_action *verb = job_action_find(name);
    KTH_ASSERT(verb != NULL);
    return verb;
}

void job_do(struct api_request *request)
{
    const struct job_action *verb = verb_of(request);
    struct field_error fault = {.status = KTH_OK};
    struct job_action_row row = {.request = request, .job = api_id(request, 0, &fault)};
    struct buffer *command = api_command(request);
    if (fault.status == KTH_OK) {
        job_action_ask(verb, request->body, &row, command, &fault);
    }
    if (api_field_error(request, &fault) || !api_keep(request, &row.shown, sizeof row.shown))
        return;
    request->sees_refusals = true;
    api_ask(request, on_one);
}

/* ---- Bulk requests ---- */

struct lane {
    struct node_call asked;
    struct bulk_call *many;
    size_t row;
    struct kth_id shown;
};

struct bulk_call {
    struct api_request *request;
    const struct job_action *verb;
    struct json_cursor rows;
    size_t next; /* Index of the next row to send. */
    size_t count;
    size_t answered;
    bool refused; /* At least one row was rejected. */
    struct lane lanes[LANES];
    struct buffer answers[ROWS_MAX]; /* The JSON result of each row. */
};

static void many_free(void *own)
{
    struct bulk_call *many = own;
    for (size_t i = 0; i < LANES; i++) {
        node_conn_withdraw(&many->lanes[i].asked);
        call_release(&many->lanes[i].asked.call);
    }
    for (size_t i = 0; i < many->count; i++) {
        buffer_release(&many->answers[i]);
    }
    free(many);
}

static void answer_many(struct bulk_call *many)
{
    struct json_out *out = api_object(many->request);
    json_add_array(out, "jobs");
    for (size_t i = 0; i < many->count; i++) {
        json_put_raw(out, buffer_slice(&many->answers[i]));
        out->to->failed |= many->answers[i].failed; /* Never send a truncated row. */
    }
    json_close_array(out);
    api_answer_object(many->request, many->refused ? 207 : 200);
}

static void lane_go(struct lane *lane);

static void on_lane(struct call *call)
{
    struct lane *lane = call->owner;
    struct bulk_call *many = lane->many;
    node_conn_answered(&lane->asked);
    many->refused |= job_action_answer(call, &lane->shown, &many->answers[lane->row]) != 200;
    many->answered++;
    lane_go(lane);
    if (many->answered == many->count) answer_many(many);
}

/* Sends the next valid row, and records an error for each invalid row before it. */
static void lane_go(struct lane *lane)
{
    struct bulk_call *many = lane->many;
    struct api_request *request = many->request;
    struct slice item;
    while (many->next < many->count && json_next_item(&many->rows, &item)) {
        struct field_error fault = {.status = KTH_OK};
        struct job_action_row row = {.request = request, .number = ++many->next};
        struct buffer *command = node_conn_renew(&lane->asked);
        lane->row = many->next - 1;
        buffer_clear(&request->texts);
        job_action_ask(many->verb, item, &row, command, &fault);
        lane->shown = row.shown;
        if (fault.status == KTH_OK && api_ask_beside(request, &lane->asked, lane, on_lane)) {
            return;
        }
        if (fault.status == KTH_OK) field_error_set(&fault, KTH_ERR_NOMEM, NULL, "no memory");
        const struct problem problem = {.status = fault.status,
                                        .field = fault.field,
                                        .detail = slice_text(fault.text),
                                        .job = kth_id_is_zero(&row.shown) ? NULL : &row.shown};
        problem_write(&problem, &many->answers[lane->row]);
        many->refused = true;
        many->answered++;
    }
}

/* Counts the items of {"jobs": [...]}. Returns false if the request was rejected. */
static bool read_rows(struct api_request *request, struct bulk_call *many)
{
    static const char *const keys[] = {"jobs"};
    struct slice item;
    struct fields fields;
    struct json_cursor cursor;
    fields_init(&fields, request->body, keys, 1, &request->texts);
    field_need(&fields, 0);
    if (field_items(&fields, 0, "an array of objects is wanted", &many->rows)) {
        cursor = many->rows;
        while (json_next_item(&cursor, &item)) {
            many->count++;
        }
    }
    if (many->count > ROWS_MAX) {
        many->count = 0;
        field_error_set(&fields.fault, KTH_ERR_TOO_LARGE, "jobs",
                        "jobs: at most %u are taken at once", ROWS_MAX);
    }
    return !api_field_error(request, &fields.fault);
}

void jobs_do(struct api_request *request)
{
    if (run_is_meant(request->body)) {
        run_begin(request, verb_of(request));
        return;
    }
    struct bulk_call *many = api_own(request, sizeof *many, many_free);
    if (many == NULL) return;
    many->request = request;
    for (size_t i = 0; i < LANES; i++) {
        call_init(&many->lanes[i].asked.call, KTH_COMMAND_BYTES_MAX);
        many->lanes[i].many = many;
    }
    many->verb = verb_of(request);
    if (!read_rows(request, many)) return;
    for (size_t i = 0; i < many->count; i++) {
        buffer_init(&many->answers[i], REQUEST_ANSWER_MAX);
    }
    for (size_t i = 0; i < LANES && many->next < many->count; i++) {
        lane_go(&many->lanes[i]);
    }
    if (many->answered == many->count) answer_many(many);
}
