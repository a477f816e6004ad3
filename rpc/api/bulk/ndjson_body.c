#include "rpc/api/bulk/ndjson_body.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/limits.h"
#include "raft_fsm/command/command.h"
#include "rpc/api/api_internal.h"
#include "rpc/api/bulk/upload_line.h"
#include "rpc/api/parse/new_job.h"
#include "rpc/client/call_jobs.h"
#include "rpc/client/os.h"
#include "rpc/json/json_read.h"
#include "rpc/json/user_input.h"

#define GROUPS         8u
#define GROUPS_USUAL   4u /* The language packages send up to 4 MiB per request. */
#define GROUP_BYTES    (1024u * 1024)
#define ERRORS_MAX     1000u
#define STORED_IDS_MAX 1000u
#define LISTED_MAX     1000u
#define LINE_BYTES_MAX REQUEST_BODY_MAX

struct stored_id {
    uint64_t line;
    struct kth_id id;
};

struct ndjson_body {
    struct ndjson_line line;
    const struct ndjson_kind *kind;
    struct buffer partial; /* The start of an incomplete line. */
    struct buffer waiting; /* Input that arrived while no group was free to take more lines. */
    struct ndjson_group groups[GROUPS];
    struct ndjson_group *group; /* The group being filled, or NULL. */
    uint32_t sent;
    bool skipping; /* Discarding the rest of an oversized line. */
    bool ended;
    bool responded; /* The response has been sent. */
    uint64_t new_count;
    uint64_t exists_count;
    uint64_t refused_count;
    uint64_t skipped_count; /* Imported jobs that were skipped because they had already finished. */
    struct buffer errors;
    struct json_out errors_out;
    uint32_t error_count;
    struct buffer stored_ids; /* Holds a struct stored_id for each line that got a scoped id. */
    struct buffer listed[NDJSON_LISTS]; /* The ids in each list. */
    uint64_t timeout_ms;                /* Timeout of each command, not of the whole request. */

    struct upload_line *uploads; /* NULL unless the body starts with a command of GROUP_BYTES. */
    struct upload upload;
    uv_timer_t expiry; /* Runs while the upload waits to start. */
    uint32_t held;     /* The first groups, which are complete and wait for the start. */
    bool is_serial;    /* The commands wait for each other; see call_sequence.h. */
};

static void leave_uploads(struct ndjson_body *lines);

static void lines_free(void *handler_state)
{
    struct ndjson_body *lines = handler_state;
    for (size_t i = 0; i < GROUPS; i++) {
        node_conn_cancel(&lines->groups[i].upstream);
        call_release(&lines->groups[i].upstream.call);
        buffer_release(&lines->groups[i].fallback);
    }
    buffer_release(&lines->partial);
    buffer_release(&lines->waiting);
    buffer_release(&lines->line.texts);
    buffer_release(&lines->line.memory);
    buffer_release(&lines->errors);
    buffer_release(&lines->stored_ids);
    for (size_t i = 0; i < NDJSON_LISTS; i++) {
        buffer_release(&lines->listed[i]);
    }
    if (lines->uploads == NULL) {
        free(lines);
    } else {
        leave_uploads(lines);
    }
}

/* ---- Response ---- */

void ndjson_reject_line(struct ndjson_body *lines, uint64_t number, const struct problem *problem)
{
    lines->refused_count++;
    if (++lines->error_count > ERRORS_MAX) return;
    json_open_object(&lines->errors_out);
    json_add_u64(&lines->errors_out, "line", number);
    problem_put(problem, &lines->errors_out);
    json_close_object(&lines->errors_out);
}

void ndjson_report(struct ndjson_body *lines, enum ndjson_list list, const struct kth_id *id)
{
    struct buffer *ids = &lines->listed[list];
    if (ids->size < LISTED_MAX * sizeof *id) buffer_put(ids, id, sizeof *id);
}

static void put_listed(struct json_out *out, const char *key, const struct buffer *ids)
{
    struct kth_id id;
    if (ids->size == 0) return;
    json_add_array(out, key);
    for (size_t at = 0; at < ids->size; at += sizeof id) {
        memcpy(&id, ids->data + at, sizeof id);
        json_put_id(out, &id);
    }
    json_close_array(out);
}

void ndjson_report_stored_id(struct ndjson_body *lines, uint64_t number, const struct kth_id *id)
{
    const struct stored_id stored = {.line = number, .id = *id};
    bool is_shown = lines->stored_ids.size < STORED_IDS_MAX * sizeof stored;
    if (is_shown) buffer_put(&lines->stored_ids, &stored, sizeof stored);
}

static void put_stored_ids(const struct ndjson_body *lines, struct json_out *out)
{
    struct stored_id stored;
    if (lines->stored_ids.size == 0) return;
    json_add_array(out, "ids");
    for (size_t at = 0; at < lines->stored_ids.size; at += sizeof stored) {
        memcpy(&stored, lines->stored_ids.data + at, sizeof stored);
        json_open_object(out);
        json_add_u64(out, "line", stored.line);
        json_add_id(out, "id", &stored.id);
        json_close_object(out);
    }
    json_close_array(out);
}

static void respond(struct ndjson_body *lines)
{
    lines->responded = true;
    struct json_out *out = api_object(lines->line.request);
    json_add_u64(out, "new", lines->new_count);
    json_add_u64(out, "exists", lines->exists_count);
    json_add_u64(out, "refused", lines->refused_count);
    json_add_u64(out, "ended", lines->skipped_count);
    json_close_array(&lines->errors_out);
    json_add_raw(out, "errors", buffer_slice(&lines->errors));
    put_stored_ids(lines, out);
    put_listed(out, "cancelled", &lines->listed[NDJSON_CANCELLED]);
    put_listed(out, "without_key", &lines->listed[NDJSON_WITHOUT_KEY]);
    api_respond_object(lines->line.request, lines->refused_count > 0 ? 207 : 200);
}

/* Aborts the whole request, because the cluster could not process a command or memory ran out. */
static void abort_request(struct ndjson_body *lines, enum kth_status status, const char *message)
{
    char text[CALL_ERROR_SIZE + 160];
    unsigned long long done = lines->new_count + lines->exists_count + lines->refused_count;
    lines->responded = true;
    lines->upload.wanted = 0;
    (void)snprintf(text, sizeof text,
                   "%s; %llu lines were processed. Resend the whole body, with the same job ids or "
                   "the same Idempotency-Key to avoid duplicates",
                   message, done);
    api_reject(lines->line.request, status, NULL, text);
}

void ndjson_abort_bad_result(struct ndjson_body *lines)
{
    abort_request(lines, KTH_ERR_UNKNOWN, "the node's response cannot be decoded");
}

/* Aborts the request if a buffer failed to grow, so that no line is dropped silently. */
static void check_memory(struct ndjson_body *lines)
{
    bool is_short = lines->partial.failed || lines->waiting.failed || lines->errors.failed ||
                    lines->stored_ids.failed || lines->listed[NDJSON_CANCELLED].failed ||
                    lines->listed[NDJSON_WITHOUT_KEY].failed;
    if (is_short && !lines->responded) abort_request(lines, KTH_ERR_NOMEM, "out of memory");
}

/* ---- Groups ---- */

static struct ndjson_group *free_group(struct ndjson_body *lines)
{
    for (size_t i = lines->held; i < GROUPS; i++) {
        if (lines->groups[i].upstream.channel != NULL) continue;
        struct ndjson_group *group = &lines->groups[i];
        (void)node_conn_reset(&group->upstream);
        buffer_clear(&group->fallback);
        group->count = 0;
        group->needs_follow_up = group->forbids_fallback = false;
        return group;
    }
    return NULL;
}

/* Returns true if @status means that the lines in the command are at fault, not the cluster. */
static bool is_line_error(enum kth_status status)
{
    return status != KTH_OK && problem_code(status) < 500;
}

/* Replaces the group's command with its fallback and returns true, if the user lacks a permission. */
static bool fall_back(struct ndjson_group *group)
{
    struct call *call = &group->upstream.call;
    if (call->status != KTH_ERR_REFUSED || group->forbids_fallback || group->fallback.size == 0) {
        return false;
    }
    const struct buffer rejected = call->command;
    call->command = group->fallback;
    group->fallback = rejected;
    buffer_clear(&group->fallback);
    return true;
}

/* Records the outcome of the group's lines. Returns true if the group has a follow-up command. */
static bool record_results(struct ndjson_group *group)
{
    struct ndjson_body *lines = group->lines;
    const struct call *call = &group->upstream.call;
    const struct problem problem = {.status = call->status, .detail = slice_text(call->message)};
    if (call->status == KTH_OK && lines->kind->take != NULL) return lines->kind->take(lines, group);
    for (uint32_t i = 0; i < group->count; i++) {
        if (call->status == KTH_OK) {
            lines->new_count++;
        } else {
            ndjson_reject_line(lines, group->numbers[i], &problem);
        }
    }
    return false;
}

static void take_lines(struct ndjson_body *lines, struct slice bytes);

static void finish(struct ndjson_body *lines);

static void on_group(struct call *call);

static void start_uploads(const struct upload_line *uploads);

static void set_sent(struct ndjson_body *lines, uint32_t sent)
{
    lines->sent = sent;
    lines->upload.sent = sent;
    if (sent == 0) return;
    if (!lines->ended && sent < GROUPS_USUAL) lines->upload.sent = GROUPS_USUAL;
    if (lines->is_serial) lines->upload.sent = 1;
}

/* Returns true if the submitted @group may have to wait for its predecessor. */
static bool is_dependent(const struct ndjson_group *group)
{
    if (group == group->lines->groups || group[-1].upstream.channel == NULL) return false;
    const struct call_order *order = &group->upstream.call.order;
    return order->has_dependencies ||
           call_jobs_keys_overlap(&order->keys, &group[-1].upstream.call.order.keys);
}

static void submit(struct ndjson_group *group)
{
    struct ndjson_body *lines = group->lines;
    struct call *call = &group->upstream.call;
    call->owner = group;
    call->done = on_group;
    call->from = lines->line.request->client;
    call->deadline_ms = os_now_ms() + lines->timeout_ms;
    /* Ordered commands queue behind all other uploads, which a lone last command need not do. */
    if (!lines->ended || lines->sent > 0 || lines->held > 1) {
        api_keep_order(lines->line.request, call);
    }
    if (node_conn_submit(&lines->line.request->api_client->node_conn, &group->upstream, false)) {
        if (is_dependent(group)) lines->is_serial = true;
        set_sent(lines, lines->sent + 1);
        return;
    }
    abort_request(lines, KTH_ERR_OVERLOADED, "too many requests are waiting on this node");
}

static void on_group(struct call *call)
{
    struct ndjson_group *group = call->owner;
    struct ndjson_body *lines = group->lines;
    node_conn_finished(&group->upstream);
    set_sent(lines, lines->sent - 1);
    if (lines->uploads != NULL) {
        uint64_t sent_ms = call->deadline_ms - lines->timeout_ms;
        if (call->status == KTH_OK) upload_line_note_result(lines->uploads, sent_ms, os_now_ms());
        start_uploads(lines->uploads);
    }
    if (lines->responded) return;
    if (call->status != KTH_OK && !is_line_error(call->status)) {
        abort_request(lines, call->status, call->message);
        return;
    }
    if (fall_back(group) || record_results(group)) {
        call_reset(call);
        submit(group);
        return;
    }
    struct buffer waiting = lines->waiting;
    buffer_init(&lines->waiting, LINE_BYTES_MAX * 2);
    take_lines(lines, buffer_slice(&waiting));
    buffer_release(&waiting);
    finish(lines);
    if (!lines->responded) exchange_resume(lines->line.request->exchange);
}

/* ---- Uploads of several large commands ---- */

static void start_uploads(const struct upload_line *uploads)
{
    struct upload *upload = NULL;
    while ((upload = upload_line_next(uploads, os_now_ms())) != NULL) {
        struct ndjson_body *lines = RING_OWNER(upload, struct ndjson_body, upload);
        upload->wanted = 0;
        (void)uv_timer_stop(&lines->expiry);
        for (uint32_t i = 0; i < lines->held && !lines->responded; i++) {
            submit(&lines->groups[i]);
        }
        lines->held = 0;
    }
}

static void on_expiry(uv_timer_t *timer)
{
    struct ndjson_body *lines = timer->data;
    if (!lines->responded) abort_request(lines, KTH_ERR_TIMEOUT, "timed out behind other uploads");
}

/* Returns the line of the request's access token, or a new one. Returns NULL if allocation fails. */
static struct upload_line *find_uploads(const struct api_request *request)
{
    const struct ring *requests = &request->api->requests;
    for (struct ring *at = requests->previous; at != requests; at = at->previous) {
        const struct api_request *other = RING_OWNER(at, struct api_request, link);
        if (other->free_state != lines_free || other->api_client != request->api_client) continue;
        const struct ndjson_body *lines = other->handler_state;
        if (lines->uploads != NULL) return lines->uploads;
    }
    struct upload_line *uploads = calloc(1, sizeof *uploads);
    if (uploads != NULL) ring_init(&uploads->uploads);
    return uploads;
}

static void join_uploads(struct ndjson_body *lines)
{
    lines->uploads = find_uploads(lines->line.request);
    if (lines->uploads == NULL) return;
    lines->upload.wanted = GROUPS_USUAL;
    lines->upload.due_ms = os_now_ms() + lines->timeout_ms;
    ring_add(&lines->uploads->uploads, &lines->upload.link);
    (void)uv_timer_init(lines->line.request->api->options.loop, &lines->expiry);
    lines->expiry.data = lines;
    (void)uv_timer_start(&lines->expiry, on_expiry, lines->timeout_ms, 0);
}

static void on_expiry_closed(uv_handle_t *handle)
{
    free(handle->data);
}

/* Passes the turn on, and frees @lines once its timer has closed. */
static void leave_uploads(struct ndjson_body *lines)
{
    ring_remove(&lines->upload.link);
    start_uploads(lines->uploads);
    if (ring_is_empty(&lines->uploads->uploads)) free(lines->uploads);
    uv_close((uv_handle_t *)&lines->expiry, on_expiry_closed);
}

static void send_group(struct ndjson_body *lines)
{
    struct ndjson_group *group = lines->group;
    if (group->count == 0) return;
    lines->group = NULL;
    struct call_sequence *sequence = &lines->line.request->sequence;
    bool is_full = group->upstream.call.command.size >= GROUP_BYTES;
    if (sequence->length == 0 && is_full && !lines->ended) join_uploads(lines);
    call_sequence_add(sequence, &group->upstream.call);
    if (lines->upload.wanted == 0) {
        submit(group);
        return;
    }
    lines->held++;
    if (lines->ended || lines->held > GROUPS_USUAL) lines->upload.wanted = lines->held;
    start_uploads(lines->uploads);
}

/* ---- Lines ---- */

static void take_line(struct ndjson_body *lines, struct slice line)
{
    struct field_error fault = {.status = KTH_OK};
    struct error err;
    struct slice value;
    struct ndjson_group *group = lines->group;
    struct buffer *command = &group->upstream.call.command;
    lines->line.needs_follow_up = lines->line.forbids_fallback = false;
    lines->line.is_generated = false;
    lines->line.fallback = &group->fallback;
    buffer_clear(&lines->line.texts);
    buffer_clear(&lines->line.memory);
    bool good = buffer_reserve(&lines->line.texts, line.size + 1) &&
                buffer_reserve(&lines->line.memory, line.size + NEW_JOB_MEMORY);
    if (!good) {
        field_error_set(&fault, KTH_ERR_NOMEM, NULL, "out of memory");
    } else if (json_check(user_input_bare(line), JSON_DEPTH, &value, &err) != KTH_OK) {
        field_error_set(&fault, KTH_ERR_FORMAT, NULL, "%s", err.text);
    } else if (lines->kind->add(&lines->line, value, command, &fault)) {
        group->is_generated[group->count] = lines->line.is_generated;
        group->numbers[group->count++] = lines->line.number;
        bool is_full = group->count == lines->kind->group_max || command->size >= GROUP_BYTES;
        group->needs_follow_up = lines->line.needs_follow_up;
        if (lines->line.forbids_fallback) group->forbids_fallback = true;
        if (is_full || group->needs_follow_up) send_group(lines);
        return;
    }
    if (fault.status == KTH_OK) {
        lines->skipped_count++;
        return;
    }
    const struct problem problem = {
        .status = fault.status, .field = fault.field, .detail = slice_text(fault.text)};
    ndjson_reject_line(lines, lines->line.number, &problem);
}

static bool is_blank(struct slice line)
{
    for (size_t i = 0; i < line.size; i++) {
        if (line.data[i] != ' ' && line.data[i] != '\t' && line.data[i] != '\r') return false;
    }
    return true;
}

static void end_line(struct ndjson_body *lines, struct slice line)
{
    lines->line.number++;
    if (lines->skipping) {
        const struct problem problem = {.status = KTH_ERR_TOO_LARGE,
                                        .detail = slice_text("the line is longer than 4 MiB")};
        ndjson_reject_line(lines, lines->line.number, &problem);
        lines->skipping = false;
    } else if (!is_blank(line)) {
        take_line(lines, line);
    }
    buffer_clear(&lines->partial);
}

/* Buffers part of an incomplete line. */
static void buffer_partial(struct ndjson_body *lines, struct slice bytes)
{
    if (!lines->skipping && bytes.size > LINE_BYTES_MAX - lines->partial.size) {
        lines->skipping = true;
        buffer_release(&lines->partial);
    }
    if (!lines->skipping) buffer_put(&lines->partial, bytes.data, bytes.size);
    check_memory(lines);
}

/* Adds the complete lines in @bytes to commands until no group is free, and buffers the remaining
 * input. */
static void take_lines(struct ndjson_body *lines, struct slice bytes)
{
    while (bytes.size > 0 && !lines->responded) {
        const uint8_t *end = memchr(bytes.data, '\n', bytes.size);
        if (end == NULL) {
            buffer_partial(lines, bytes);
            return;
        }
        if (lines->group == NULL) lines->group = free_group(lines);
        if (lines->group == NULL) {
            buffer_put(&lines->waiting, bytes.data, bytes.size);
            return;
        }
        size_t size = (size_t)(end - bytes.data);
        if (lines->partial.size > 0 || lines->skipping) {
            buffer_partial(lines, slice_of(bytes.data, size));
            if (!lines->responded) end_line(lines, buffer_slice(&lines->partial));
        } else {
            end_line(lines, slice_of(bytes.data, size));
        }
        bytes = slice_of(end + 1, bytes.size - size - 1);
    }
}

/* After the end of the body, sends the last group and responds once no command is in flight. */
static void finish(struct ndjson_body *lines)
{
    check_memory(lines);
    if (!lines->ended || lines->responded || lines->waiting.size > 0) return;
    if (lines->partial.size > 0 || lines->skipping) {
        if (lines->group == NULL) lines->group = free_group(lines);
        if (lines->group == NULL) return;
        end_line(lines, buffer_slice(&lines->partial));
    }
    if (lines->group != NULL) send_group(lines);
    if (lines->sent == 0 && lines->held == 0 && !lines->responded) respond(lines);
}

static bool on_piece(struct exchange *exchange, struct slice piece)
{
    struct api_request *request = exchange_data(exchange);
    struct ndjson_body *lines = request->handler_state;
    if (lines->responded) return true;
    if (piece.size == 0) lines->ended = true;
    if (lines->waiting.size > 0) {
        buffer_put(&lines->waiting, piece.data, piece.size);
    } else {
        take_lines(lines, piece);
    }
    finish(lines);
    return lines->waiting.size == 0;
}

void ndjson_count(struct ndjson_body *lines, bool is_new)
{
    if (is_new) {
        lines->new_count++;
    } else {
        lines->exists_count++;
    }
}

void ndjson_begin(struct api_request *request, const struct ndjson_kind *kind)
{
    struct ndjson_body *lines = api_state_alloc(request, sizeof *lines, lines_free);
    if (lines == NULL) return;
    lines->line.request = request;
    lines->kind = kind;
    lines->timeout_ms = request->deadline_ms - os_now_ms();
    buffer_init(&lines->partial, LINE_BYTES_MAX + 1);
    buffer_init(&lines->waiting, LINE_BYTES_MAX * 2);
    buffer_init(&lines->line.texts, LINE_BYTES_MAX + 2);
    buffer_init(&lines->line.memory, LINE_BYTES_MAX + 2 * NEW_JOB_MEMORY);
    buffer_init(&lines->errors, REQUEST_RESPONSE_MAX);
    buffer_init(&lines->stored_ids, STORED_IDS_MAX * sizeof(struct stored_id));
    for (size_t i = 0; i < NDJSON_LISTS; i++) {
        buffer_init(&lines->listed[i], LISTED_MAX * sizeof(struct kth_id));
    }
    json_out_init(&lines->errors_out, &lines->errors);
    json_open_array(&lines->errors_out);
    for (size_t i = 0; i < GROUPS; i++) {
        call_init(&lines->groups[i].upstream.call, KTH_COMMAND_BYTES_MAX);
        buffer_init(&lines->groups[i].fallback, KTH_COMMAND_BYTES_MAX);
        lines->groups[i].lines = lines;
    }
    exchange_stream_body(request->exchange, on_piece);
}
