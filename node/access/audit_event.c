#include "node/access/audit_event.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "node/access/scoped_ids.h"
#include "raft_fsm/command/queries/backup_offsets.h"
#include "rpc/json/user_json.h"

/* An audit event that is being formatted as text or JSON. */
struct line {
    struct json_out *json; /* NULL for text output. */
    bool important;
    char *text; /* A buffer of AUDIT_EVENT_TEXT_SIZE bytes. */
    size_t size;
};

static void put(struct line *line, const char *format, ...) __attribute__((format(printf, 2, 3)));

static void put(struct line *line, const char *format, ...)
{
    size_t capacity = AUDIT_EVENT_TEXT_SIZE - line->size;
    va_list args;
    va_start(args, format);
    int size = vsnprintf(line->text + line->size, capacity, format, args);
    va_end(args);
    if (size < 0) return;
    line->size += (size_t)size < capacity ? (size_t)size : capacity - 1;
}

static void put_name(struct line *line, const char *key, struct slice name)
{
    if (name.size == 0) return;
    if (line->json != NULL) {
        json_add_text(line->json, key, name);
    } else {
        put(line, "%s%s=%.*s", line->size > 0 ? " " : "", key, (int)name.size,
            (const char *)name.data);
    }
}

static void put_number(struct line *line, const char *key, uint64_t number)
{
    if (line->json != NULL) {
        json_add_u64(line->json, key, number);
    } else {
        put(line, " %s=%llu", key, (unsigned long long)number);
    }
}

/* Adds the id of an access token, unless @id is 0. */
static void put_token(struct line *line, const char *key, uint32_t id)
{
    char text[9];
    if (id == 0) return;
    (void)snprintf(text, sizeof(text), "%08x", id);
    put_name(line, key, slice_text(text));
}

static void put_id(struct line *line, const char *key, const struct kth_id *id)
{
    char text[KTH_ID_TEXT_SIZE];
    kth_id_format(id, text);
    /* Events about a job, batch or session are frequent, so the log's rate limit applies to
     * them. */
    line->important = false;
    put_name(line, key, slice_text(text));
}

static void put_user(struct line *line, const struct command_user_set *set)
{
    put_name(line, "name", set->name);
    if (line->json == NULL) return;
    if ((set->what & USER_SET_RIGHTS) != 0) user_json_rights(line->json, set->rights);
    if ((set->what & USER_ADD_TOKEN) != 0) put_token(line, "added", user_token_id(set->hash));
}

/* Adds the fields of commands that act on the cluster as a whole, such as a change to a user. */
static void put_rest(struct line *line, const struct command *command)
{
    switch (command->type) {
    case COMMAND_USER_SET: put_user(line, &command->user_set); break;
    case COMMAND_USER_DELETE:
        put_name(line, "name", command->user_delete.name);
        put_token(line, "revoked", command->user_delete.token);
        break;
    case COMMAND_IMPORT:
        put_number(line, "count", import_count(&command->import));
        put_number(line, "dry_run", command->import.flags & IMPORT_DRY_RUN);
        break;
    case COMMAND_LEVEL: put_number(line, "level", command->level.level); break;
    case QUERY_CHANGE:
        put_number(line, "action", command->query_change.action);
        put_number(line, "node", command->query_change.id);
        break;
    default: break;
    }
}

/* ---- Lists (JSON only, because they do not fit in a text line) ---- */

static void list_id(struct json_out *json, const struct kth_id *id)
{
    char text[KTH_ID_TEXT_SIZE];
    kth_id_format(id, text);
    json_put_text(json, slice_text(text));
}

/* Adds two arrays: the ids of the new jobs, and their queues. If consecutive jobs have the same
 * queue, the queue is listed only once. */
static void list_new_jobs(struct json_out *json, const struct command_enqueue *made)
{
    struct command_enqueue jobs = *made;
    struct job_spec spec;
    struct slice last = {.size = 0};
    enum kth_status validity;
    const char *why;
    json_put_key(json, "jobs");
    json_open_array(json);
    while (enqueue_next(&jobs, &spec, NULL, &validity, &why)) {
        list_id(json, &spec.id);
    }
    json_close_array(json);
    json_put_key(json, "queues");
    json_open_array(json);
    for (jobs = *made; enqueue_next(&jobs, &spec, NULL, &validity, &why);) {
        if (validity != KTH_OK || slice_equal(spec.queue, last)) continue;
        json_put_text(json, spec.queue);
        last = spec.queue;
    }
    json_close_array(json);
}

static void list_finished_jobs(struct json_out *json, struct command_complete items)
{
    struct finish_item item;
    enum kth_status validity;
    const char *why;
    json_put_key(json, "jobs");
    json_open_array(json);
    while (complete_next(&items, &item, &validity, &why)) {
        list_id(json, &item.id);
    }
    json_close_array(json);
}

static void list_claimed(struct json_out *json, const struct command_claim *claim)
{
    json_put_key(json, "queues");
    json_open_array(json);
    for (uint16_t i = 0; i < claim->queue_count; i++) {
        json_put_text(json, claim->queues[i]);
    }
    json_close_array(json);
}

static void put_list(const struct line *line, const struct command *command)
{
    if (line->json == NULL) return;
    struct command_enqueue made = command_new_jobs(command);
    switch (command->type) {
    case COMMAND_ENQUEUE:
    case COMMAND_BATCH_ADD: list_new_jobs(line->json, &made); break;
    case COMMAND_CLAIM: list_claimed(line->json, &command->claim); break;
    case COMMAND_COMPLETE: list_finished_jobs(line->json, command->complete); break;
    default: break;
    }
}

/* Adds the job that a rerun or a manual run of a schedule creates. */
static void put_new_job(const struct line *line, const struct kth_id *id)
{
    if (line->json == NULL) return;
    json_add_array(line->json, "jobs");
    list_id(line->json, id);
    json_close_array(line->json);
}

/* One macro for each value of the `object` column in command_table.h. */
#define PUT_JOB(body, field)      put_id(line, "job", &command->body.field)
#define PUT_JOBS(body, field)     put_list(line, command)
#define PUT_QUEUE(body, field)    put_name(line, "queue", command->body.field)
#define PUT_QUEUES(body, field)   put_list(line, command)
#define PUT_SCHEDULE(body, field) put_name(line, "schedule", command->body.field)
#define PUT_BATCH(body, field)    put_id(line, "batch", &command->body.field)
#define PUT_SESSION(body, field)  put_id(line, "session", &command->body.field)
#define PUT_TOTALS(body, field)   (void)0
#define PUT_NOTHING(body, field)  put_rest(line, command)

/* Returns the type to log. A running job's BATCH_ADD that adds to no batch is a plain enqueue. */
static uint16_t logged_type(const struct command *command)
{
    if (command->type != COMMAND_BATCH_ADD) return command->type;
    struct command_enqueue jobs = command_new_jobs(command);
    struct job_spec spec;
    struct kth_id batch;
    enum kth_status status;
    while (enqueue_next(&jobs, &spec, NULL, &status, NULL)) {
        if (status == KTH_OK && job_batch_find(spec.options, &batch)) return COMMAND_BATCH_ADD;
    }
    return COMMAND_ENQUEUE;
}

static void describe(struct line *line, const struct caller *caller, const struct command *command)
{
    put_name(line, "user", slice_text(caller->name));
    put_token(line, "token", caller->token);
    put_name(line, "client", slice_text(caller->client));
    put_name(line, "command", slice_text(command_info(logged_type(command))->name));
    switch (command->type) {
#define X(type, number, name, body, since, kind, verb, object, field) \
    case type: PUT_##object(body, field); break;
        ALL_TABLES(X)
#undef X
    default: break;
    }
    if (command->type == COMMAND_RERUN) put_new_job(line, &command->rerun.id);
    if (command->type == COMMAND_SCHEDULE_RUN) put_new_job(line, &command->schedule_run.id);
}

/* Restores the id at @offset of @memory, if authorization replaced it with the fallback id. */
static void restore_hidden_id(struct buffer *memory, struct slice sent, size_t offset)
{
    struct kth_id id;
    struct kth_id fallback;
    struct error err;
    if (offset + KTH_ID_BYTES > sent.size || offset + KTH_ID_BYTES > memory->size) return;
    memcpy(id.bytes, sent.data + offset, KTH_ID_BYTES);
    uint8_t *used = memory->data + offset;
    if (memcmp(used, id.bytes, KTH_ID_BYTES) != 0 &&
        scoped_id_unowned(&id, &fallback, &err) == KTH_OK &&
        memcmp(used, fallback.bytes, KTH_ID_BYTES) == 0) {
        memcpy(used, id.bytes, KTH_ID_BYTES);
    }
}

void audit_event_command(const struct authorization *auth, struct buffer *memory,
                         struct command *command_out)
{
    const struct slice sent = auth->command->bytes;
    buffer_init(memory, KTH_COMMAND_BYTES_MAX);
    *command_out = *authorized_command(auth);
    /* No other id of an enqueue is logged, and the ids of new jobs are never hidden. */
    bool enqueues = command_out->type == COMMAND_ENQUEUE || command_out->type == COMMAND_BATCH_ADD;
    if (auth->own.size == 0 || enqueues) return;
    buffer_put(memory, auth->bytes.data, auth->bytes.size);
    if (command_out->type == COMMAND_COMPLETE) {
        struct command_complete items = auth->command->complete;
        struct finish_item item;
        enum kth_status validity;
        const char *why;
        do {
            restore_hidden_id(memory, sent, sent.size - items.items.size);
        } while (complete_next(&items, &item, &validity, &why));
    } else if (command_out->type == COMMAND_ACTIONS) {
        struct command action;
        for (struct slice rest = auth->command->actions.commands; actions_next(&rest, &action);) {
            size_t offset = (size_t)(action.bytes.data - sent.data);
            restore_hidden_id(memory, sent, offset + COMMAND_HEADER_BYTES);
        }
    } else {
        restore_hidden_id(memory, sent, COMMAND_HEADER_BYTES);
    }
    /* If this fails, @command_out keeps the authorized command. */
    (void)command_decode(buffer_slice(memory), command_out, NULL);
}

void audit_event_describe(struct audit_event *event, const struct caller *caller,
                          const struct command *command)
{
    struct line line = {.important = true, .text = event->text};
    event->text[0] = '\0';
    describe(&line, caller, command);
    event->important = line.important;
}

void audit_event_put_json(struct json_out *json, const struct caller *caller,
                          const struct command *command)
{
    struct line line = {.json = json};
    describe(&line, caller, command);
}

bool audit_event_has_outcome(const struct command *command)
{
    bool first = command->type != QUERY_BACKUP || command->query_backup.offset == 0 ||
                 command->query_backup.offset == BACKUP_OFFSET_PENDING;
    return command_is_audited(command->type) && first;
}
