/* declare.c - POST /v1/declare, which applies an application's queue settings and schedules.
 *
 * The handler lists the obsolete schedules, and previews every command. Only then does it send the
 * commands that have an effect, with the deletions last. Each command is idempotent, so this node
 * can resend a command after a failover, and the client can repeat the request at any node. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "rpc/api/parse/declaration.h"
#include "rpc/api/parse/queue_fields.h"
#include "rpc/api/parse/schedule_fields.h"
#include "rpc/api/routes.h"

#define CALL_SLOTS 32u

/* The queues precede the schedules, so that a schedule's first job gets its queue's settings. */
enum phase { PHASE_PREVIEW, PHASE_QUEUES, PHASE_SCHEDULES, PHASE_DELETIONS, PHASE_DONE };

struct declare_slot {
    struct node_call upstream;
    struct declare_run *run;
    size_t item;
};

struct declare_run {
    struct api_request *request;
    struct declaration declaration;
    enum phase phase;
    size_t next; /* The next item to send. */
    size_t open; /* Calls in flight. */
    bool has_written;
    struct field_error fault; /* The first error, which belongs to the item `failed`. */
    size_t failed;
    struct declare_slot slots[CALL_SLOTS];
};

static void declare_free(void *handler_state)
{
    struct declare_run *run = handler_state;
    for (size_t i = 0; i < CALL_SLOTS; i++) {
        node_conn_cancel(&run->slots[i].upstream);
        call_release(&run->slots[i].upstream.call);
    }
    buffer_release(&run->declaration.items);
    free(run);
}

/* ---- Responses ---- */

static const char *kind_of(const struct declare_run *run, size_t item)
{
    return item < run->declaration.queues_end ? "queue" : "schedule";
}

static void respond_changes(const struct declare_run *run)
{
    static const char *const actions[] = {"same", "created", "changed", "deleted"};
    struct json_out *out = api_object(run->request);
    json_add_array(out, "changes");
    for (size_t i = 0; i < run->declaration.count; i++) {
        const struct declared *item = declared_at(&run->declaration, i);
        if (item->effect == PREVIEW_SAME) continue;
        json_open_object(out);
        json_add_text(out, "kind", slice_text(kind_of(run, i)));
        json_add_text(out, "name", slice_text(item->name));
        json_add_text(out, "action", slice_text(actions[item->effect]));
        json_close_object(out);
    }
    json_close_array(out);
    api_respond_object(run->request, 200);
}

static void respond_failure(const struct declare_run *run)
{
    char text[2 * FAULT_TEXT_SIZE];
    struct problem problem = {
        .status = run->fault.status, .field = run->fault.field, .is_partial = run->has_written};
    if (run->has_written && problem_code(problem.status) == 503) problem.status = KTH_ERR_UNKNOWN;
    (void)snprintf(text, sizeof text, "%s '%s': %s%s", kind_of(run, run->failed),
                   declared_at(&run->declaration, run->failed)->name, run->fault.text,
                   run->has_written ? " (other changes may be applied; repeat to finish)" : "");
    problem.detail = slice_text(text);
    api_reject_with(run->request, &problem);
}

/* ---- One item ---- */

static void fail(const struct declare_slot *slot, enum kth_status status, const char *field,
                 const char *message)
{
    if (slot->run->fault.status == KTH_OK) slot->run->failed = slot->item;
    field_error_set(&slot->run->fault, status, field, "%s", message);
}

static void on_result(struct call *call);

static void submit(struct declare_slot *slot)
{
    if (!slot->upstream.call.command.failed &&
        api_call_parallel(slot->run->request, &slot->upstream, slot, on_result)) {
        slot->run->open++;
    } else {
        fail(slot, KTH_ERR_NOMEM, NULL, "out of memory");
    }
}

/* Sends the item's command, or its preview. @queue is the current state of a declared queue, or NULL
 * for a schedule. */
static void send_command(struct declare_slot *slot, const struct queue_facts *queue)
{
    const struct declared *item = declared_at(&slot->run->declaration, slot->item);
    const struct slice name = slice_text(item->name);
    struct buffer *texts = &slot->run->request->texts;
    struct field_error fault = {.status = KTH_OK};
    struct buffer command;
    buffer_init(&command, KTH_COMMAND_BYTES_MAX);
    buffer_clear(texts);
    if (queue != NULL) {
        struct command_queue_attributes set = {
            .queue = name, .settings = queue->queue.settings, .attributes = queue->attributes};
        queue_settings_read(item->value, texts, &set, &fault);
        declaration_check_settings(item->value, &fault);
        queue_change_encode(&command, &set);
    } else if (item->value.size == 0) {
        command_encode_schedule_name(&command, COMMAND_SCHEDULE_DELETE, name);
    } else if (schedule_read(item->value, name, texts, &command, &fault)) {
        field_error_set(&fault, KTH_ERR_INVALID, "dry", "dry: set this for the whole request");
    }
    if (command.failed) field_error_set(&fault, KTH_ERR_NOMEM, NULL, "out of memory");
    struct buffer *to = node_conn_reset(&slot->upstream);
    if (fault.status != KTH_OK) {
        fail(slot, fault.status, fault.field, fault.text);
    } else if (slot->run->phase == PHASE_PREVIEW) {
        command_encode_query_preview(to, &(struct query_preview){buffer_slice(&command)});
        submit(slot);
    } else {
        buffer_put(to, command.data, command.size);
        submit(slot);
    }
    buffer_release(&command);
}

/* Starts the next item of the current phase, if there is one. */
static void start_item(struct declare_slot *slot)
{
    struct declare_run *run = slot->run;
    const struct declaration *all = &run->declaration;
    const size_t ends[] = {all->count, all->queues_end, all->schedules_end, all->count, 0};
    while (run->phase != PHASE_PREVIEW && run->next < ends[run->phase] &&
           declared_at(all, run->next)->effect == PREVIEW_SAME) {
        run->next++;
    }
    if (run->next >= ends[run->phase] || run->fault.status != KTH_OK) return;
    slot->item = run->next++;
    if (slot->item >= all->queues_end) {
        send_command(slot, NULL);
        return;
    }
    const struct query_queue_facts query = {.queue =
                                                slice_text(declared_at(all, slot->item)->name)};
    command_encode_query_queue_facts(node_conn_reset(&slot->upstream), &query);
    submit(slot);
}

/* ---- All items ---- */

/* Starts more calls, or responds. No call may be in flight. */
static void advance(struct declare_run *run)
{
    while (run->phase != PHASE_DONE) {
        for (size_t i = 0; i < CALL_SLOTS; i++) {
            start_item(&run->slots[i]);
        }
        if (run->open > 0) return;
        if (run->fault.status != KTH_OK) {
            respond_failure(run);
            return;
        }
        if (run->phase == PHASE_PREVIEW) run->next = 0;
        run->phase = run->declaration.dry ? PHASE_DONE : run->phase + 1;
    }
    respond_changes(run);
}

/* Continues after a call that has succeeded. Returns false if its result is malformed. */
static bool take_result(struct declare_slot *slot, uint16_t type, const struct call *call)
{
    if (type == QUERY_QUEUE_FACTS) {
        struct queue_facts queue = {.attributes = {.revision = 0}};
        if (call->status == KTH_OK && queue_facts_decode(call->body, &queue) != KTH_OK) {
            return false;
        }
        send_command(slot, &queue);
        return true;
    }
    if (type == QUERY_PREVIEW) {
        if (call->body.size != 1 || call->body.data[0] > PREVIEW_DELETED) return false;
        declared_at(&slot->run->declaration, slot->item)->effect = call->body.data[0];
    }
    start_item(slot);
    return true;
}

static void on_result(struct call *call)
{
    struct declare_slot *slot = call->owner;
    struct declare_run *run = slot->run;
    uint16_t type = command_type_peek(buffer_slice(&call->command));
    bool may_be_missing = type == QUERY_QUEUE_FACTS || type == COMMAND_SCHEDULE_DELETE;
    bool is_good = call->status == KTH_OK || (call->status == KTH_ERR_NOT_FOUND && may_be_missing);
    node_conn_finished(&slot->upstream);
    api_note_progress(run->request, call);
    if (command_is_write(type) && (is_good || problem_code(call->status) == 504)) {
        run->has_written = true;
    }
    if (!is_good) {
        fail(slot, call->status, NULL, call->message);
    } else if (!take_result(slot, type, call)) {
        fail(slot, KTH_ERR_CORRUPT, NULL, "the node's internal response is malformed");
    }
    if (--run->open == 0) advance(run);
}

/* ---- Obsolete schedules ---- */

static void on_schedules(struct api_request *request);

/* Lists the schedules whose names sort after @name. */
static void list_after(struct api_request *request, const char *name)
{
    const struct query_page page = {.limit = KTH_PAGE_MAX, .cursor = slice_text(name)};
    command_encode_query_page(api_command(request), QUERY_SCHEDULES, &page);
    api_call(request, on_schedules);
}

static void on_schedules(struct api_request *request)
{
    struct declare_run *run = request->handler_state;
    const char *prefix = run->declaration.prefix;
    char name[KTH_QUEUE_NAME_MAX + 1] = "";
    bool has_prefix = false;
    struct reader reader;
    struct schedule_row row;
    reader_init(&reader, request->upstream.call.body);
    for (uint16_t left = read_u16(&reader); left > 0 && schedule_row_next(&reader, &row); left--) {
        (void)snprintf(name, sizeof name, "%.*s", (int)row.name.size, (const char *)row.name.data);
        has_prefix = strncmp(name, prefix, strlen(prefix)) == 0;
        if (has_prefix) declaration_note_schedule(&run->declaration, row.name, &run->fault);
    }
    bool has_more = read_slice16(&reader).size > 0;
    if (api_reject_if_invalid(request, &run->fault)) return;
    if (!reader_done(&reader)) {
        api_reject_bad_result(request);
    } else if (has_more && has_prefix) {
        list_after(request, name);
    } else {
        advance(run);
    }
}

void declaration_apply(struct api_request *request)
{
    struct declare_run *run = api_state_alloc(request, sizeof *run, declare_free);
    if (run == NULL) return;
    run->request = request;
    for (size_t i = 0; i < CALL_SLOTS; i++) {
        run->slots[i].run = run;
        call_init(&run->slots[i].upstream.call, KTH_COMMAND_BYTES_MAX);
    }
    declaration_read(request->body, &request->texts, &run->declaration, &run->fault);
    if (api_reject_if_invalid(request, &run->fault)) return;
    if (run->declaration.prefix[0] == '\0') {
        advance(run);
    } else {
        list_after(request, run->declaration.prefix);
    }
}
