#include "rpc/api/parse/new_job.h"

#include <stdio.h>
#include <string.h>

#include "raft_fsm/base/limits.h"
#include "raft_fsm/command/job_options.h"
#include "rpc/client/os.h"
#include "rpc/client/values/payload.h"
#include "rpc/json/imported_job.h"
#include "rpc/json/json_read.h"
#include "rpc/json/user_input.h"

enum key {
    ID,
    QUEUE,
    WORKER,
    ARGS,
    ARGS_TEXT,
    ARGS_BASE64,
    PRIORITY,
    MAX_ATTEMPTS,
    LEASE_MS,
    AT_MS,
    IN_MS,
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
    MEMBER,
    MEMBER_TOKEN,
    TRACE,
    KEYS,
    /* Of a job that is there. */
    STATE = KEYS,
    ATTEMPTS,
    INSERTED_AT_MS,
    AVAILABLE_AT_MS,
    SHOWN_KEYS
};

static const char *const keys[SHOWN_KEYS] = {
    [ID] = "id",
    [QUEUE] = "queue",
    [WORKER] = "worker",
    [ARGS] = "args",
    [ARGS_TEXT] = "args_text",
    [ARGS_BASE64] = "args_base64",
    [PRIORITY] = "priority",
    [MAX_ATTEMPTS] = "max_attempts",
    [LEASE_MS] = "lease_ms",
    [AT_MS] = "schedule_at_ms",
    [IN_MS] = "schedule_in_ms",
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
    [MEMBER] = "member",
    [MEMBER_TOKEN] = "member_token",
    [TRACE] = "trace",
    [STATE] = "state",
    [ATTEMPTS] = "attempts",
    [INSERTED_AT_MS] = "inserted_at_ms",
    [AVAILABLE_AT_MS] = "available_at_ms",
};

/* ---- Options, by rising kind ---- */

static void put_tags(struct fields *fields, struct buffer *to)
{
    uint8_t bytes[KTH_TAGS_MAX * (1 + KTH_TAG_MAX)];
    struct json_cursor cursor;
    struct slice item;
    size_t size = 0;
    unsigned count = 0;
    if (!field_is_given(fields, TAGS)) return;
    if (!field_items(fields, TAGS, "an array of strings is wanted", &cursor)) return;
    while (fields->fault.status == KTH_OK && json_next_item(&cursor, &item)) {
        struct slice tag = field_item_text(fields, TAGS, item);
        if (tag.size == 0 || tag.size > KTH_TAG_MAX || ++count > KTH_TAGS_MAX) {
            field_error_set(&fields->fault, KTH_ERR_INVALID, "tags",
                            "tags: at most %u of 1 to %u bytes are taken", KTH_TAGS_MAX,
                            KTH_TAG_MAX);
            return;
        }
        bytes[size++] = (uint8_t)tag.size;
        memcpy(bytes + size, tag.data, tag.size);
        size += tag.size;
    }
    if (size > 0) job_option_put(to, JOB_OPTION_TAGS, slice_of(bytes, size));
}

static void put_unique(struct fields *fields, struct buffer *to)
{
    static const char *const words[] = {"start", "done", NULL};
    struct job_unique unique = {
        .key = field_text(fields, UNIQUE_KEY, KTH_KEY_MAX),
        .until = KTH_UNIQUE_DONE,
        .replace = field_bool(fields, UNIQUE_REPLACE, false),
    };
    if (!field_is_given(fields, UNIQUE_KEY)) {
        if (field_is_given(fields, UNIQUE_UNTIL) || field_is_given(fields, UNIQUE_REPLACE)) {
            field_need(fields, UNIQUE_KEY);
        }
        return;
    }
    if (field_is_given(fields, UNIQUE_UNTIL) &&
        json_type(fields->values[UNIQUE_UNTIL]) == JSON_NUMBER) {
        unique.until = KTH_UNIQUE_SPAN;
        unique.span_ms = field_number(fields, UNIQUE_UNTIL, 1, KTH_DELAY_MS_MAX, 0);
    } else {
        unique.until =
            field_word(fields, UNIQUE_UNTIL, words, 1) == 0 ? KTH_UNIQUE_START : KTH_UNIQUE_DONE;
    }
    job_unique_put(to, &unique);
}

static void put_after(struct fields *fields, struct buffer *to)
{
    static const char *const words[] = {"cancel", "run", "wait", NULL};
    struct kth_id ids[KTH_AFTER_MAX];
    struct json_cursor cursor;
    struct slice item;
    size_t count = 0;
    uint8_t failed = (uint8_t)field_word(fields, IF_FAILED, words, JOB_AFTER_CANCEL);
    if (!field_is_given(fields, AFTER)) {
        if (field_is_given(fields, IF_FAILED)) field_need(fields, AFTER);
        return;
    }
    if (!field_items(fields, AFTER, "an array of ids is wanted", &cursor)) return;
    while (fields->fault.status == KTH_OK && json_next_item(&cursor, &item)) {
        if (count == KTH_AFTER_MAX) {
            field_error_set(&fields->fault, KTH_ERR_INVALID, "after",
                            "after: at most %u ids are taken", KTH_AFTER_MAX);
            return;
        }
        ids[count++] = field_item_id(fields, AFTER, item);
    }
    if (count > 0) job_after_put(to, failed, ids, count);
}

static struct slice put_options(struct fields *fields, struct buffer *to)
{
    size_t begin = to->size;
    struct slice meta = {NULL, 0};
    put_tags(fields, to);
    if (field_payload(fields, META, KTH_META_MAX, &meta) && meta.size > 0 &&
        fields->fault.status == KTH_OK) {
        job_option_put(to, JOB_OPTION_META, meta);
    }
    put_unique(fields, to);
    if (field_is_given(fields, BATCH)) {
        struct kth_id batch = field_id(fields, BATCH);
        job_option_put(to, JOB_OPTION_BATCH, slice_of(batch.bytes, KTH_ID_BYTES));
    }
    put_after(fields, to);
    struct slice trace = field_text(fields, TRACE, KTH_TRACE_MAX);
    if (trace.size > 0) job_option_put(to, JOB_OPTION_TRACE, trace);
    return slice_of(to->data + begin, to->size - begin);
}

/* ---- The whole ---- */

static void pack_args(struct job_spec *spec, struct buffer *memory)
{
    if (spec->args.size <= PAYLOAD_PACK_MIN) return;
    uint8_t *to = memory->data + memory->size; /* there is room for all of them */
    size_t packed = payload_pack(spec->args, to);
    if (packed == 0) return;
    spec->args_raw = (uint32_t)spec->args.size;
    spec->args = slice_of(buffer_grow(memory, packed), packed);
}

/* What all jobs have. */
static void read_spec(struct fields *fields, struct job_spec *spec)
{
    field_need(fields, WORKER);
    spec->id = field_id(fields, ID);
    spec->queue = user_input_bare(field_text(fields, QUEUE, KTH_QUEUE_NAME_MAX));
    spec->worker = field_text(fields, WORKER, KTH_WORKER_NAME_MAX);
    (void)field_payload(fields, ARGS, KTH_ARGS_MAX, &spec->args);
    spec->priority = (uint16_t)field_number(fields, PRIORITY, 0, KTH_PRIORITY_MAX, 0);
    spec->max_attempts = (uint16_t)field_number(fields, MAX_ATTEMPTS, 1, KTH_ATTEMPTS_MAX, 0);
    spec->lease_ms =
        (uint32_t)field_number(fields, LEASE_MS, KTH_LEASE_MS_MIN, KTH_LEASE_MS_MAX, 0);
}

/* Adds the options and packs the args. False: there is a fault. */
static bool finish(struct fields *fields, struct job_spec *spec, struct buffer *memory)
{
    if (fields->fault.status == KTH_OK) spec->options = put_options(fields, memory);
    spec->traced = job_options_untraced(spec->options).size < spec->options.size;
    if (fields->fault.status == KTH_OK && (memory->failed || fields->texts->failed)) {
        field_error_set(&fields->fault, KTH_ERR_NOMEM, NULL, "no memory for the job");
    }
    if (fields->fault.status != KTH_OK) return false;
    pack_args(spec, memory);
    return true;
}

bool new_job_read(struct slice object, struct buffer *texts, struct buffer *memory,
                  struct new_job *job_out, struct field_error *fault_out)
{
    struct fields fields;
    struct new_job job = {.spec = {.args_raw = 0}};
    fields_init(&fields, object, keys, KEYS, texts);
    read_spec(&fields, &job.spec);
    job.spec.schedule_at_ms = field_number(&fields, AT_MS, 0, KTH_TIME_MS_MAX, 0);
    if (user_input_is_seconds(job.spec.schedule_at_ms)) {
        field_error_set(&fields.fault, KTH_ERR_INVALID, keys[AT_MS], "%s: %s", keys[AT_MS],
                        TYPED_SECONDS_WORDS);
    }
    job.spec.schedule_in_ms = field_number(&fields, IN_MS, 0, KTH_DELAY_MS_MAX, 0);
    job.member_lease.member = field_id(&fields, MEMBER);
    if (field_is_given(&fields, MEMBER)) {
        job.member_lease.token = field_token(&fields, MEMBER_TOKEN);
    } else if (field_is_given(&fields, MEMBER_TOKEN)) {
        field_need(&fields, MEMBER);
    }
    bool good = finish(&fields, &job.spec, memory);
    *fault_out = fields.fault;
    if (good) *job_out = job;
    return good;
}

/* ---- Jobs of another cluster ---- */

static void forget(struct fields *fields, size_t key)
{
    fields->values[key] = slice_of(NULL, 0);
}

/* One that was claimed holds no key until its start, and one that wanted it for a time only for what is left of that. */
static void trim_unique(struct fields *fields, uint64_t attempts)
{
    uint64_t span_ms = 0;
    uint64_t now_ms = os_wall_ms();
    uint64_t since_ms = field_number(fields, INSERTED_AT_MS, 0, KTH_TIME_MS_MAX, now_ms);
    struct slice *until = &fields->values[UNIQUE_UNTIL];
    if (until->size == 0) return;
    bool ends = slice_equal(*until, slice_text("\"start\"")) && attempts > 0;
    if (json_u64(*until, &span_ms)) {
        char digits[24];
        uint64_t age_ms = now_ms > since_ms ? now_ms - since_ms : 0;
        ends = age_ms >= span_ms;
        int size = snprintf(digits, sizeof digits, "%llu", (unsigned long long)(span_ms - age_ms));
        size_t begin = fields->texts->size;
        buffer_put(fields->texts, digits, (size_t)size); /* not longer than in the object */
        *until = slice_of(fields->texts->data + begin, (size_t)size);
    }
    if (!ends) return;
    forget(fields, UNIQUE_KEY);
    forget(fields, UNIQUE_UNTIL);
}

/* It holds no key, and waits for no job, until somebody retries it. */
static void put_off(struct fields *fields, struct job_spec *spec)
{
    static const enum key without[] = {UNIQUE_KEY, UNIQUE_UNTIL, UNIQUE_REPLACE, AFTER, IF_FAILED};
    for (size_t i = 0; i < sizeof without / sizeof *without; i++) {
        forget(fields, without[i]);
    }
    spec->schedule_at_ms = OLD_JOB_NEVER_MS;
}

/* Gives it what is left of its attempts. True: the last one was running. */
static bool take_attempts(struct fields *fields, bool runs, struct job_spec *spec)
{
    uint64_t ended = field_number(fields, ATTEMPTS, 0, UINT32_MAX, 0);
    uint16_t left = old_job_attempts(spec->max_attempts, ended, runs);
    bool last_run = spec->max_attempts > 0 && left == 0;
    if (spec->max_attempts > 0 && left > 0) spec->max_attempts = left;
    trim_unique(fields, ended + runs);
    if (last_run) put_off(fields, spec);
    return last_run;
}

bool old_job_read(struct slice object, struct buffer *texts, struct buffer *memory,
                  struct old_job *job_out, struct field_error *fault_out)
{
    static const char *const states[] = {"scheduled", "retryable", "available", "executing",
                                         "completed", "cancelled", "discarded", NULL};
    enum { SCHEDULED, RETRYABLE, AVAILABLE, EXECUTING };
    struct fields fields;
    struct job_spec spec = {.args_raw = 0};
    fields_init_shown(&fields, object, keys, SHOWN_KEYS, texts);
    field_need(&fields, ID);
    field_need(&fields, STATE);
    size_t state = field_word(&fields, STATE, states, 0);
    read_spec(&fields, &spec);
    if (state <= RETRYABLE) {
        spec.schedule_at_ms = field_number(&fields, AVAILABLE_AT_MS, 0, KTH_TIME_MS_MAX, 0);
    }
    bool last_run = take_attempts(&fields, state == EXECUTING, &spec);
    forget(&fields, BATCH); /* there is none here */
    if (state != SCHEDULED) {
        forget(&fields, AFTER);
        forget(&fields, IF_FAILED);
    }
    bool good = state <= EXECUTING && finish(&fields, &spec, memory);
    *fault_out = fields.fault;
    if (good) *job_out = (struct old_job){.spec = spec, .last_run = last_run};
    return good;
}

struct slice later_job_read(struct slice object, struct buffer *texts, struct buffer *to,
                            struct field_error *fault)
{
    struct buffer memory;
    struct new_job job;
    if (object.size == 0 || json_type(object) == JSON_NULL || fault->status != KTH_OK) {
        return slice_of(NULL, 0);
    }
    buffer_init(&memory, object.size + NEW_JOB_MEMORY);
    if (!buffer_reserve(&memory, object.size + NEW_JOB_MEMORY - 1)) {
        field_error_set(fault, KTH_ERR_NOMEM, NULL, "no memory for the job");
    } else if (!new_job_read(object, texts, &memory, &job, fault)) {
        /* that was told */
    } else if (!kth_id_is_zero(&job.spec.id) || !kth_id_is_zero(&job.member_lease.member)) {
        field_error_set(fault, KTH_ERR_INVALID, "job",
                        "job: one that is made later gets its id then, and is no member's");
    } else if (job.spec.traced) {
        field_error_set(fault, KTH_ERR_INVALID, "trace",
                        "trace: a job that is made later has none, for nobody waits for it yet");
    } else {
        schedule_job_encode(to, &job.spec);
        if (to->failed) field_error_set(fault, KTH_ERR_NOMEM, NULL, "no memory for the job");
    }
    buffer_release(&memory);
    return buffer_slice(to);
}
