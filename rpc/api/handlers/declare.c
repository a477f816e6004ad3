/* declare.c - POST /v1/declare, which applies an application's queue settings and schedules.
 *
 * In each round, the handler lists the obsolete schedules, previews every command, and checks the
 * limits for all commands together. Only then does it send the commands that have an effect. Each
 * command is idempotent, so this node can resend a command after a failover, and the client can repeat
 * the request at any node.
 *
 * The request succeeds only in a round that finds nothing to change. Of several simultaneous
 * declarations, the one that writes last therefore sees the final state, and that state is its own. A
 * random exponential backoff keeps them from undoing each other's changes indefinitely. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "rpc/api/api_internal.h"
#include "rpc/api/parse/declaration.h"
#include "rpc/api/parse/queue_fields.h"
#include "rpc/api/parse/schedule_fields.h"
#include "rpc/api/routes.h"
#include "rpc/client/os.h"

#define CALL_SLOTS 32u
#define ROUNDS_MAX 20u
#define NO_ITEM    SIZE_MAX

/* The queues precede the schedules, so that a schedule's first job gets its queue's settings. The
 * deletions come last, unless the new schedules need their places. */
enum phase {
    PHASE_PREVIEW,
    PHASE_TOTALS,
    PHASE_EARLY_DELETIONS,
    PHASE_QUEUES,
    PHASE_SCHEDULES,
    PHASE_DELETIONS,
};

/* What the previews of a round have found. */
struct declare_plan {
    size_t changes;
    uint32_t deletions;
    struct preview_totals totals;
    size_t last_total; /* The last item that counts toward the totals. */
    bool deletes_first;
};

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
    size_t end;  /* Of the current phase's items. */
    size_t open; /* Calls in flight. */
    struct declare_plan plan;
    unsigned rounds;    /* That have sent commands. */
    bool needs_backoff; /* The previous round has sent commands. */
    uint64_t begun_ms;
    uv_timer_t backoff;
    bool has_written;
    struct field_error fault; /* The first error. */
    size_t failed;            /* The item of that error, or NO_ITEM. */
    struct declare_slot slots[CALL_SLOTS];
};

static void on_closed(uv_handle_t *timer)
{
    free(timer->data);
}

static void declare_free(void *handler_state)
{
    struct declare_run *run = handler_state;
    for (size_t i = 0; i < CALL_SLOTS; i++) {
        node_conn_cancel(&run->slots[i].upstream);
        call_release(&run->slots[i].upstream.call);
    }
    buffer_release(&run->declaration.items);
    uv_close((uv_handle_t *)&run->backoff, on_closed);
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
        uint8_t effect = run->declaration.dry ? item->effect : item->applied;
        if (effect == PREVIEW_SAME) continue;
        json_open_object(out);
        json_add_text(out, "kind", slice_text(kind_of(run, i)));
        json_add_text(out, "name", slice_text(item->name));
        json_add_text(out, "action", slice_text(actions[effect]));
        json_close_object(out);
    }
    json_close_array(out);
    api_respond_object(run->request, 200);
}

static void respond_failure(const struct declare_run *run)
{
    char item[KTH_QUEUE_NAME_MAX + 16] = "";
    char text[sizeof item + FAULT_TEXT_SIZE + 64];
    struct problem problem = {
        .status = run->fault.status, .field = run->fault.field, .is_partial = run->has_written};
    if (run->has_written && problem_code(problem.status) == 503) problem.status = KTH_ERR_UNKNOWN;
    if (run->failed != NO_ITEM) {
        (void)snprintf(item, sizeof item, "%s '%s': ", kind_of(run, run->failed),
                       declared_at(&run->declaration, run->failed)->name);
    }
    (void)snprintf(text, sizeof text, "%s%s%s", item, run->fault.text,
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
    struct declared *item = declared_at(&slot->run->declaration, slot->item);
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
    } else if (slot->run->phase <= PHASE_TOTALS) {
        item->size = (uint32_t)command.size;
        const struct query_preview preview = {buffer_slice(&command), slot->run->plan.totals};
        command_encode_query_preview(to, &preview);
        submit(slot);
    } else {
        if (item->applied == PREVIEW_SAME) item->applied = item->effect;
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
    while (run->phase != PHASE_PREVIEW && run->next < run->end &&
           declared_at(all, run->next)->effect == PREVIEW_SAME) {
        run->next++;
    }
    if (run->next >= run->end || run->fault.status != KTH_OK) return;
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

static void enter_phase(struct declare_run *run, enum phase phase)
{
    const struct declaration *all = &run->declaration;
    const struct declare_plan *plan = &run->plan;
    const size_t ranges[][2] = {
        [PHASE_PREVIEW] = {0, all->count},
        [PHASE_TOTALS] = {plan->last_total, plan->last_total + preview_has_totals(&plan->totals)},
        [PHASE_EARLY_DELETIONS] = {all->schedules_end, plan->deletes_first ? all->count : 0},
        [PHASE_QUEUES] = {0, all->queues_end},
        [PHASE_SCHEDULES] = {all->queues_end, all->schedules_end},
        [PHASE_DELETIONS] = {all->schedules_end, plan->deletes_first ? 0 : all->count},
    };
    run->phase = phase;
    run->next = ranges[phase][0];
    run->end = ranges[phase][1];
}

static void add_up_previews(const struct declaration *all, struct declare_plan *plan)
{
    for (size_t i = 0; i < all->count; i++) {
        const struct declared *item = declared_at(all, i);
        bool is_new = item->effect == PREVIEW_CREATED;
        if (item->effect == PREVIEW_SAME) continue;
        plan->changes++;
        if (i >= all->schedules_end) {
            plan->deletions++;
        } else if (i >= all->queues_end) {
            plan->totals.new_schedules += is_new;
            plan->totals.set_schedules++;
            plan->totals.schedule_bytes += item->size + KTH_PATTERN_MAX; /* A key's namespace. */
            plan->last_total = i;
        } else if (is_new) {
            plan->totals.new_queues++;
            plan->last_total = i;
        }
    }
}

static void begin_round(struct declare_run *run);

static void on_backoff(uv_timer_t *timer)
{
    begin_round(timer->data);
}

/* Waits for another client that has undone this request's changes, or gives up. */
static void back_off(struct declare_run *run)
{
    uint64_t random;
    uint64_t now_ms = os_now_ms();
    uint64_t spent_ms = now_ms - run->begun_ms;
    if (run->rounds == ROUNDS_MAX || spent_ms >= run->request->sequence.timeout_ms) {
        field_error_set(&run->fault, KTH_ERR_CONFLICT, NULL,
                        "another client keeps changing the same queues or schedules");
        respond_failure(run);
        return;
    }
    os_random_fill(&random, sizeof random);
    uint64_t wait_ms = random % (api_run_until(run->request, spent_ms) + 2 - now_ms);
    run->needs_backoff = false;
    (void)uv_timer_start(&run->backoff, on_backoff, wait_ms, 0);
}

/* Enters the next phase and returns true, or ends the round and returns false. */
static bool end_phase(struct declare_run *run)
{
    if (run->phase == PHASE_PREVIEW) add_up_previews(&run->declaration, &run->plan);
    if (run->plan.changes == 0 || (run->phase == PHASE_TOTALS && run->declaration.dry)) {
        respond_changes(run);
    } else if (run->needs_backoff) {
        back_off(run);
    } else if (run->phase == PHASE_DELETIONS) {
        run->rounds++;
        run->needs_backoff = true;
        (void)uv_timer_start(&run->backoff, on_backoff, 0, 0);
    } else {
        enter_phase(run, run->phase + 1);
        return true;
    }
    return false;
}

/* Starts more calls, or responds. No call may be in flight. */
static void advance(struct declare_run *run)
{
    do {
        for (size_t i = 0; i < CALL_SLOTS; i++) {
            start_item(&run->slots[i]);
        }
        if (run->open > 0) return;
        if (run->fault.status != KTH_OK) {
            respond_failure(run);
            return;
        }
    } while (end_phase(run));
}

/* Handles a preview that has failed with @status. Returns true if the declaration can still fit. */
static bool may_still_fit(const struct declare_slot *slot, enum kth_status status)
{
    struct declare_run *run = slot->run;
    struct declare_plan *plan = &run->plan;
    uint32_t *new_count = &plan->totals.new_schedules;
    if (run->phase == PHASE_PREVIEW) {
        if (status != KTH_ERR_SCHEDULES) return false;
        declared_at(&run->declaration, slot->item)->effect = PREVIEW_CREATED;
        return true;
    }
    if (status != KTH_ERR_SCHEDULES || plan->deletes_first) return false;
    plan->deletes_first = true;
    *new_count = *new_count > plan->deletions ? *new_count - plan->deletions : 0;
    enter_phase(run, PHASE_TOTALS);
    return true;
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
    if (type == QUERY_PREVIEW && slot->run->phase == PHASE_PREVIEW) {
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
    if (!is_good && type == QUERY_PREVIEW && may_still_fit(slot, call->status)) {
        start_item(slot);
    } else if (!is_good) {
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
    request->handles_errors = true;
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
    const struct call *call = &request->upstream.call;
    if (!run->has_written && api_reject_if_call_failed(request)) return;
    if (call->status != KTH_OK) {
        field_error_set(&run->fault, call->status, NULL, "%s", call->message);
    }
    reader_init(&reader, call->body);
    for (uint16_t left = read_u16(&reader); left > 0 && schedule_row_next(&reader, &row); left--) {
        (void)snprintf(name, sizeof name, "%.*s", (int)row.name.size, (const char *)row.name.data);
        has_prefix = strncmp(name, prefix, strlen(prefix)) == 0;
        if (has_prefix) declaration_note_schedule(&run->declaration, row.name, &run->fault);
    }
    bool has_more = read_slice16(&reader).size > 0;
    if (run->fault.status != KTH_OK) {
        respond_failure(run);
    } else if (!reader_done(&reader)) {
        api_reject_bad_result(request);
    } else if (has_more && has_prefix) {
        list_after(request, name);
    } else {
        declaration_sort_obsolete(&run->declaration);
        enter_phase(run, PHASE_PREVIEW);
        advance(run);
    }
}

static void begin_round(struct declare_run *run)
{
    run->plan = (struct declare_plan){.changes = 0};
    if (run->declaration.prefix[0] == '\0') {
        enter_phase(run, PHASE_PREVIEW);
        advance(run);
    } else {
        list_after(run->request, run->declaration.prefix);
    }
}

void declaration_apply(struct api_request *request)
{
    struct declare_run *run = api_state_alloc(request, sizeof *run, declare_free);
    if (run == NULL) return;
    (void)uv_timer_init(request->api->options.loop, &run->backoff);
    run->backoff.data = run;
    run->request = request;
    run->failed = NO_ITEM;
    run->begun_ms = os_now_ms();
    for (size_t i = 0; i < CALL_SLOTS; i++) {
        run->slots[i].run = run;
        call_init(&run->slots[i].upstream.call, KTH_COMMAND_BYTES_MAX);
    }
    declaration_read(request->body, &request->texts, &run->declaration, &run->fault);
    if (!api_reject_if_invalid(request, &run->fault)) begin_round(run);
}
