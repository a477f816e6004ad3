/* job_read.c - Reads a job's definition in any of the formats of job_format.h. */
#include <stdio.h>
#include <string.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/text.h"
#include "rpc/json/job_format.h"
#include "rpc/json/user_input.h"

/* The order matters, because each format accepts a range of this list. For example, a line accepts
 * the keys before LINE_KEYS. Common keys come first, so they are found quickly and always fit in the
 * error that lists the valid keys. */
enum key {
    WORKER,
    ARGS,
    ARGS_TEXT,
    ARGS_BASE64,
    QUEUE,
    ID,
    PRIORITY,
    AT_MS,
    IN_MS,
    FIRST_OPTION,
    MAX_ATTEMPTS = FIRST_OPTION,
    LEASE_MS,
    TAGS,
    META,
    META_TEXT,
    META_BASE64,
    UNIQUE_KEY,
    UNIQUE_UNTIL,
    UNIQUE_REPLACE,
    AFTER,
    IF_FAILED,
    BATCH,
    GROUP,
    GROUP_LIMIT,
    GROUP_ORDERED,
    RATE_COUNT,
    RATE_PERIOD_MS,
    EXPIRES_AT_MS,
    EXPIRES_IN_MS,
    TRACE,
    LINE_KEYS,
    MEMBER = LINE_KEYS,
    MEMBER_TOKEN,
    HTTP_KEYS,
    UNIQUE_MS = HTTP_KEYS,
    ALL_KEYS
};
static_assert(ALL_KEYS <= FIELDS_MAX, "struct fields must hold every key");

static const char *const keys[ALL_KEYS] = {
    [MAX_ATTEMPTS] = "max_attempts",
    [LEASE_MS] = "lease_ms",
    [TAGS] = "tags",
    [META] = "meta",
    [META_TEXT] = "meta_text",
    [META_BASE64] = "meta_base64",
    [UNIQUE_KEY] = "unique_key",
    [UNIQUE_UNTIL] = "unique_until",
    [UNIQUE_REPLACE] = "unique_replace",
    [AFTER] = "after",
    [IF_FAILED] = "if_failed",
    [BATCH] = "batch",
    [GROUP] = "group",
    [GROUP_LIMIT] = "group_limit",
    [GROUP_ORDERED] = "group_ordered",
    [RATE_COUNT] = "group_rate_count",
    [RATE_PERIOD_MS] = "group_rate_period_ms",
    [EXPIRES_AT_MS] = "expires_at_ms",
    [EXPIRES_IN_MS] = "expires_in_ms",
    [WORKER] = "worker",
    [ARGS] = "args",
    [ARGS_TEXT] = "args_text",
    [ARGS_BASE64] = "args_base64",
    [QUEUE] = "queue",
    [PRIORITY] = "priority",
    [AT_MS] = "schedule_at_ms",
    [IN_MS] = "schedule_in_ms",
    [ID] = "id",
    [TRACE] = "trace",
    [MEMBER] = "member",
    [MEMBER_TOKEN] = "member_token",
    [UNIQUE_MS] = "unique_ms",
};

static bool is_line(enum job_format format)
{
    return format == JOB_FORMAT_LINE || format == JOB_FORMAT_SPOOL || format == JOB_FORMAT_OPTIONS;
}

static void reject(struct fields *fields, enum key key, const char *reason)
{
    field_error_set(&fields->fault, KTH_ERR_INVALID, keys[key], "%s: %s", keys[key], reason);
}

/* Treats the keys from @first to @last as absent. */
static void ignore_keys(struct fields *fields, enum key first, enum key last)
{
    for (enum key key = first; key <= last; key++) {
        fields->values[key] = slice_of(NULL, 0);
    }
}

/* ---- Single values. Each function leaves its target unchanged if the key is absent. ---- */

static void read_text(struct fields *fields, enum key key, size_t bytes_max, struct slice *text)
{
    if (field_is_given(fields, key)) *text = field_text(fields, key, bytes_max);
}

static void read_id(struct fields *fields, enum key key, enum job_format format, struct kth_id *id)
{
    struct slice value = fields->values[key];
    bool is_zero = slice_equal(value, slice_text("\"00000000000000000000000000000000\"")) ||
                   slice_equal(value, slice_text("\"00000000-0000-0000-0000-000000000000\""));
    if (is_zero && is_line(format)) {
        *id = (struct kth_id){{0}};
    } else if (field_is_given(fields, key)) {
        *id = field_id(fields, key);
    }
}

/* Reads the payload at @key, or at the _text or _base64 key that follows it. Dumps and lines have
 * their own notations, which are first converted to the HTTP format. For example, a plain string
 * under a dump's "args" is treated as "args_text". */
static void read_payload(struct fields *fields, enum key key, enum job_format format,
                         struct slice *bytes)
{
    static const char *const base64[] = {"base64"};
    struct slice *values = &fields->values[key];
    struct error ignored;
    bool is_line_meta = is_line(format) && key == META;
    bool is_string = format == JOB_FORMAT_DUMP ||
                     (is_line_meta && values[0].size > 0 && json_type(values[0]) == JSON_TEXT);
    if (is_line_meta && !field_is_given(fields, META_BASE64)) values[2].size = 0;
    if (is_string && values[0].size > 0 && values[1].size == 0 && values[2].size == 0) {
        if (json_type(values[0]) == JSON_TEXT) {
            values[1] = values[0];
        } else if (json_type(values[0]) != JSON_OBJECT ||
                   json_pick(values[0], base64, 1, &values[2], &ignored) != KTH_OK ||
                   values[2].size == 0) {
            reject(fields, key, "expected a string");
        }
        values[0].size = 0;
    }
    (void)field_payload(fields, key, key == META ? KTH_META_MAX : KTH_ARGS_MAX, bytes);
}

/* ---- Options ---- */

static void read_tags(struct fields *fields, struct job_fields *job)
{
    struct json_cursor cursor;
    struct slice item;
    if (!field_is_given(fields, TAGS)) return;
    if (!field_items(fields, TAGS, "expected an array of strings", &cursor)) return;
    job->tag_count = 0;
    while (fields->fault.status == KTH_OK && json_next_item(&cursor, &item)) {
        struct slice tag = field_item_text(fields, TAGS, item);
        if (tag.size == 0 || tag.size > KTH_TAG_MAX || job->tag_count == KTH_TAGS_MAX) {
            field_error_set(&fields->fault, KTH_ERR_INVALID, keys[TAGS],
                            "tags: expected at most %u tags of 1 to %u bytes each", KTH_TAGS_MAX,
                            KTH_TAG_MAX);
            return;
        }
        job->tags[job->tag_count++] = tag;
    }
}

/* Parses "start", "done" or a duration such as "10m". Returns false for any other text. */
static bool parse_until(struct slice text, struct job_unique *unique)
{
    char duration[64] = "";
    bool starts = slice_equal(text, slice_text("start"));
    if (starts || slice_equal(text, slice_text("done"))) {
        unique->until = starts ? KTH_UNIQUE_START : KTH_UNIQUE_DONE;
        unique->span_ms = 0;
        return true;
    }
    if (text.size == 0 || text.size >= sizeof duration) return false;
    memcpy(duration, text.data, text.size);
    unique->until = KTH_UNIQUE_SPAN;
    return strlen(duration) == text.size && user_input_span(duration, &unique->span_ms) &&
           unique->span_ms >= 1 && unique->span_ms <= KTH_DELAY_MS_MAX;
}

static void read_until(struct fields *fields, enum job_format format, struct job_unique *unique)
{
    if (format == JOB_FORMAT_DUMP) {
        field_need(fields, UNIQUE_UNTIL);
        field_need(fields, UNIQUE_MS);
        unique->until =
            (uint8_t)field_number(fields, UNIQUE_UNTIL, KTH_UNIQUE_START, KTH_UNIQUE_SPAN, 0);
        unique->span_ms = field_number(fields, UNIQUE_MS, 0, KTH_DELAY_MS_MAX, 0);
    } else if (!field_is_given(fields, UNIQUE_UNTIL)) {
        if (unique->until == 0) unique->until = KTH_UNIQUE_DONE;
    } else if (json_type(fields->values[UNIQUE_UNTIL]) == JSON_NUMBER) {
        unique->until = KTH_UNIQUE_SPAN;
        unique->span_ms = field_number(fields, UNIQUE_UNTIL, 1, KTH_DELAY_MS_MAX, 0);
    } else if (!parse_until(field_text(fields, UNIQUE_UNTIL, SIZE_MAX), unique)) {
        /* The message offers no number, because Python and Ruby read numbers as seconds. */
        reject(fields, UNIQUE_UNTIL,
               "expected \"start\", \"done\", or a duration such as \"10m\" (at most 10 years)");
    }
}

static void read_unique(struct fields *fields, enum job_format format, struct job_unique *unique)
{
    read_text(fields, UNIQUE_KEY, KTH_KEY_MAX, &unique->key);
    /* If `cluster load` has to drop a job's unique key, it removes only unique_key from the line.
     * Ignore the related keys that remain. */
    if (format == JOB_FORMAT_DUMP && unique->key.data == NULL) return;
    read_until(fields, format, unique);
    unique->replace = field_bool(fields, UNIQUE_REPLACE, unique->replace != 0);
    if (unique->key.data == NULL && (unique->replace != 0 || unique->until != KTH_UNIQUE_DONE)) {
        field_need(fields, UNIQUE_KEY);
    }
}

static void read_after(struct fields *fields, enum job_format format, struct job_fields *job)
{
    struct json_cursor cursor;
    struct slice item;
    if (format == JOB_FORMAT_DUMP) {
        if (field_is_given(fields, AFTER)) field_need(fields, IF_FAILED);
        job->if_failed = (uint8_t)field_number(fields, IF_FAILED, 0, JOB_AFTER_WAIT, 0);
    } else {
        job->if_failed =
            (uint8_t)field_word(fields, IF_FAILED, job_after_failed_names, job->if_failed);
    }
    if (!field_is_given(fields, AFTER)) {
        if (field_is_given(fields, IF_FAILED) && job->after_count == 0) field_need(fields, AFTER);
        return;
    }
    if (!field_items(fields, AFTER, "expected an array of ids", &cursor)) return;
    job->after_count = 0;
    while (fields->fault.status == KTH_OK && json_next_item(&cursor, &item)) {
        if (job->after_count == KTH_AFTER_MAX) {
            field_error_set(&fields->fault, KTH_ERR_INVALID, keys[AFTER],
                            "after: expected at most %u ids", KTH_AFTER_MAX);
            return;
        }
        job->after[job->after_count++] = field_item_id(fields, AFTER, item);
    }
}

static void read_group(struct fields *fields, struct job_group *group)
{
    read_text(fields, GROUP, KTH_GROUP_KEY_MAX, &group->key);
    group->limit =
        (uint32_t)field_number(fields, GROUP_LIMIT, 1, KTH_GROUP_LIMIT_MAX, group->limit);
    group->ordered = field_bool(fields, GROUP_ORDERED, group->ordered);
    if (field_is_given(fields, RATE_COUNT) || field_is_given(fields, RATE_PERIOD_MS)) {
        field_need(fields, RATE_COUNT);
        field_need(fields, RATE_PERIOD_MS);
        group->rate_count =
            (uint32_t)field_number(fields, RATE_COUNT, 1, KTH_GROUP_RATE_COUNT_MAX, 0);
        group->rate_period_ms =
            (uint32_t)field_number(fields, RATE_PERIOD_MS, 1, KTH_GROUP_RATE_PERIOD_MS_MAX, 0);
    }
    if (group->key.size == 0 && !field_is_given(fields, GROUP)) {
        if (group->limit == 0 && !group->ordered && group->rate_count == 0) return;
        reject(fields, GROUP, "is required for a job with a group limit, order or rate");
    } else if (job_group_key_error(group->key) != NULL) {
        reject(fields, GROUP, "expected 1 to 128 bytes of printable UTF-8");
    } else if (group->limit != 0 && group->ordered) {
        reject(fields, GROUP_LIMIT,
               "cannot be combined with group_ordered, which runs one job at a time");
    }
}

/* Reads expires_at_ms and expires_in_ms. If either key is given, the defaults of both are
 * discarded. */
static void read_expiry(struct fields *fields, enum job_format format, struct job_expiry *expiry)
{
    if (!field_is_given(fields, EXPIRES_AT_MS) && !field_is_given(fields, EXPIRES_IN_MS)) return;
    bool was_stored = format == JOB_FORMAT_DUMP || format == JOB_FORMAT_IMPORT;
    expiry->at_ms = field_number(fields, EXPIRES_AT_MS, 1, KTH_TIME_MS_MAX, 0);
    expiry->in_ms = field_number(fields, EXPIRES_IN_MS, 1, KTH_DELAY_MS_MAX, 0);
    if (expiry->at_ms != 0 && expiry->in_ms != 0) {
        reject(fields, EXPIRES_AT_MS, "cannot be combined with expires_in_ms");
    }
    if (!was_stored && user_input_is_seconds(expiry->at_ms)) {
        reject(fields, EXPIRES_AT_MS, USER_INPUT_SECONDS_ERROR);
    }
}

/* A relay's producer has already been told that its job is stored, so an invalid trace must not cost
 * that job. */
static void read_trace(struct fields *fields, enum job_format format, struct slice *trace)
{
    if (fields->fault.status != KTH_OK) return;
    read_text(fields, TRACE, KTH_TRACE_MAX, trace);
    if (format != JOB_FORMAT_SPOOL && format != JOB_FORMAT_OPTIONS) return;
    if (fields->fault.status == KTH_ERR_INVALID) fields->fault.status = KTH_OK;
    if (!text_is_printable_utf8(*trace)) *trace = slice_of(NULL, 0);
}

static void read_options(struct fields *fields, enum job_format format, struct job_fields *job)
{
    struct job_spec *spec = &job->spec;
    /* In a dump, the job of a schedule has 0 for a value that is not set. */
    bool zero_is_unset = format == JOB_FORMAT_DUMP;
    spec->max_attempts = (uint16_t)field_number(fields, MAX_ATTEMPTS, zero_is_unset ? 0 : 1,
                                                KTH_ATTEMPTS_MAX, spec->max_attempts);
    spec->lease_ms = (uint32_t)field_number(fields, LEASE_MS, zero_is_unset ? 0 : KTH_LEASE_MS_MIN,
                                            KTH_LEASE_MS_MAX, spec->lease_ms);
    read_tags(fields, job);
    read_payload(fields, META, format, &job->meta);
    read_unique(fields, format, &job->unique);
    read_id(fields, BATCH, format, &job->batch);
    read_after(fields, format, job);
    read_group(fields, &job->group);
    read_expiry(fields, format, &job->expiry);
    read_trace(fields, format, &job->trace);
}

/* ---- The job ---- */

static void read_spec(struct fields *fields, enum job_format format, struct job_spec *spec)
{
    if (spec->worker.data == NULL) field_need(fields, WORKER);
    bool was_valid = fields->fault.status == KTH_OK;
    read_id(fields, ID, format, &spec->id);
    if (was_valid && fields->fault.status != KTH_OK && format == JOB_FORMAT_HTTP) {
        size_t used = strlen(fields->fault.text);
        (void)snprintf(fields->fault.text + used, sizeof fields->fault.text - used,
                       "; for any other value, use the option key (in HTTP, Idempotency-Key)");
    }
    read_text(fields, WORKER, KTH_WORKER_NAME_MAX, &spec->worker);
    if (field_is_given(fields, QUEUE)) {
        /* Queue names cannot contain spaces, and a cell from a spreadsheet often ends in one. */
        spec->queue = user_input_bare(field_text(fields, QUEUE, SIZE_MAX));
        if (spec->queue.size > KTH_QUEUE_NAME_MAX) {
            field_error_set(&fields->fault, KTH_ERR_INVALID, keys[QUEUE],
                            "queue: must be at most %u bytes", KTH_QUEUE_NAME_MAX);
        }
    }
    read_payload(fields, ARGS, format, &spec->args);
    spec->priority = (uint16_t)field_number(fields, PRIORITY, 0, KTH_PRIORITY_MAX, spec->priority);
}

/* Reads schedule_at_ms and schedule_in_ms. If either key is given, the defaults of both are
 * discarded. */
static void read_schedule(struct fields *fields, struct job_spec *spec)
{
    if (!field_is_given(fields, AT_MS) && !field_is_given(fields, IN_MS)) return;
    spec->schedule_at_ms = field_number(fields, AT_MS, 0, KTH_TIME_MS_MAX, 0);
    spec->schedule_in_ms = field_number(fields, IN_MS, 0, KTH_DELAY_MS_MAX, 0);
    if (user_input_is_seconds(spec->schedule_at_ms)) {
        reject(fields, AT_MS, USER_INPUT_SECONDS_ERROR);
    }
}

static void read_member_lease(struct fields *fields, struct batch_member_lease *lease)
{
    if (!field_is_given(fields, MEMBER) && !field_is_given(fields, MEMBER_TOKEN)) return;
    field_need(fields, MEMBER);
    lease->member = field_id(fields, MEMBER);
    lease->token = field_token(fields, MEMBER_TOKEN);
}

/* A dump always has these keys, so a line without one of them is damaged. */
static void require_dump_keys(struct fields *fields)
{
    static const enum key required[] = {QUEUE, PRIORITY, MAX_ATTEMPTS, LEASE_MS, ARGS};
    for (size_t i = 0; i < sizeof required / sizeof *required; i++) {
        field_need(fields, required[i]);
    }
}

static bool is_array(const struct fields *fields, enum key key)
{
    return field_is_given(fields, key) && json_type(fields->values[key]) == JSON_ARRAY;
}

/* Operators edit dumps before they load them, so values that have no effect are not errors. */
static void ignore_unused_dump_keys(struct fields *fields)
{
    ignore_keys(fields, BATCH, BATCH); /* A dump does not contain the batches themselves. */
    ignore_keys(fields, ARGS_TEXT, ARGS_BASE64);
    ignore_keys(fields, field_is_given(fields, META) ? META_TEXT : META, META_BASE64);
    if (!is_array(fields, TAGS)) ignore_keys(fields, TAGS, TAGS);
    if (!is_array(fields, AFTER)) ignore_keys(fields, AFTER, IF_FAILED);
}

static bool read_job(struct fields *fields, enum job_format format, struct job_fields *job,
                     struct field_error *error_out)
{
    if (format != JOB_FORMAT_OPTIONS) read_spec(fields, format, &job->spec);
    if (format == JOB_FORMAT_HTTP || format == JOB_FORMAT_LINE || format == JOB_FORMAT_SPOOL) {
        read_schedule(fields, &job->spec);
        read_member_lease(fields, &job->member_lease);
    }
    job->has_blank_queue = field_is_given(fields, QUEUE) && job->spec.queue.size == 0;
    read_options(fields, format, job);
    if (fields->texts->failed) {
        /* Discard any earlier error, because running out of memory caused it. */
        fields->fault.status = KTH_OK;
        field_error_set(&fields->fault, KTH_ERR_NOMEM, NULL, "out of memory while reading the job");
    }
    *error_out = fields->fault;
    return fields->fault.status == KTH_OK;
}

/* Starts reading an object that may have only the keys from FIRST_OPTION to TRACE. */
static void init_options(struct fields *fields, struct slice object, struct buffer *texts)
{
    const size_t count = TRACE + 1 - FIRST_OPTION;
    fields_init(fields, object, &keys[FIRST_OPTION], count, texts);
    memmove(&fields->values[FIRST_OPTION], fields->values, count * sizeof *fields->values);
    ignore_keys(fields, WORKER, IN_MS);
    fields->keys = keys;
    fields->count = TRACE + 1;
}

bool job_read(struct slice object, enum job_format format, struct buffer *texts,
              struct job_fields *job, struct field_error *error_out)
{
    struct fields fields;
    KTH_ASSERT(format != JOB_FORMAT_IMPORT);
    if (format == JOB_FORMAT_DUMP) {
        fields_init_shown(&fields, object, keys, ALL_KEYS, texts);
        require_dump_keys(&fields);
        ignore_unused_dump_keys(&fields);
    } else if (format == JOB_FORMAT_OPTIONS) {
        init_options(&fields, object, texts);
    } else {
        fields_init(&fields, object, keys, is_line(format) ? LINE_KEYS : HTTP_KEYS, texts);
    }
    return read_job(&fields, format, job, error_out);
}

bool job_read_imported(struct slice object, struct job_import_parts parts, struct buffer *texts,
                       struct job_fields *job, struct field_error *error_out)
{
    struct fields fields;
    fields_init_shown(&fields, object, keys, HTTP_KEYS, texts);
    ignore_keys(&fields, BATCH, BATCH);
    if (!parts.unique) ignore_keys(&fields, UNIQUE_KEY, UNIQUE_REPLACE);
    if (!parts.after) ignore_keys(&fields, AFTER, IF_FAILED);
    return read_job(&fields, JOB_FORMAT_IMPORT, job, error_out);
}
