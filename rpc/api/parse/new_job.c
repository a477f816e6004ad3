#include "rpc/api/parse/new_job.h"

#include "rpc/client/os.h"
#include "rpc/client/values/payload.h"
#include "rpc/json/imported_job.h"
#include "rpc/json/job_format.h"

static void compress_args(struct job_spec *spec, struct buffer *memory)
{
    if (spec->args.size <= PAYLOAD_PACK_MIN) return;
    uint8_t *to = memory->data + memory->size; /* The caller has reserved enough. */
    size_t packed = payload_pack(spec->args, to);
    if (packed == 0) return;
    spec->args_raw = (uint32_t)spec->args.size;
    spec->args = slice_of(buffer_grow(memory, packed), packed);
}

/* Completes `job->spec` with the encoded options and the compressed arguments. Returns false and
 * sets @fault if @memory is full. */
static bool encode(struct job_fields *job, struct buffer *memory, struct field_error *fault)
{
    job->spec.options = job_fields_encode_options(job, memory);
    job->spec.traced = job->trace.size > 0;
    if (memory->failed) {
        field_error_set(fault, KTH_ERR_NOMEM, NULL, "out of memory while reading the job");
        return false;
    }
    compress_args(&job->spec, memory);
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

/* How far a job had come in the other cluster. */
struct progress {
    size_t state; /* enum state; a higher number for a finished job. */
    uint64_t attempts;
    uint64_t age_ms;
    uint64_t available_at_ms;
};

static struct progress read_progress(struct slice object, struct buffer *texts,
                                     struct field_error *fault_out)
{
    enum { ID, STATE, ATTEMPTS, INSERTED_AT_MS, AVAILABLE_AT_MS, KEYS };
    static const char *const keys[KEYS] = {"id", "state", "attempts", "inserted_at_ms",
                                           "available_at_ms"};
    static const char *const states[] = {"scheduled", "retryable", "available", "executing",
                                         "completed", "cancelled", "discarded", NULL};
    struct fields fields;
    struct progress progress;
    uint64_t now_ms = os_wall_ms();
    fields_init_shown(&fields, object, keys, KEYS, texts);
    field_need(&fields, ID);
    field_need(&fields, STATE);
    progress.state = field_word(&fields, STATE, states, 0);
    progress.attempts = field_number(&fields, ATTEMPTS, 0, UINT32_MAX, 0);
    progress.available_at_ms = field_number(&fields, AVAILABLE_AT_MS, 0, KTH_TIME_MS_MAX, 0);
    uint64_t inserted_at_ms = field_number(&fields, INSERTED_AT_MS, 0, KTH_TIME_MS_MAX, now_ms);
    progress.age_ms = now_ms > inserted_at_ms ? now_ms - inserted_at_ms : 0;
    *fault_out = fields.fault;
    return progress;
}

/* Drops a unique key that the job no longer held, and shortens a span to what was left of it. */
static void trim_unique(struct job_unique *unique, const struct progress *progress)
{
    bool started = progress->attempts > 0 || progress->state == EXECUTING;
    if (unique->until == KTH_UNIQUE_SPAN && unique->span_ms > progress->age_ms) {
        unique->span_ms -= progress->age_ms;
    } else if (unique->until == KTH_UNIQUE_SPAN || (unique->until == KTH_UNIQUE_START && started)) {
        unique->key = slice_of(NULL, 0);
    }
}

bool imported_job_read(struct slice object, struct buffer *texts, struct buffer *memory,
                       struct imported_job *job_out, struct field_error *fault_out)
{
    struct job_fields job = {.tag_count = 0};
    struct progress progress = read_progress(object, texts, fault_out);
    if (fault_out->status != KTH_OK) return false;
    if (!job_read(object, JOB_FORMAT_IMPORT, texts, &job, fault_out)) return false;
    if (progress.state > EXECUTING) return false;

    struct job_spec *spec = &job.spec;
    uint16_t left =
        imported_job_attempts(spec->max_attempts, progress.attempts, progress.state == EXECUTING);
    bool last_run = spec->max_attempts > 0 && left == 0;
    if (spec->max_attempts > 0 && left > 0) spec->max_attempts = left;
    if (progress.state <= RETRYABLE) spec->schedule_at_ms = progress.available_at_ms;
    if (progress.state != SCHEDULED) job.after_count = 0;
    job.batch = (struct kth_id){{0}}; /* The batch does not exist in this cluster. */
    trim_unique(&job.unique, &progress);
    if (last_run) {
        spec->schedule_at_ms = IMPORTED_JOB_NEVER_MS;
        job.unique.key = slice_of(NULL, 0);
    }
    if (!encode(&job, memory, fault_out)) return false;
    *job_out = (struct imported_job){.spec = job.spec, .last_run = last_run};
    return true;
}

/* ---- Jobs of schedules and batches ---- */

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
        field_error_set(fault, KTH_ERR_NOMEM, NULL, "out of memory while reading the job");
    } else if (!new_job_read(object, texts, &memory, &job, fault)) {
        /* @fault has the reason. */
    } else if (!kth_id_is_zero(&job.spec.id) || !kth_id_is_zero(&job.member_lease.member)) {
        field_error_set(fault, KTH_ERR_INVALID, "job",
                        "job: the job of a schedule or a batch cannot have an id or a member");
    } else if (job.spec.traced) {
        field_error_set(fault, KTH_ERR_INVALID, "trace",
                        "trace: the job of a schedule or a batch cannot have a trace");
    } else {
        schedule_job_encode(to, &job.spec);
        if (to->failed) {
            field_error_set(fault, KTH_ERR_NOMEM, NULL, "out of memory while reading the job");
        }
    }
    buffer_release(&memory);
    return buffer_slice(to);
}
