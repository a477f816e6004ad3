#include "client/cli/jobs/job_line.h"

#include "client/cli/jobs/job_flags.h"
#include "rpc/json/user_input.h"

#define KEYS_ALL(X)                     \
    X(WORKER, "worker")                 \
    X(ARGS, "args")                     \
    X(ARGS_TEXT, "args_text")           \
    X(ARGS_BASE64, "args_base64")       \
    X(QUEUE, "queue")                   \
    X(PRIORITY, "priority")             \
    X(AT_MS, "schedule_at_ms")          \
    X(IN_MS, "schedule_in_ms")          \
    X(ID, "id")                         \
    X(MAX_ATTEMPTS, "max_attempts")     \
    X(LEASE_MS, "lease_ms")             \
    X(TAGS, "tags")                     \
    X(META, "meta")                     \
    X(META_BASE64, "meta_base64")       \
    X(UNIQUE_KEY, "unique_key")         \
    X(UNIQUE_UNTIL, "unique_until")     \
    X(UNIQUE_REPLACE, "unique_replace") \
    X(AFTER, "after")                   \
    X(IF_FAILED, "if_failed")           \
    X(BATCH, "batch")

enum key {
#define X(name, text) name,
    KEYS_ALL(X)
#undef X
        KEYS
};
#define OPTIONS MAX_ATTEMPTS /* the first of those that job_line_options() takes */

static const char *const keys[KEYS] = {
#define X(name, text) text,
    KEYS_ALL(X)
#undef X
};

struct fields {
    struct line *line;
    struct slice values[KEYS];
    struct error *err;
    bool good; /* @err is empty */
};

/* null is no value, as over HTTP, but for what may be any JSON. */
static bool is_given(const struct fields *fields, enum key key)
{
    bool is_payload = key == META || (key >= ARGS && key <= ARGS_BASE64);
    struct slice value = fields->values[key];
    return value.size > 0 && (is_payload || json_type(value) != JSON_NULL);
}

/* The first fault is the one that is told. */
static void refuse(struct fields *fields, const char *why)
{
    if (fields->good) (void)error_set(fields->err, KTH_ERR_INVALID, "%s", why);
    fields->good = false;
}

static void want(struct fields *fields, enum key key, const char *what)
{
    if (fields->good) {
        (void)error_set(fields->err, KTH_ERR_INVALID, "%s: %s is wanted", keys[key], what);
    }
    fields->good = false;
}

/* Each of these leaves what is there if the line does not say it. */
static void text_take(struct fields *fields, enum key key, const char **text)
{
    if (!is_given(fields, key)) return;
    *text = line_text(fields->line, fields->values[key]);
    if (*text == NULL) want(fields, key, "a string without zeros");
}

/* No queue has blanks in its name, and cells of a table often end in one. */
static void queue_take(struct fields *fields, const char **queue)
{
    struct buffer *memory = &fields->line->memory;
    text_take(fields, QUEUE, queue);
    if (!is_given(fields, QUEUE) || *queue == NULL) return;
    struct slice bare = user_input_bare(slice_text(*queue));
    memory->data[(size_t)(bare.data - memory->data) + bare.size] = '\0';
    *queue = (const char *)bare.data;
}

static uint64_t number_take(struct fields *fields, enum key key, uint64_t number)
{
    static const struct {
        uint64_t low;
        uint64_t high;
        const char *what;
    } ranges[KEYS] = {
        [PRIORITY] = {0, 65535, "a number from 0 to 65535"},
        [MAX_ATTEMPTS] = {1, 65535, "a number from 1 to 65535"},
        [LEASE_MS] = {1000, 86400000, "a number from 1000 to 86400000"},
        [AT_MS] = {1, 253402300799999, "a time in ms since 1970, up to the year 9999,"},
        [IN_MS] = {0, 315360000000, "a number from 0 to 315360000000"},
        [UNIQUE_UNTIL] = {1, 315360000000, "start, done or a time such as 10m"},
    };
    if (!is_given(fields, key)) return number;
    if (!json_whole(fields->values[key], &number) || number < ranges[key].low ||
        number > ranges[key].high) {
        want(fields, key, ranges[key].what);
    }
    return number;
}

static void tags_take(struct fields *fields, const char *tags[KTH_JOB_TAGS_MAX],
                      struct kth_new_job *job)
{
    struct json_cursor cursor;
    struct slice item;
    if (!is_given(fields, TAGS)) return;
    job->tags = tags;
    job->tag_count = 0;
    bool good = json_type(fields->values[TAGS]) == JSON_ARRAY;
    if (good) json_items(fields->values[TAGS], &cursor);
    while (good && json_next_item(&cursor, &item)) {
        good = job->tag_count < KTH_JOB_TAGS_MAX;
        if (!good) break;
        tags[job->tag_count] = line_text(fields->line, item);
        good = tags[job->tag_count++] != NULL;
    }
    if (!good) want(fields, TAGS, "an array of at most 16 strings");
}

/* Any JSON reaches the worker as it is written; a text or bytes reach it without their quotes. */
static void args_take(struct fields *fields, struct kth_new_job *job)
{
    struct buffer *memory = &fields->line->memory;
    size_t begin = memory->size;
    unsigned given = 0;
    for (enum key key = ARGS; key <= ARGS_BASE64; key++) {
        struct slice value = fields->values[key];
        if (!is_given(fields, key)) continue;
        if (++given > 1) {
            refuse(fields, "args, args_text and args_base64 exclude each other");
        } else if (key == ARGS) {
            job->args = value.data;
            job->args_size = value.size;
            continue;
        } else if (json_type(value) != JSON_TEXT ||
                   !(key == ARGS_TEXT ? json_text(value, memory) : json_base64(value, memory))) {
            want(fields, key, key == ARGS_TEXT ? "a string" : "a string of padded base64");
        }
        job->args = memory->data + begin;
        job->args_size = memory->size - begin;
    }
}

static void times_take(struct fields *fields, struct kth_new_job *job)
{
    if (is_given(fields, AT_MS) || is_given(fields, IN_MS)) { /* instead of what all have */
        job->schedule_at_ms = job->schedule_in_ms = 0;
    }
    job->schedule_at_ms = number_take(fields, AT_MS, job->schedule_at_ms);
    job->schedule_in_ms = number_take(fields, IN_MS, job->schedule_in_ms);
    if (user_input_is_seconds(job->schedule_at_ms)) {
        refuse(fields, "schedule_at_ms: " TYPED_SECONDS_WORDS);
    }
    if (job->schedule_at_ms != 0 && job->schedule_in_ms != 0) {
        refuse(fields, "schedule_at_ms and schedule_in_ms exclude each other");
    }
}

static void unique_take(struct fields *fields, struct kth_new_job *job)
{
    const char *until = NULL;
    struct slice value = fields->values[UNIQUE_UNTIL];
    text_take(fields, UNIQUE_KEY, &job->unique_key);
    if (value.size > 0 && json_type(value) == JSON_NUMBER) { /* ms, as over HTTP */
        job->unique_until = KTH_UNIQUE_SPAN;
        job->unique_ms = number_take(fields, UNIQUE_UNTIL, 0);
    } else {
        text_take(fields, UNIQUE_UNTIL, &until);
    }
    if (until != NULL && !job_until_read(NULL, until, job)) {
        want(fields, UNIQUE_UNTIL, "start, done or a time such as 10m");
    }
    if (is_given(fields, UNIQUE_REPLACE)) {
        enum json_type type = json_type(fields->values[UNIQUE_REPLACE]);
        job->unique_replace = type == JSON_TRUE;
        if (type != JSON_TRUE && type != JSON_FALSE) {
            want(fields, UNIQUE_REPLACE, "true or false");
        }
    }
    if (job->unique_key == NULL && (job->unique_replace || job->unique_until != KTH_UNIQUE_DONE)) {
        refuse(fields, "unique_until and unique_replace need a unique_key");
    }
}

static void meta_take(struct fields *fields, struct kth_new_job *job)
{
    struct slice value = fields->values[META];
    struct buffer *memory = &fields->line->memory;
    if (is_given(fields, META_BASE64)) {
        size_t begin = memory->size;
        if (is_given(fields, META)) refuse(fields, "meta and meta_base64 exclude each other");
        if (json_type(fields->values[META_BASE64]) != JSON_TEXT ||
            !json_base64(fields->values[META_BASE64], memory)) {
            want(fields, META_BASE64, "a string of padded base64");
        }
        job->meta = memory->data + begin;
        job->meta_size = memory->size - begin;
        return;
    }
    if (!is_given(fields, META)) return;
    if (json_type(value) != JSON_TEXT ||
        !line_bytes(fields->line, value, &job->meta, &job->meta_size)) {
        want(fields, META, "a string");
    }
}

static void id_take(struct fields *fields, enum key key, struct kth_id *id)
{
    if (!is_given(fields, key)) return;
    const char *text = line_text(fields->line, fields->values[key]);
    if (text == NULL || !kth_id_parse(text, id)) want(fields, key, "one of 32 hex digits");
}

static void after_take(struct fields *fields, struct kth_id after[KTH_AFTER],
                       struct kth_new_job *job)
{
    struct json_cursor cursor;
    struct slice item;
    if (!is_given(fields, AFTER)) return;
    job->after = after;
    job->after_count = 0;
    bool good = json_type(fields->values[AFTER]) == JSON_ARRAY;
    if (good) json_items(fields->values[AFTER], &cursor);
    while (good && json_next_item(&cursor, &item)) {
        const char *id = job->after_count < KTH_AFTER ? line_text(fields->line, item) : NULL;
        good = id != NULL && kth_id_parse(id, &after[job->after_count++]);
    }
    if (!good) want(fields, AFTER, "an array of at most 64 ids");
}

static void chain_take(struct fields *fields, struct job_line *line, struct kth_new_job *job)
{
    const char *rule = NULL;
    after_take(fields, line->after, job);
    text_take(fields, IF_FAILED, &rule);
    if (rule != NULL && !job_if_failed_read(rule, &job->if_failed)) {
        want(fields, IF_FAILED, "cancel, run or wait");
    }
    if (rule != NULL && job->after_count == 0) refuse(fields, "if_failed needs after");
    id_take(fields, BATCH, &job->batch);
}

static void options_take(struct fields *fields, struct job_line *line, struct kth_new_job *job)
{
    job->max_attempts = (uint16_t)number_take(fields, MAX_ATTEMPTS, job->max_attempts);
    job->lease_ms = (uint32_t)number_take(fields, LEASE_MS, job->lease_ms);
    tags_take(fields, line->tags, job);
    meta_take(fields, job);
    unique_take(fields, job);
    chain_take(fields, line, job);
}

static enum kth_status line_end(struct job_line *line, const struct fields *fields)
{
    if (fields->good) return KTH_OK;
    line_close(&line->line);
    return fields->err->status;
}

enum kth_status job_line_open(struct job_line *line, struct slice text, struct kth_new_job *job,
                              struct error *err)
{
    struct fields fields = {.line = &line->line, .err = err, .good = true};
    enum kth_status status = line_open(&line->line, text, err);
    if (status != KTH_OK) return status;
    fields.good = json_fields(line->line.object, keys, KEYS, fields.values, err) == KTH_OK;
    if (fields.good) {
        text_take(&fields, WORKER, &job->worker);
        queue_take(&fields, &job->queue);
        args_take(&fields, job);
        job->priority = (uint16_t)number_take(&fields, PRIORITY, job->priority);
        times_take(&fields, job);
        options_take(&fields, line, job);
        if (job->worker == NULL) refuse(&fields, "worker: is missing");
        id_take(&fields, ID, &job->id);
    }
    return line_end(line, &fields);
}

enum kth_status job_line_options(struct job_line *line, struct slice text, struct kth_new_job *job,
                                 struct error *err)
{
    struct fields fields = {.line = &line->line, .err = err, .good = true};
    enum kth_status status = line_open(&line->line, text, err);
    if (status != KTH_OK) return status;
    fields.good = json_fields(line->line.object, keys + OPTIONS, KEYS - OPTIONS,
                              fields.values + OPTIONS, err) == KTH_OK;
    if (fields.good) options_take(&fields, line, job);
    return line_end(line, &fields);
}

void job_line_close(struct job_line *line)
{
    line_close(&line->line);
}
