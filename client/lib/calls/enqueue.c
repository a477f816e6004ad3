/* enqueue.c - Validates, encodes and enqueues jobs, singly or in bulk. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/calls/enqueue.h"
#include "client/lib/core/bulk_call.h"
#include "client/lib/core/client.h"
#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/job_options.h"
#include "rpc/client/values/payload.h"
#include "rpc/client/values/safe_text.h"

/* Upper bounds for the fixed-size parts of an encoded job and of its options. */
#define SPEC_FIXED_MAX    64u
#define OPTIONS_FIXED_MAX 64u
#define TRACE_OPTION_MAX  (KTH_TRACE_MAX + 8u) /* Includes the option header. */

void kth_new_job_init(struct kth_new_job *job)
{
    if (job == NULL) return;
    *job = (struct kth_new_job){.size = sizeof *job, .unique_until = KTH_UNIQUE_DONE};
}

static void reject(struct kth_new_job *job, enum kth_status status, const char *why)
{
    job->status = status;
    job->state = 0;
    safe_text_set(job->error, sizeof job->error, slice_text(why), "");
}

/* Checks that the tags, metadata and unique key can be encoded. Returns an error message or
 * NULL. */
static const char *options_fault(const struct kth_new_job *job)
{
    if (job->tag_count > KTH_TAGS_MAX) return "a job can have at most 16 tags";
    for (size_t i = 0; i < job->tag_count; i++) {
        if (job->tags == NULL || job->tags[i] == NULL) return "a tag is NULL";
        size_t size = strlen(job->tags[i]);
        if (size < 1 || size > KTH_TAG_MAX) return "each tag must be 1 to 64 bytes long";
    }
    if (job->meta == NULL && job->meta_size > 0) return "meta is NULL, but meta_size is not 0";
    if (job->meta_size > KTH_META_MAX) return "meta is larger than the limit of 4096 bytes";
    if (job->unique_key == NULL) return NULL;
    if (strlen(job->unique_key) > KTH_KEY_MAX) return "unique_key is longer than 255 bytes";
    if (job->unique_until < KTH_UNIQUE_START || job->unique_until > KTH_UNIQUE_SPAN) {
        return "unique_until is not a valid enum kth_unique_until";
    }
    return NULL;
}

/* Checks that @job can be encoded, and leaves all other validation to the cluster. If the job
 * cannot be encoded, sets its status and error message and returns false. */
static bool check(struct kth_new_job *job, const struct kth_job_rules *rules)
{
    const char *fault = options_fault(job);
    if (fault == NULL && rules != NULL) fault = rules_error(rules);
    job->error[0] = '\0';
    job->state = 0;
    job->status = KTH_ERR_UNKNOWN;
    if (job->worker == NULL) {
        reject(job, KTH_ERR_INVALID, "worker is missing; set it to the job's task name");
    } else if (strlen(job->worker) > KTH_WORKER_NAME_MAX) {
        reject(job, KTH_ERR_INVALID, "worker (the task name) is longer than 255 bytes");
    } else if (job->queue != NULL && strlen(job->queue) > KTH_QUEUE_NAME_MAX) {
        reject(job, KTH_ERR_INVALID, "the queue name is longer than 128 bytes");
    } else if (job->after == NULL && job->after_count > 0) {
        reject(job, KTH_ERR_MISUSE, "the field 'after' is NULL, but after_count is not 0");
    } else if (job->after_count > KTH_AFTER_MAX) {
        reject(job, KTH_ERR_INVALID, "a job can have at most 64 dependencies");
    } else if (job->args == NULL && job->args_size > 0) {
        reject(job, KTH_ERR_MISUSE, "args is NULL, but args_size is not 0");
    } else if (job->args_size > KTH_ARGS_MAX) {
        reject(job, KTH_ERR_TOO_LARGE, "args is larger than the limit of 1048576 bytes");
    } else if (fault != NULL) {
        reject(job, KTH_ERR_INVALID, fault);
    }
    return job->error[0] == '\0';
}

size_t enqueue_memory(const struct kth_new_job *job)
{
    size_t options = job->tag_count + job->meta_size + job->after_count * KTH_ID_BYTES;
    for (size_t i = 0; i < job->tag_count; i++) {
        options += strlen(job->tags[i]);
    }
    if (job->unique_key != NULL) options += strlen(job->unique_key);
    return OPTIONS_FIXED_MAX + options + (job->args_size > PAYLOAD_PACK_MIN ? job->args_size : 0);
}

static void put_tags(const struct kth_new_job *job, struct buffer *to)
{
    uint8_t bytes[KTH_TAGS_MAX * (1 + KTH_TAG_MAX)];
    size_t size = 0;
    for (size_t i = 0; i < job->tag_count; i++) {
        size_t length = strlen(job->tags[i]);
        bytes[size++] = (uint8_t)length;
        memcpy(bytes + size, job->tags[i], length);
        size += length;
    }
    if (size > 0) job_option_put(to, JOB_OPTION_TAGS, slice_of(bytes, size));
}

static struct slice put_options(const struct kth_new_job *job, const struct kth_job_rules *rules,
                                uint64_t called_ms, struct buffer *to)
{
    size_t begin = to->size;
    put_tags(job, to);
    if (job->meta_size > 0) {
        job_option_put(to, JOB_OPTION_META, slice_of(job->meta, job->meta_size));
    }
    if (job->unique_key != NULL) {
        const struct job_unique unique = {
            .key = slice_text(job->unique_key),
            .span_ms = job->unique_ms,
            .until = (uint8_t)job->unique_until,
            .replace = job->unique_replace ? 1 : 0,
        };
        job_unique_put(to, &unique);
    }
    if (!kth_id_is_zero(&job->batch)) {
        job_option_put(to, JOB_OPTION_BATCH, slice_of(job->batch.bytes, KTH_ID_BYTES));
    }
    if (job->after_count > 0) {
        job_after_put(to, job->if_failed, job->after, job->after_count);
    }
    if (rules != NULL) rules_put(to, rules);
    if (called_ms != 0) job_called_at_put(to, called_ms);
    return slice_of(to->data + begin, to->size - begin);
}

struct job_spec enqueue_spec(const struct kth_new_job *job, const struct kth_job_rules *rules,
                             uint64_t called_ms, struct buffer *memory)
{
    struct job_spec spec = {
        .id = job->id,
        .queue = job->queue == NULL ? slice_of(NULL, 0) : slice_text(job->queue),
        .worker = slice_text(job->worker),
        .args = slice_of(job->args, job->args_size),
        .priority = job->priority,
        .max_attempts = job->max_attempts,
        .lease_ms = job->lease_ms,
        .schedule_at_ms = job->schedule_at_ms,
        .schedule_in_ms = job->schedule_in_ms,
    };
    KTH_ASSERT(memory->capacity - memory->size >= enqueue_memory(job));
    spec.options = put_options(job, rules, called_ms, memory);
    size_t packed = payload_pack(spec.args, memory->data + memory->size);
    if (packed > 0) {
        spec.args_raw = (uint32_t)job->args_size;
        spec.args = slice_of(buffer_grow(memory, packed), packed);
    }
    return spec;
}

enum kth_status enqueue_encode_template(struct kth_client *client, struct kth_new_job job,
                                        const struct kth_job_rules *rules, struct buffer *to)
{
    struct buffer memory;
    job.schedule_at_ms = job.schedule_in_ms = 0;
    if (!check(&job, rules)) return client_fail(client, job.status, "%s", job.error);
    size_t bytes = enqueue_memory(&job) + RULES_BYTES_MAX;
    buffer_init(&memory, bytes);
    if (!buffer_reserve(&memory, bytes)) {
        return client_fail(client, KTH_ERR_NOMEM,
                           "not enough memory for the request in the client");
    }
    struct job_spec spec = enqueue_spec(&job, rules, 0, &memory);
    schedule_job_encode(to, &spec);
    buffer_release(&memory);
    return KTH_OK;
}

/* Returns the approximate size of @job in a request. */
static size_t request_bytes(const struct kth_new_job *job)
{
    size_t names = strlen(job->worker) + (job->queue != NULL ? strlen(job->queue) : 0);
    /* Arguments above PAYLOAD_PACK_MIN are already included in enqueue_memory(). */
    size_t args = job->args_size > PAYLOAD_PACK_MIN ? 0 : job->args_size;
    return SPEC_FIXED_MAX + names + args + enqueue_memory(job);
}

size_t enqueue_fits(const struct kth_new_job *jobs, size_t count)
{
    size_t bytes = request_bytes(&jobs[0]);
    size_t fit = 1;
    while (fit < count && fit < KTH_ENQUEUE_COUNT_MAX) {
        bytes += request_bytes(&jobs[fit]);
        if (bytes > BULK_CALL_REQUEST_BYTES) break;
        fit++;
    }
    return fit;
}

static const char *trace_of(const struct bulk_call *bulk, size_t index)
{
    return bulk->traces == NULL ? NULL : bulk->traces[index];
}

static size_t rules_bytes(const struct bulk_call *bulk)
{
    return bulk->rules == NULL ? 0 : RULES_BYTES_MAX;
}

static size_t item_bytes(const struct bulk_call *bulk, size_t index)
{
    const struct kth_new_job *job = &((const struct kth_new_job *)bulk->items)[index];
    if (job->status != KTH_ERR_UNKNOWN) return 0;
    return request_bytes(job) + rules_bytes(bulk) +
           (trace_of(bulk, index) == NULL ? 0 : TRACE_OPTION_MAX);
}

/* Copies the job's options to @memory and appends the trace. */
static void trace_add(struct job_spec *spec, const char *trace, struct buffer *memory)
{
    size_t begin = memory->size;
    buffer_put(memory, spec->options.data, spec->options.size);
    job_option_put(memory, JOB_OPTION_TRACE, slice_text(trace));
    spec->options = slice_of(memory->data + begin, memory->size - begin);
}

static bool encode_items(const struct bulk_call *bulk, const size_t *indexes, size_t count,
                         struct buffer *to)
{
    const struct kth_new_job *jobs = bulk->items;
    struct buffer memory;
    size_t bytes = 0;
    struct job_spec *specs = calloc(count, sizeof *specs);
    for (size_t i = 0; i < count; i++) {
        size_t one = enqueue_memory(&jobs[indexes[i]]) + rules_bytes(bulk);
        bytes += trace_of(bulk, indexes[i]) == NULL ? one : 2 * one + TRACE_OPTION_MAX;
    }
    buffer_init(&memory, bytes);
    bool good = specs != NULL && buffer_reserve(&memory, bytes);
    for (size_t i = 0; good && i < count; i++) {
        const char *trace = trace_of(bulk, indexes[i]);
        uint64_t called_ms = bulk->call_times == NULL ? 0 : bulk->call_times[indexes[i]];
        specs[i] =
            enqueue_spec(&jobs[indexes[i]], rules_at(bulk->rules, indexes[i]), called_ms, &memory);
        if (trace != NULL) trace_add(&specs[i], trace, &memory);
    }
    /* All jobs in a call have the same `member` field, so read it from the first job. */
    const struct kth_new_job *first = &jobs[indexes[0]];
    if (good && kth_id_is_zero(&first->member)) {
        command_encode_enqueue(to, specs, (uint16_t)count);
    } else if (good) {
        struct batch_member_lease member_lease = {first->member, first->member_token};
        command_encode_batch_add(to, &member_lease, specs, (uint16_t)count);
    }
    buffer_release(&memory);
    free(specs);
    return good;
}

static void take_item(const struct bulk_call *bulk, size_t index, const struct item_result *result)
{
    struct kth_new_job *job = &((struct kth_new_job *)bulk->items)[index];
    job->status = result->status;
    job->state = result->state;
    job->holder = result->holder;
    job->error[0] = '\0';
    if (result->status != KTH_OK && result->status != KTH_ERR_EXISTS) {
        safe_text_set(job->error, sizeof job->error, result->text, kth_status_text(result->status));
    } else if (!kth_id_is_zero(&result->id)) {
        job->id = result->id;
    }
    if (result->status == KTH_ERR_DUPLICATE) {
        char holder[KTH_ID_TEXT_SIZE];
        kth_id_format(&result->holder, holder);
        (void)snprintf(job->error, sizeof job->error, "job %s holds the unique key", holder);
    }
}

/* Sets the status of a job whose whole request failed. After a capacity or permission error, or if the cluster is too old for the rules, the
 * job counts as rejected. After any other error, the job's outcome is unknown. */
static void leave_item(const struct bulk_call *bulk, size_t index, enum kth_status status,
                       const char *message)
{
    bool refused = status == KTH_ERR_MEMORY || status == KTH_ERR_NOSPACE ||
                   status == KTH_ERR_REFUSED || (status == KTH_ERR_VERSION && bulk->rules != NULL);
    reject(&((struct kth_new_job *)bulk->items)[index], refused ? status : KTH_ERR_UNKNOWN,
           message);
}

bool bulk_call_jobs(struct kth_new_job *jobs, const struct kth_job_rules *rules, size_t count,
                    struct bulk_call *bulk_out, size_t *wrong_out)
{
    for (size_t i = 0; i < count; i++) {
        if (jobs[i].size == sizeof *jobs) continue;
        *wrong_out = i;
        return false;
    }
    bool has_own_ids = false; /* A generated id cannot collide, so the cluster never replaces it. */
    bool has_rules = false;
    for (size_t i = 0; i < count; i++) {
        if (!check(&jobs[i], rules_at(rules, i))) continue;
        has_rules = has_rules || (rules != NULL && rules_are_set(&rules[i]));
        has_own_ids = has_own_ids || !kth_id_is_zero(&jobs[i].id);
        if (kth_id_is_zero(&jobs[i].id)) kth_id_new(&jobs[i].id);
        if (!kth_id_equal(&jobs[i].member, &jobs[0].member) ||
            jobs[i].member_token != jobs[0].member_token) {
            reject(&jobs[i], KTH_ERR_MISUSE,
                   "all jobs in one call must have the same member and member_token");
        }
    }
    *bulk_out = (struct bulk_call){
        .items = jobs,
        .rules = has_rules ? rules : NULL,
        .count = count,
        .request_count_max = KTH_ENQUEUE_COUNT_MAX,
        .bytes = item_bytes,
        .encode = encode_items,
        .take = take_item,
        .leave = leave_item,
        .wants_details = has_own_ids,
        .what = "an enqueue request",
    };
    return true;
}

enum kth_status kth_enqueue_many(struct kth_client *client, struct kth_new_job *jobs, size_t count)
{
    return kth_enqueue_many_with(client, jobs, NULL, count);
}

enum kth_status kth_enqueue_many_with(struct kth_client *client, struct kth_new_job *jobs,
                                      const struct kth_job_rules *rules, size_t count)
{
    struct bulk_call bulk;
    size_t wrong = 0;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (jobs == NULL && count > 0) {
        return client_fail(client, KTH_ERR_MISUSE, "jobs is NULL, but count is not 0");
    }
    if (!bulk_call_jobs(jobs, rules, count, &bulk, &wrong)) {
        return client_fail(client, KTH_ERR_MISUSE,
                           "jobs[%zu].size is wrong: call kth_new_job_init() first", wrong);
    }
    return client->spool_fallback.is_set ? spool_fallback_enqueue(client, jobs, &bulk)
                                         : bulk_call_run(client, &bulk);
}

enum kth_status kth_enqueue(struct kth_client *client, struct kth_new_job *job)
{
    return kth_enqueue_with(client, job, NULL);
}

enum kth_status kth_enqueue_with(struct kth_client *client, struct kth_new_job *job,
                                 const struct kth_job_rules *rules)
{
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (job == NULL) return client_fail(client, KTH_ERR_MISUSE, "job is NULL");
    enum kth_status status = kth_enqueue_many_with(client, job, rules, 1);
    if (status != KTH_OK) return status;
    if (job->status == KTH_OK || job->status == KTH_ERR_EXISTS) return KTH_OK;
    return client_fail(client, job->status, "%s", job->error);
}
