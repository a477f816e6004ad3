#include "rpc/json/job_import.h"

#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/text.h"
#include "rpc/client/values/payload.h"

#define CLUSTER_DIGITS 16u

/* The keys that describe what has happened to the job. job_read() reads its definition. */
enum key {
    ID,
    STATE,
    ATTEMPTS,
    AVAILABLE_AT_MS,
    INSERTED_AT_MS,
    CANCEL_REQUESTED,
    RESULT,
    RESULT_TEXT,
    RESULT_BASE64,
    ERROR,
    CLUSTER,
    RECORD,
    KEYS
};

static_assert(KEYS <= FIELDS_MAX, "struct fields must hold every key");
static const char *const keys[KEYS] = {"id",
                                       "state",
                                       "attempts",
                                       "available_at_ms",
                                       "inserted_at_ms",
                                       "cancel_requested",
                                       "result",
                                       "result_text",
                                       "result_base64",
                                       "error",
                                       "cluster",
                                       "record"};

static struct kth_bytes bytes_from(struct slice slice)
{
    return (struct kth_bytes){.data = slice.data, .size = slice.size};
}

static void reject(struct fields *fields, enum key key, const char *reason)
{
    field_error_set(&fields->fault, KTH_ERR_INVALID, keys[key], "%s: %s", keys[key], reason);
}

bool dump_cluster_read(struct slice value, uint64_t *cluster_id_out)
{
    char digits[CLUSTER_DIGITS + 1] = "";
    if (value.size > 0 && json_type(value) != JSON_NULL) {
        if (value.size != CLUSTER_DIGITS + 2 || json_type(value) != JSON_TEXT) return false;
        memcpy(digits, value.data + 1, CLUSTER_DIGITS);
        if (strspn(digits, "0123456789abcdefABCDEF") != CLUSTER_DIGITS) return false;
    }
    *cluster_id_out = strtoull(digits, NULL, 16);
    return true;
}

/* ---- The job's progress ---- */

/* Returns the bytes of @value, which belongs to @key and must be a string of base64. */
static struct slice read_base64(struct fields *fields, enum key key, struct slice value)
{
    struct buffer *texts = fields->texts;
    size_t begin = texts->size;
    if (value.size > 0 && json_type(value) == JSON_TEXT && json_base64(value, texts)) {
        return slice_of(texts->data + begin, texts->size - begin);
    }
    reject(fields, key, "expected a string of base64");
    return slice_of(NULL, 0);
}

/* Reads a string or {"base64": ...}, as `cluster dump` writes it. */
static struct slice read_bytes(struct fields *fields, enum key key)
{
    static const char *const base64[] = {"base64"};
    struct slice value = fields->values[key];
    struct error ignored;
    if (!field_is_given(fields, key) || json_type(value) != JSON_OBJECT) {
        return field_text(fields, key, SIZE_MAX);
    }
    if (json_pick(fields->values[key], base64, 1, &value, &ignored) != KTH_OK) value.size = 0;
    return read_base64(fields, key, value);
}

static void read_record(struct fields *fields, struct job_export *export)
{
    if (!field_is_given(fields, RECORD)) return;
    enum kth_status status =
        job_export_decode(read_base64(fields, RECORD, fields->values[RECORD]), export);
    if (status == KTH_ERR_VERSION) {
        reject(fields, RECORD,
               "the job uses a feature of a later release; upgrade, or remove this key to load "
               "the job without that feature");
    } else if (status != KTH_OK) {
        reject(fields, RECORD,
               "the record is damaged; export the job again, or remove this key to load the job "
               "without its history");
    }
}

/* Reads the result and the last error of a line of `cluster dump`. */
static void read_outcome(struct fields *fields, struct kth_job *job)
{
    job->result = bytes_from(read_bytes(fields, RESULT));
    if (job->result.size > KTH_RESULT_MAX) reject(fields, RESULT, "must be at most 65536 bytes");
    if (field_is_given(fields, RECORD) || !field_is_given(fields, ERROR)) return;
    struct slice reason = read_bytes(fields, ERROR);
    reason.size = text_cut(reason, KTH_REASON_MAX);
    job->errors[job->error_count++] =
        (struct kth_job_error){.attempt = job->attempts, .reason = bytes_from(reason)};
}

static void read_progress(struct fields *fields, enum job_format format, struct job_import *import)
{
    static const char *const states[] = {
#define X(name, number, text) text,
        KTH_JOB_STATE_MAP(X)
#undef X
            NULL};
    struct kth_job *job = &import->export.job;
    field_need(fields, ID);
    field_need(fields, STATE);
    if (format == JOB_FORMAT_DUMP) {
        field_need(fields, ATTEMPTS);
        field_need(fields, AVAILABLE_AT_MS);
    }
    if (!dump_cluster_read(fields->values[CLUSTER], &import->source)) {
        reject(fields, CLUSTER, "expected a string of 16 hex digits");
    }
    read_record(fields, &import->export);
    job->state = (uint8_t)(KTH_JOB_SCHEDULED + field_word(fields, STATE, states, 0));
    job->attempts = (uint32_t)field_number(fields, ATTEMPTS, 0, UINT32_MAX, job->attempts);
    job->available_at_ms = field_number(fields, AVAILABLE_AT_MS, 0,
                                        KTH_TIME_MS_MAX + KTH_DELAY_MS_MAX, job->available_at_ms);
    job->inserted_at_ms =
        field_number(fields, INSERTED_AT_MS, 0, KTH_TIME_MS_MAX, job->inserted_at_ms);
    job->cancel_requested = field_bool(fields, CANCEL_REQUESTED, job->cancel_requested);
    if (!field_is_given(fields, RECORD) && job->state == KTH_JOB_SCHEDULED) {
        job->scheduled_at_ms = job->available_at_ms;
    }
    struct slice result;
    if (format == JOB_FORMAT_DUMP) {
        read_outcome(fields, job);
    } else if (job->state == KTH_JOB_COMPLETED &&
               field_payload(fields, RESULT, KTH_RESULT_MAX, &result)) {
        job->result = bytes_from(result);
    }
}

/* ---- The job's options ---- */

/* Returns true if the readable keys @shown are what a dump writes for the unique key of @export, so
 * that nobody has edited them. A dump shortens the key's duration, and omits a released key. */
static bool shows_key(const struct job_unique *shown, const struct job_unique *recorded,
                      const struct job_export *export)
{
    if (recorded->key.data == NULL) return false;
    if (shown->key.data == NULL) {
        return recorded->until == KTH_UNIQUE_SPAN ||
               (recorded->until == KTH_UNIQUE_START && !export->holds_key);
    }
    return slice_equal(shown->key, recorded->key) && shown->until == recorded->until &&
           shown->span_ms <= recorded->span_ms;
}

/* Returns true if all dependencies in @shown are among those in @recorded. Sets a bit in *@mask_out
 * for each recorded dependency that is shown. */
static bool shows_dependencies(const struct job_fields *shown, const struct job_fields *recorded,
                               uint64_t *mask_out)
{
    uint64_t mask = 0;
    for (size_t i = 0; i < shown->after_count; i++) {
        uint64_t places = 0;
        for (size_t k = 0; k < recorded->after_count; k++) {
            if (kth_id_equal(&shown->after[i], &recorded->after[k])) places |= (uint64_t)1 << k;
        }
        if (places == 0) return false;
        mask |= places;
    }
    *mask_out = mask;
    return true;
}

/* Returns true if the readable keys alone decide the option @kind, so that removing the key removes
 * the option. Every other option comes from the record. */
static bool is_readable(unsigned kind)
{
    return kind == JOB_OPTION_TAGS || kind == JOB_OPTION_META || kind == JOB_OPTION_UNIQUE ||
           kind == JOB_OPTION_BATCH || kind == JOB_OPTION_AFTER || kind == JOB_OPTION_GROUP ||
           kind == JOB_OPTION_EXPIRY || kind == JOB_OPTION_TRACE;
}

void job_import_combine(struct buffer *to, struct slice readable, struct slice recorded)
{
    struct job_unique unique;
    bool has_key = job_unique_find(readable, &unique);
    for (unsigned kind = 1; kind <= JOB_OPTION_TRACE; kind++) {
        if (kind == JOB_OPTION_NAMESPACE && !has_key) continue;
        job_option_copy(to, is_readable(kind) ? readable : recorded, (enum job_option)kind);
    }
}

/* Appends the options of @shown and the other options of @recorded to @to, and returns them. */
static struct slice encode_options(const struct job_fields *shown, struct slice recorded,
                                   struct buffer *to)
{
    struct slice readable = job_fields_encode_options(shown, to);
    size_t begin = to->size;
    if (recorded.size == 0 || to->failed) return readable;
    job_import_combine(to, readable, recorded);
    return slice_of(to->data + begin, to->size - begin);
}

/* Combines the options in @shown with those of the record. Returns an error message, or NULL. */
static const char *combine_options(struct job_import *import, struct job_fields *shown)
{
    struct job_export *export = &import->export;
    const struct job_export before = *export;
    const struct job_spec spec = {.options =
                                      slice_of(before.job.options.data, before.job.options.size)};
    struct job_fields recorded;
    uint64_t mask = 0;
    job_fields_decode(&spec, &recorded);
    import->batch = recorded.batch;
    bool holds_key = before.holds_key && shown->unique.key.data != NULL;
    bool same_key = shows_key(&shown->unique, &recorded.unique, &before);
    bool same_dependencies = shows_dependencies(shown, &recorded, &mask);
    if (same_key) shown->unique = recorded.unique;
    /* A dump shows every expiry as a fixed time. */
    if (shown->expiry.at_ms == job_expires_at_ms(spec.options, before.job.inserted_at_ms) &&
        shown->expiry.in_ms == 0) {
        shown->expiry = recorded.expiry;
    }
    if (same_dependencies) {
        if (shown->after_count == 0) shown->if_failed = recorded.if_failed;
        memcpy(shown->after, recorded.after, sizeof shown->after);
        shown->after_count = recorded.after_count;
    }
    struct slice options = encode_options(shown, spec.options, &import->memory);
    const char *why = import->memory.failed ? "the job's options are larger than 8192 bytes"
                                            : job_options_error(options);
    if (why != NULL) return why;
    export->job.options = bytes_from(options);
    job_export_estimate(export);
    if (same_key) export->holds_key = holds_key;
    if (same_dependencies) export->waits_for = before.waits_for & mask;
    return NULL;
}

/* ---- The job ---- */

static void take_definition(struct job_import *import, const struct job_spec *spec)
{
    struct kth_job *job = &import->export.job;
    job->id = spec->id;
    job->queue = bytes_from(spec->queue.size > 0 ? spec->queue : slice_text("default"));
    job->worker = bytes_from(spec->worker);
    job->priority = spec->priority;
    job->max_attempts = spec->max_attempts;
    job->lease_ms = spec->lease_ms;
    job->args = bytes_from(spec->args);
    job->args_raw = spec->args_raw;
}

/* Returns an error message if the job's record could not hold one of its names, or else NULL. */
static const char *names_error(const struct job_spec *spec)
{
    if (spec->queue.size > 0 && !text_is_queue_name(spec->queue)) {
        return "invalid queue name: expected 1 to 128 bytes of [A-Za-z0-9._:/-]";
    }
    if (spec->worker.size == 0 || !text_is_printable_utf8(spec->worker)) {
        return "worker must be 1 to 255 bytes of printable UTF-8";
    }
    return NULL;
}

bool job_import_read(struct slice object, enum job_format format, struct job_import *job_out,
                     struct field_error *error_out)
{
    /* Space for the compressed args and for two blocks of options. Neither buffer ever moves. */
    size_t memory_size = object.size + 2 * KTH_OPTIONS_MAX;
    struct job_fields shown = {.tag_count = 0};
    struct fields fields;
    *job_out = (struct job_import){.source = 0};
    buffer_init(&job_out->texts, object.size + 1);
    buffer_init(&job_out->memory, memory_size);
    fields_init_shown(&fields, object, keys, KEYS, &job_out->texts);
    if (!buffer_reserve(&job_out->texts, object.size + 1) ||
        !buffer_reserve(&job_out->memory, memory_size)) {
        field_error_set(&fields.fault, KTH_ERR_NOMEM, NULL, "out of memory while reading the job");
    } else {
        read_progress(&fields, format, job_out);
    }
    *error_out = fields.fault;
    if (fields.fault.status != KTH_OK) return false;
    const struct job_import_parts all = {.unique = true, .after = true};
    bool is_valid = format == JOB_FORMAT_DUMP
                        ? job_read(object, format, &job_out->texts, &shown, error_out)
                        : job_read_imported(object, all, &job_out->texts, &shown, error_out);
    if (!is_valid) return false;
    const char *why = names_error(&shown.spec);
    if (why == NULL) why = combine_options(job_out, &shown);
    if (why != NULL) {
        field_error_set(error_out, KTH_ERR_INVALID, NULL, "%s", why);
        return false;
    }
    payload_pack_spec(&shown.spec, &job_out->memory);
    take_definition(job_out, &shown.spec);
    job_out->export.version = JOB_EXPORT_VERSION;
    return true;
}

void job_import_release(struct job_import *job)
{
    buffer_release(&job->texts);
    buffer_release(&job->memory);
}
