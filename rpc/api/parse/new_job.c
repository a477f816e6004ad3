#include "rpc/api/parse/new_job.h"

#include "rpc/client/os.h"
#include "rpc/client/values/payload.h"
#include "rpc/json/imported_job.h"
#include "rpc/json/job_format.h"

/* Completes `job->spec` with the encoded options and the compressed arguments. Returns false and
 * sets @fault if @memory is full. */
static bool encode(struct job_fields *job, struct buffer *memory, struct field_error *fault)
{
    job->spec.options = job_fields_encode_options(job, memory);
    if (memory->failed) {
        field_error_set(fault, KTH_ERR_NOMEM, NULL, "out of memory while reading the job");
        return false;
    }
    payload_pack_spec(&job->spec, memory);
    return true;
}

bool new_job_read(struct slice object, struct buffer *texts, struct buffer *memory,
                  struct new_job *job_out, struct field_error *fault_out)
{
    struct job_fields job = {.tag_count = 0};
    if (!job_read(object, JOB_FORMAT_HTTP, texts, &job, fault_out)) return false;
    if (!encode(&job, memory, fault_out)) return false;
    *job_out = (struct new_job){.spec = job.spec, .member_lease = job.member_lease};
    return true;
}

/* ---- Jobs from another cluster ---- */

enum state { SCHEDULED, RETRYABLE, AVAILABLE, EXECUTING };

/* The state of an imported job in its source cluster. */
struct progress {
    size_t state; /* An enum state, or a higher number if the job had finished. */
    uint64_t age_ms;
    uint64_t due_at_ms;     /* 0 unless the job was scheduled or retryable. */
    uint16_t attempts_left; /* 0 if the job has no max_attempts or no attempt left. */
    bool last_run;          /* The last attempt was running, or was asked to stop. */
    bool holds_key;         /* The job had not released its unique key, if it has one. */
};

/* Returns false if the job had already released its unique key in the source cluster. @until is the
 * raw JSON value of the job's unique_until. */
static bool holds_key(struct slice until, bool started, uint64_t age_ms)
{
    uint64_t span_ms = 0;
    if (json_whole(until, &span_ms)) return span_ms > age_ms;
    return !started || !slice_equal(until, slice_text("\"start\""));
}

static struct progress read_progress(struct slice object, struct buffer *texts,
                                     struct field_error *fault_out)
{
    enum {
        ID,
        STATE,
        ATTEMPTS,
        MAX_ATTEMPTS,
        INSERTED_AT_MS,
        AVAILABLE_AT_MS,
        UNTIL,
        CANCEL,
        KEYS
    };
    static_assert(KEYS <= FIELDS_MAX, "struct fields must hold every key");
    static const char *const keys[KEYS] = {"id",           "state",           "attempts",
                                           "max_attempts", "inserted_at_ms",  "available_at_ms",
                                           "unique_until", "cancel_requested"};
    static const char *const states[] = {"scheduled", "retryable", "available", "executing",
                                         "completed", "cancelled", "discarded", NULL};
    struct fields fields;
    struct progress progress = {.due_at_ms = 0};
    uint64_t now_ms = os_wall_ms();
    fields_init_shown(&fields, object, keys, KEYS, texts);
    field_need(&fields, ID);
    field_need(&fields, STATE);
    progress.state = field_word(&fields, STATE, states, 0);
    if (progress.state <= RETRYABLE) {
        progress.due_at_ms = field_number(&fields, AVAILABLE_AT_MS, 0, KTH_TIME_MS_MAX, 0);
    }
    bool runs = progress.state == EXECUTING;
    uint64_t attempts = field_number(&fields, ATTEMPTS, 0, UINT32_MAX, 0);
    uint16_t max_attempts = (uint16_t)field_number(&fields, MAX_ATTEMPTS, 1, KTH_ATTEMPTS_MAX, 0);
    if (max_attempts > 0) {
        progress.attempts_left = imported_job_attempts(max_attempts, attempts, runs);
        progress.last_run = progress.attempts_left == 0;
    }
    if (runs && field_bool(&fields, CANCEL, false)) progress.last_run = true;
    uint64_t inserted_at_ms = field_number(&fields, INSERTED_AT_MS, 0, KTH_TIME_MS_MAX, now_ms);
    progress.age_ms = now_ms > inserted_at_ms ? now_ms - inserted_at_ms : 0;
    progress.holds_key = holds_key(fields.values[UNTIL], attempts > 0 || runs, progress.age_ms);
    *fault_out = fields.fault;
    return progress;
}

/* Subtracts the job's age from the duration for which the job holds its unique key. Removes the key
 * if that duration has passed. */
static void trim_unique(struct job_unique *unique, uint64_t age_ms)
{
    if (unique->until != KTH_UNIQUE_SPAN) return;
    if (unique->span_ms > age_ms) {
        unique->span_ms -= age_ms;
    } else {
        unique->key = slice_of(NULL, 0);
    }
}

bool imported_job_read(struct slice object, struct buffer *texts, struct buffer *memory,
                       struct imported_job *job_out, struct field_error *fault_out)
{
    struct job_fields job = {.tag_count = 0};
    struct progress progress = read_progress(object, texts, fault_out);
    if (fault_out->status != KTH_OK || progress.state > EXECUTING) return false;

    const struct job_import_parts parts = {
        .unique = progress.holds_key && !progress.last_run,
        .after = progress.state == SCHEDULED && !progress.last_run,
    };
    if (!job_read_imported(object, parts, texts, &job, fault_out)) return false;
    if (progress.attempts_left > 0) job.spec.max_attempts = progress.attempts_left;
    job.spec.schedule_at_ms = progress.last_run ? IMPORTED_JOB_NEVER_MS : progress.due_at_ms;
    trim_unique(&job.unique, progress.age_ms);
    if (!encode(&job, memory, fault_out)) return false;
    *job_out = (struct imported_job){.spec = job.spec, .last_run = progress.last_run};
    return true;
}

/* ---- Jobs of schedules and batches ---- */

/* Reads a job, which joins the batch @outer unless it names a batch itself. */
static bool read_in_batch(struct slice object, const struct kth_id *outer, struct buffer *texts,
                          struct job_fields *job, struct field_error *fault)
{
    if (!job_read(object, JOB_FORMAT_HTTP, texts, job, fault)) return false;
    if (outer != NULL && kth_id_is_zero(&job->batch)) job->batch = *outer;
    return true;
}

struct slice later_job_read(struct slice object, const struct kth_id *outer, struct buffer *texts,
                            struct buffer *to, struct field_error *fault)
{
    struct buffer memory;
    struct job_fields job = {.tag_count = 0};
    struct job_expiry expiry;
    struct slice trace;
    if (object.size == 0 || json_type(object) == JSON_NULL || fault->status != KTH_OK) {
        return slice_of(NULL, 0);
    }
    buffer_init(&memory, object.size + NEW_JOB_MEMORY);
    if (!buffer_reserve(&memory, object.size + NEW_JOB_MEMORY - 1)) {
        field_error_set(fault, KTH_ERR_NOMEM, NULL, "out of memory while reading the job");
    } else if (!read_in_batch(object, outer, texts, &job, fault) || !encode(&job, &memory, fault)) {
        /* @fault has the reason. */
    } else if (!kth_id_is_zero(&job.spec.id) || !kth_id_is_zero(&job.member_lease.member)) {
        field_error_set(fault, KTH_ERR_INVALID, "job",
                        "job: a recurring job or a batch's callback job cannot have an \"id\" or "
                        "\"member\" field");
    } else if (job_expiry_find(job.spec.options, &expiry) && expiry.at_ms != 0) {
        field_error_set(fault, KTH_ERR_INVALID, "expires_at_ms",
                        "expires_at_ms: a recurring job or a batch's callback job cannot expire at "
                        "a fixed time; use expires_in_ms");
    } else if (job_option_find(job.spec.options, JOB_OPTION_TRACE, &trace)) {
        field_error_set(
            fault, KTH_ERR_INVALID, "trace",
            "trace: a recurring job or a batch's callback job cannot have a \"trace\" field");
    } else {
        schedule_job_encode(to, &job.spec);
        if (to->failed) {
            field_error_set(fault, KTH_ERR_NOMEM, NULL, "out of memory while reading the job");
        }
    }
    buffer_release(&memory);
    return buffer_slice(to);
}
