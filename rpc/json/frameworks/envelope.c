#include "rpc/json/frameworks/envelope.h"

#include "raft_fsm/base/text.h"
#include "rpc/json/frameworks/php.h"
#include "rpc/json/json_read.h"

#define NONE        slice_of(NULL, 0)
#define SCRATCH_MAX (2 * KTH_ARGS_MAX)
#define ID_MAX      128u
/* Each level of Active Job's arguments is another pass over them, so deeper levels are copied. */
#define SIMPLIFIED_DEPTH 8u

static const char celery[] = "celery";

/* ---- JSON values. An empty slice stands for a missing value. ---- */

static bool is(struct slice value, enum json_type type)
{
    return value.size > 0 && json_type(value) == type;
}

static struct slice parse(struct slice text)
{
    struct slice value;
    struct error ignored;
    return text.size > 0 && json_check(text, JSON_DEPTH, &value, &ignored) == KTH_OK ? value : NONE;
}

static struct slice member(struct slice object, const char *name)
{
    struct json_cursor cursor;
    struct slice key;
    struct slice value;
    if (!is(object, JSON_OBJECT)) return NONE;
    json_members(object, &cursor);
    while (json_next_member(&cursor, &key, &value)) {
        if (json_key_is(key, name)) return value;
    }
    return NONE;
}

static bool is_one_of(struct slice text, const char *const *words)
{
    while (*words != NULL && !json_key_is(text, *words)) {
        words++;
    }
    return *words != NULL;
}

static void put(struct buffer *to, struct slice text)
{
    buffer_put(to, text.data, text.size);
}

/* Decodes @value into @to if it is a printable string that fits. Otherwise empties @to. */
static bool read_name(struct slice value, struct buffer *to)
{
    buffer_clear(to);
    if (is(value, JSON_TEXT) &&
        !(json_text(value, to) && text_is_printable_utf8(buffer_slice(to)))) {
        buffer_clear(to);
    }
    return to->size > 0;
}

static bool recognize(struct envelope *envelope, const char *framework, struct slice name,
                      struct slice id)
{
    if (!read_name(name, &envelope->name)) return false;
    (void)read_name(id, &envelope->id);
    envelope->framework = framework;
    return true;
}

/* ---- Celery ---- */

/* Writes the positional arguments, and the keyword arguments unless they are empty. */
static void put_celery_args(const struct slice parts[2], struct buffer *to)
{
    static const char empty[] = " {}";
    for (size_t i = 0; i < 2 && parts[i].size > 0; i++) {
        size_t start = to->size;
        if (i > 0) buffer_put_u8(to, ' ');
        if (is(parts[i], JSON_TEXT)) {
            (void)json_text(parts[i], to);
        } else {
            put(to, parts[i]);
        }
        if (to->size - start == strlen(empty) &&
            memcmp(to->data + start, empty, strlen(empty)) == 0) {
            to->size = start;
        }
    }
}

/* Prefers the headers argsrepr and kwargsrepr to the body, because they work with every serializer,
 * and because applications override them to hide secrets. */
static void read_celery(struct envelope *envelope, struct slice root, struct slice headers)
{
    struct buffer decoded;
    struct json_cursor cursor;
    struct slice parts[2] = {member(headers, "argsrepr"), member(headers, "kwargsrepr")};
    struct slice body = member(root, "body");
    if (!is(body, JSON_TEXT) || !is(member(root, "properties"), JSON_OBJECT)) return;
    buffer_init(&decoded, SCRATCH_MAX);
    bool needs_body = !is(parts[0], JSON_TEXT);
    body = needs_body && json_base64(body, &decoded) ? parse(buffer_slice(&decoded)) : NONE;
    if (is(body, JSON_ARRAY)) {
        json_items(body, &cursor);
        (void)json_next_item(&cursor, &parts[0]);
        if (!is(parts[1], JSON_TEXT)) (void)json_next_item(&cursor, &parts[1]);
    } else if (is(body, JSON_OBJECT)) { /* Protocol 1 has everything in the body. */
        headers = body;
        parts[0] = member(body, "args");
        parts[1] = member(body, "kwargs");
    }
    if (recognize(envelope, celery, member(headers, "task"), member(headers, "id"))) {
        put_celery_args(parts, &envelope->args);
    }
    buffer_release(&decoded);
}

/* ---- Laravel ---- */

/* Writes the properties of the job's object, or @data itself if the job is encrypted or has none. */
static void put_laravel_args(struct slice data, struct buffer *to)
{
    struct buffer serialized;
    const struct slice command = member(data, "command");
    buffer_init(&serialized, SCRATCH_MAX);
    if (!is(command, JSON_TEXT) || !json_text(command, &serialized) ||
        !php_to_json(buffer_slice(&serialized), to)) {
        put(to, data);
    }
    buffer_release(&serialized);
}

/* ---- Active Job ---- */

#define SERIALIZER(type) "ActiveJob::Serializers::" type "Serializer"

/* Returns a record's GlobalID, or the value of a type that is clear without its name, or @value. */
static struct slice unwrap(struct slice value)
{
    static const char *const plain[] = {SERIALIZER("Symbol"),       SERIALIZER("Module"),
                                        SERIALIZER("BigDecimal"),   SERIALIZER("Date"),
                                        SERIALIZER("DateTime"),     SERIALIZER("Time"),
                                        SERIALIZER("TimeWithZone"), NULL};
    const struct slice type = member(value, "_aj_serialized");
    bool is_plain = is(type, JSON_TEXT) && is_one_of(slice_of(type.data + 1, type.size - 2), plain);
    const struct slice inner = member(value, is_plain ? "value" : "_aj_globalid");
    return inner.size > 0 ? inner : value;
}

/* NOLINTNEXTLINE(misc-no-recursion): SIMPLIFIED_DEPTH bounds the recursion */
static void put_active_job_args(struct slice value, unsigned depth, struct buffer *to)
{
    static const char *const internal[] = {"_aj_symbol_keys", "_aj_ruby2_keywords",
                                           "_aj_hash_with_indifferent_access", NULL};
    struct json_cursor cursor;
    struct slice key;
    const char *comma = "";
    value = unwrap(value);
    bool is_object = is(value, JSON_OBJECT);
    if (depth == SIMPLIFIED_DEPTH || !(is_object || is(value, JSON_ARRAY))) {
        put(to, value);
        return;
    }
    buffer_put_u8(to, value.data[0]);
    (is_object ? json_members : json_items)(value, &cursor);
    while (is_object ? json_next_member(&cursor, &key, &value) : json_next_item(&cursor, &value)) {
        if (is_object && is_one_of(key, internal)) continue;
        put(to, slice_text(comma));
        comma = ", ";
        if (is_object) {
            buffer_put_u8(to, '"');
            put(to, key);
            put(to, slice_text("\": "));
        }
        put_active_job_args(value, depth + 1, to);
    }
    buffer_put_u8(to, is_object ? '}' : ']');
}

/* ---- Any framework ---- */

static void read_object(struct envelope *envelope, struct slice root, bool needs_args)
{
    enum { HEADERS, DISPLAY_NAME, JOB, UUID, DATA, JOB_CLASS, JOB_ID, ARGUMENTS, COUNT };
    static const char *const keys[COUNT] = {"headers", "displayName", "job",    "uuid",
                                            "data",    "job_class",   "job_id", "arguments"};
    struct slice at[COUNT];
    struct error ignored;
    if (!is(root, JSON_OBJECT) || json_pick(root, keys, COUNT, at, &ignored) != KTH_OK) return;
    if (is(at[ARGUMENTS], JSON_ARRAY) &&
        recognize(envelope, "active_job", at[JOB_CLASS], at[JOB_ID])) {
        if (needs_args) put_active_job_args(at[ARGUMENTS], 0, &envelope->args);
    } else if (is(at[JOB], JSON_TEXT) && at[DATA].size > 0 &&
               recognize(envelope, "laravel", at[DISPLAY_NAME], at[UUID])) {
        if (needs_args) put_laravel_args(at[DATA], &envelope->args);
    } else if (is(at[HEADERS], JSON_OBJECT)) {
        read_celery(envelope, root, at[HEADERS]);
    }
}

/* Initializes @envelope from @body. Without @needs_args, only Celery's arguments are decoded. */
static void decode(struct envelope *envelope, struct slice body, bool needs_args)
{
    struct buffer decoded;
    envelope->framework = NULL;
    buffer_init(&envelope->name, KTH_WORKER_NAME_MAX);
    buffer_init(&envelope->id, ID_MAX);
    buffer_init(&envelope->args, SCRATCH_MAX);
    buffer_init(&decoded, SCRATCH_MAX);
    /* By default, Celery encodes the envelope as base64, in which {" becomes "ey". */
    if (body.size > 2 && memcmp(body.data, "ey", 2) == 0 && base64_read(body, &decoded)) {
        body = buffer_slice(&decoded);
    }
    if (body.size > 0 && body.data[0] == '{') read_object(envelope, parse(body), needs_args);
    buffer_release(&decoded);
}

/* Returns the part of a job's @args that may be an envelope. */
static struct slice body_of(struct slice options, struct slice args)
{
    struct slice meta = NONE;
    uint64_t size;
    if (args.size == 0) return args;
    if (!job_options_are_message(options)) {
        return slice_contains(args, slice_text("\"job_class\"")) ? args : NONE;
    }
    /* Large message attributes follow the body; see rpc/sqs/format/outgoing.h. */
    (void)job_option_find(options, JOB_OPTION_META, &meta);
    bool has_size = json_u64(member(member(parse(meta), "sqs"), "body"), &size);
    return has_size && size < args.size ? slice_of(args.data, size) : args;
}

void envelope_init(struct envelope *envelope, struct slice options, struct slice args)
{
    struct buffer *text = &envelope->args;
    decode(envelope, body_of(options, args), true);
    if (!text->failed && text->size <= ENVELOPE_ARGS_MAX) return;
    text->size = text_cut(buffer_slice(text), ENVELOPE_ARGS_MAX - 3);
    text->failed = false;
    put(text, slice_text("..."));
}

void envelope_release(struct envelope *envelope)
{
    buffer_release(&envelope->name);
    buffer_release(&envelope->id);
    buffer_release(&envelope->args);
}

static void add_unless_empty(struct json_out *out, const char *key, struct slice text)
{
    if (text.size > 0) json_add_text(out, key, text);
}

void envelope_json(struct json_out *out, struct slice options, struct slice args)
{
    struct envelope envelope;
    uint8_t label[KTH_WORKER_NAME_MAX];
    add_unless_empty(out, "task", job_label(options, NONE, label));
    envelope_init(&envelope, options, args);
    if (envelope.framework != NULL) {
        json_add_text(out, "framework", slice_text(envelope.framework));
        add_unless_empty(out, "task_id", buffer_slice(&envelope.id));
        add_unless_empty(out, "task_args", buffer_slice(&envelope.args));
    }
    envelope_release(&envelope);
}

/* Inserts a member at *@offset of @meta and advances the offset, if the member fits. */
static void insert_member(struct buffer *meta, size_t *offset, const char *key, struct slice text)
{
    struct buffer result;
    struct json_out out = {.to = &result, .comma = true, .plain = true};
    if (text.size == 0) return;
    buffer_init(&result, KTH_META_MAX);
    buffer_put(&result, meta->data, *offset);
    json_add_text(&out, key, text);
    buffer_put(&result, meta->data + *offset, meta->size - *offset);
    if (result.failed) {
        buffer_release(&result);
        return;
    }
    *offset += result.size - meta->size;
    buffer_release(meta);
    *meta = result;
}

void envelope_label(struct slice body, struct buffer *meta)
{
    struct envelope envelope;
    size_t offset = job_label_offset(buffer_slice(meta));
    if (offset == 0 || meta->failed) return;
    decode(&envelope, body, false);
    insert_member(meta, &offset, JOB_LABEL_KEY, buffer_slice(&envelope.name));
    if (envelope.framework == celery) {
        struct slice args = buffer_slice(&envelope.args);
        args.size = text_cut(args, ENVELOPE_SEARCH_ARGS_MAX);
        insert_member(meta, &offset, "id", buffer_slice(&envelope.id));
        insert_member(meta, &offset, "args", args);
    }
    envelope_release(&envelope);
}
