/* queues_pause.c - POST /v1/queues/pause and /resume, for the listed queues or for all queues.
 * Several commands run concurrently. If the request times out, the error reports how many queues
 * were changed. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/text.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "rpc/api/api_internal.h"
#include "rpc/api/routes.h"
#include "rpc/json/json_read.h"

#define LANES 32u

struct lane {
    struct node_call asked;
    struct pausing *pausing;
    size_t name_size;
    uint8_t name[KTH_QUEUE_NAME_MAX];
};

struct pausing {
    struct api_request *request;
    bool paused;
    bool plain;          /* The leader does not support pause reasons; see queues.c. */
    struct slice reason; /* Points into `reason_bytes`. */
    uint32_t done;
    uint32_t open;              /* Calls in flight. */
    const struct call *trouble; /* The first failed call; stops further calls. */
    struct json_cursor left;    /* The remaining queue names in the body. */
    bool all;                   /* Page through all queues instead. */
    struct buffer page;
    struct reader rows;
    uint16_t row_count;
    uint8_t reason_bytes[KTH_PAUSE_REASON_MAX];
    struct lane lanes[LANES];
};

static void pausing_free(void *own)
{
    struct pausing *pausing = own;
    for (size_t i = 0; i < LANES; i++) {
        node_conn_withdraw(&pausing->lanes[i].asked);
        call_release(&pausing->lanes[i].asked.call);
    }
    buffer_release(&pausing->page);
    free(pausing);
}

/* ---- Responses ---- */

static void answer(const struct pausing *pausing)
{
    struct json_out *out = api_object(pausing->request);
    json_add_u64(out, "done", pausing->done);
    api_answer_object(pausing->request, 200);
}

static void refuse(const struct pausing *pausing)
{
    char words[CALL_WORDS_SIZE + 128];
    const struct call *call = pausing->trouble;
    bool is_late = pausing->done > 0 && problem_code(call->status) >= 500;
    (void)snprintf(words, sizeof words,
                   "%s; %u queues are %s: send the same again, with a longer timeout_ms if there "
                   "are many",
                   call->words, pausing->done, pausing->paused ? "paused" : "resumed");
    api_refuse(pausing->request, is_late ? KTH_ERR_UNKNOWN : call->status, NULL,
               is_late ? words : call->words);
}

/* ---- Sending commands ---- */

static bool next_name(struct pausing *pausing, struct slice *name_out)
{
    static const char *const names[] = {"queues"};
    struct api_request *request = pausing->request;
    struct fields fields = {.texts = &request->texts, .keys = names};
    struct slice item;
    struct queue_row row;
    if (pausing->trouble != NULL) return false;
    if (pausing->all) {
        if (pausing->row_count == 0 || !queue_row_next(&pausing->rows, &row)) return false;
        pausing->row_count--;
        *name_out = row.name;
        return true;
    }
    if (!json_next_item(&pausing->left, &item)) return false;
    buffer_clear(&request->texts);
    *name_out = field_item_text(&fields, 0, item); /* Validated by names_are_good(). */
    return true;
}

static void end_page(struct pausing *pausing);

static void on_lane(struct call *call);

static void lane_send(struct lane *lane)
{
    struct pausing *pausing = lane->pausing;
    struct buffer *command = node_conn_renew(&lane->asked);
    const struct slice queue = slice_of(lane->name, lane->name_size);
    const struct command_queue_pause pause = {.queue = queue, .reason = pausing->reason};
    const struct command_queue_set set = {
        .queue = queue, .mask = KTH_QUEUE_PAUSED, .settings = {.paused = pausing->paused}};
    if (pausing->paused && !pausing->plain) {
        command_encode_queue_pause(command, &pause);
    } else {
        command_encode_queue_set(command, &set);
    }
    if (api_ask_beside(pausing->request, &lane->asked, lane, on_lane)) {
        pausing->open++;
        return;
    }
    lane->asked.call.status = KTH_ERR_NOMEM;
    pausing->trouble = &lane->asked.call;
}

static void lane_go(struct lane *lane)
{
    struct slice name;
    if (!next_name(lane->pausing, &name)) return;
    lane->name_size = name.size;
    memcpy(lane->name, name.data, name.size);
    lane_send(lane);
}

static void on_lane(struct call *call)
{
    struct lane *lane = call->owner;
    struct pausing *pausing = lane->pausing;
    bool is_older = call->status == KTH_ERR_VERSION || call->status == KTH_ERR_FORMAT;
    node_conn_answered(&lane->asked);
    pausing->open--;
    if (call->status == KTH_OK) {
        pausing->done++;
        lane_go(lane);
    } else if (is_older && command_type_peek(buffer_slice(&call->command)) == COMMAND_QUEUE_PAUSE) {
        pausing->plain = true;
        lane_send(lane);
    } else if (pausing->trouble == NULL) {
        pausing->trouble = call;
    }
    if (pausing->open == 0) end_page(pausing);
}

static void go(struct pausing *pausing)
{
    for (size_t i = 0; i < LANES; i++) {
        lane_go(&pausing->lanes[i]);
    }
    if (pausing->open == 0) end_page(pausing);
}

/* ---- All queues ---- */

static void on_page(struct api_request *request)
{
    struct pausing *pausing = request->own;
    const struct call *call = &request->asked.call;
    if (call->status != KTH_OK) {
        pausing->trouble = call;
        refuse(pausing);
        return;
    }
    buffer_clear(&pausing->page);
    buffer_put(&pausing->page, call->body.data, call->body.size);
    reader_init(&pausing->rows, buffer_slice(&pausing->page));
    pausing->row_count = read_u16(&pausing->rows);
    go(pausing);
}

static void ask_page(struct api_request *request, struct slice cursor)
{
    const struct query_page query = {.limit = KTH_PAGE_MAX, .cursor = cursor};
    request->sees_refusals = true;
    command_encode_query_page(api_command(request), QUERY_QUEUES, &query);
    api_ask(request, on_page);
}

/* Fetches the next page or responds. No call may be in flight. */
static void end_page(struct pausing *pausing)
{
    if (pausing->trouble != NULL) {
        refuse(pausing);
        return;
    }
    struct slice cursor = pausing->all ? read_slice16(&pausing->rows) : slice_of(NULL, 0);
    if (pausing->all && !reader_done(&pausing->rows)) {
        api_broken(pausing->request);
    } else if (cursor.size > 0) {
        ask_page(pausing->request, cursor);
    } else {
        answer(pausing);
    }
}

/* ---- Parsing ---- */

/* Validates all names before any queue is changed. Returns false if the request was rejected. */
static bool names_are_good(struct api_request *request, struct json_cursor left)
{
    static const char *const names[] = {"queues"};
    struct fields fields = {.texts = &request->texts, .keys = names};
    struct slice item;
    while (json_next_item(&left, &item)) {
        struct slice name = field_item_text(&fields, 0, item);
        if (!text_is_queue_name(name)) {
            field_error_set(&fields.fault, KTH_ERR_INVALID, "queues",
                            "queues: '%.*s' is no name of a queue",
                            name.size > 128 ? 128 : (int)name.size, (const char *)name.data);
        }
        buffer_clear(&request->texts);
    }
    return !api_field_error(request, &fields.fault);
}

static struct pausing *pausing_new(struct api_request *request, bool paused)
{
    struct pausing *pausing = api_own(request, sizeof *pausing, pausing_free);
    if (pausing == NULL) return NULL;
    pausing->request = request;
    pausing->paused = paused;
    buffer_init(&pausing->page, KTH_RESULT_BYTES_MAX);
    for (size_t i = 0; i < LANES; i++) {
        pausing->lanes[i].pausing = pausing;
        call_init(&pausing->lanes[i].asked.call, KTH_COMMAND_BYTES_MAX);
    }
    return pausing;
}

static void pause_many(struct api_request *request, bool paused)
{
    enum { QUEUES, WHERE, REASON, NAMES };
    static const char *const names[NAMES] = {"queues", "where", "reason"};
    struct fields fields;
    struct fields nothing; /* There are no filter keys, so `where` must be {}. */
    struct pausing *pausing = pausing_new(request, paused);
    if (pausing == NULL) return;
    fields_init(&fields, request->body, names, paused ? NAMES : REASON, &request->texts);
    struct slice reason =
        paused ? field_text(&fields, REASON, KTH_PAUSE_REASON_MAX) : slice_of(NULL, 0);
    if (reason.size > 0) memcpy(pausing->reason_bytes, reason.data, reason.size);
    pausing->reason = slice_of(pausing->reason_bytes, reason.size);
    pausing->all = field_is_given(&fields, WHERE);
    fields_init(&nothing, pausing->all ? fields.values[WHERE] : slice_of(NULL, 0), NULL, 0,
                &request->texts);
    if (!pausing->all) field_need(&fields, QUEUES);
    if (pausing->all && field_is_given(&fields, QUEUES)) {
        field_error_set(&fields.fault, KTH_ERR_INVALID, "where",
                        "where: only one of queues and where may be given");
    }
    if (!pausing->all) {
        (void)field_items(&fields, QUEUES, "an array of names is wanted", &pausing->left);
    }
    if (api_field_error(request, &fields.fault) || api_field_error(request, &nothing.fault)) return;
    if (pausing->all) {
        ask_page(request, slice_of(NULL, 0));
    } else if (names_are_good(request, pausing->left)) {
        go(pausing);
    }
}

void queues_pause(struct api_request *request)
{
    pause_many(request, true);
}

void queues_resume(struct api_request *request)
{
    pause_many(request, false);
}
