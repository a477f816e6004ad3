/* enqueue.c - Enqueues jobs, singly or in bulk. */
#include <stdio.h>
#include <stdlib.h>

#include "client/lib/calls/enqueue.h"
#include "client/lib/core/bulk_call.h"
#include "client/lib/core/client.h"
#include "client/lib/spool/spool_fallback.h"
#include "rpc/client/values/payload.h"
#include "rpc/client/values/safe_text.h"

#define SPEC_FIXED_MAX 64u /* An upper bound for the fixed-size part of an encoded job. */

void kth_new_job_init(struct kth_new_job *job)
{
    if (job == NULL) return;
    *job = (struct kth_new_job){.size = sizeof *job, .unique_until = KTH_UNIQUE_DONE};
}

static enum kth_status fail_memory(struct kth_client *client)
{
    return client_fail(client, KTH_ERR_NOMEM, "not enough memory for the request in the client");
}

enum kth_status enqueue_encode_template(struct kth_client *client, struct kth_new_job job,
                                        const struct kth_job_rules *rules, struct buffer *to)
{
    struct public_jobs one;
    struct buffer memory;
    enum kth_status status = KTH_OK;
    job.schedule_at_ms = job.schedule_in_ms = 0;
    buffer_init(&memory, KTH_ARGS_MAX);
    bool has_memory = public_jobs_init(&one, &job, rules, 1);
    if (job.status != KTH_ERR_UNKNOWN) {
        status = client_fail(client, job.status, "%s", job.error);
    } else if (has_memory && buffer_reserve(&memory, job.args_size)) {
        payload_pack_spec(&one.pending->spec, &memory);
        schedule_job_encode(to, &one.pending->spec);
    } else {
        status = fail_memory(client);
    }
    buffer_release(&memory);
    public_jobs_release(&one);
    return status;
}

/* Returns an upper bound on the size of @job in a request. */
static size_t request_bytes(const struct pending_job *job)
{
    const struct job_spec *spec = &job->spec;
    return SPEC_FIXED_MAX + spec->queue.size + spec->worker.size + spec->options.size +
           spec->args.size;
}

size_t enqueue_fits(const struct pending_job *jobs, size_t count, size_t bytes_max)
{
    size_t bytes = request_bytes(&jobs[0]);
    size_t fit = 1;
    while (fit < count && fit < KTH_ENQUEUE_COUNT_MAX) {
        bytes += request_bytes(&jobs[fit]);
        if (bytes > bytes_max) break;
        fit++;
    }
    return fit;
}

static struct pending_job *job_at(const struct bulk_call *bulk, size_t index)
{
    return &((struct pending_job *)bulk->items)[index];
}

static size_t item_bytes(const struct bulk_call *bulk, size_t index)
{
    const struct pending_job *job = job_at(bulk, index);
    return job->status == KTH_ERR_UNKNOWN ? request_bytes(job) : 0;
}

static bool encode_items(const struct bulk_call *bulk, const size_t *indexes, size_t count,
                         struct buffer *to)
{
    struct buffer memory;
    size_t bytes = 0;
    struct job_spec *specs = malloc(count * sizeof *specs);
    if (specs == NULL) return false;
    for (size_t i = 0; i < count; i++) {
        specs[i] = job_at(bulk, indexes[i])->spec;
        if (specs[i].args.size > PAYLOAD_PACK_MIN) bytes += specs[i].args.size;
    }
    buffer_init(&memory, bytes + 1);
    bool good = buffer_reserve(&memory, bytes);
    for (size_t i = 0; bytes > 0 && i < count; i++) {
        payload_pack_spec(&specs[i], &memory);
    }
    const struct batch_member_lease *lease = &job_at(bulk, indexes[0])->member_lease;
    if (good && kth_id_is_zero(&lease->member)) {
        command_encode_enqueue(to, specs, (uint16_t)count);
    } else if (good) {
        command_encode_batch_add(to, lease, specs, (uint16_t)count);
    }
    buffer_release(&memory);
    free(specs);
    return good;
}

static void take_item(const struct bulk_call *bulk, size_t index, const struct item_result *result)
{
    struct pending_job *job = job_at(bulk, index);
    job->status = result->status;
    job->state = result->state;
    job->holder = result->holder;
    job->error[0] = '\0';
    if (result->status != KTH_OK && result->status != KTH_ERR_EXISTS) {
        safe_text_set(job->error, sizeof job->error, result->text, kth_status_text(result->status));
    } else if (!kth_id_is_zero(&result->id)) {
        job->spec.id = result->id;
    }
    if (result->status == KTH_ERR_DUPLICATE) {
        char holder[KTH_ID_TEXT_SIZE];
        const struct kth_id *member = item_result_member(result, &job->spec.id);
        if (member != NULL) job->spec.id = *member;
        kth_id_format(&result->holder, holder);
        (void)snprintf(job->error, sizeof job->error, "job %s holds the unique key%s", holder,
                       member != NULL ? PENDING_JOB_FOLLOWS : "");
    }
}

/* Sets the status of a job whose whole request failed. After a capacity or permission error, the
 * job counts as rejected. After any other error, the job's outcome is unknown. */
static void leave_item(const struct bulk_call *bulk, size_t index, enum kth_status status,
                       const char *message)
{
    bool refused =
        status == KTH_ERR_MEMORY || status == KTH_ERR_NOSPACE || status == KTH_ERR_REFUSED;
    pending_job_fail(job_at(bulk, index), refused ? status : KTH_ERR_UNKNOWN, message);
}

void bulk_call_jobs(struct pending_job *jobs, size_t count, struct bulk_call *bulk_out)
{
    bool has_own_ids = false;
    bool has_rules = false;
    for (size_t i = 0; i < count; i++) {
        if (jobs[i].status != KTH_ERR_UNKNOWN) continue;
        has_rules |= jobs[i].has_rules;
        has_own_ids |= jobs[i].has_own_id;
    }
    *bulk_out = (struct bulk_call){
        .items = jobs,
        .has_rules = has_rules,
        .count = count,
        .request_count_max = KTH_ENQUEUE_COUNT_MAX,
        .bytes = item_bytes,
        .encode = encode_items,
        .take = take_item,
        .leave = leave_item,
        .wants_details = has_own_ids,
        .what = "an enqueue request",
    };
}

enum kth_status enqueue_pending(struct kth_client *client, struct pending_job *jobs, size_t count)
{
    struct bulk_call bulk;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    bulk_call_jobs(jobs, count, &bulk);
    return client->spool_fallback.is_set ? spool_fallback_enqueue(client, &bulk)
                                         : bulk_call_run(client, &bulk);
}

enum kth_status kth_enqueue_many(struct kth_client *client, struct kth_new_job *jobs, size_t count)
{
    return kth_enqueue_many_with(client, jobs, NULL, count);
}

enum kth_status kth_enqueue_many_with(struct kth_client *client, struct kth_new_job *jobs,
                                      const struct kth_job_rules *rules, size_t count)
{
    struct public_jobs all;
    if (!client_begin(client)) return KTH_ERR_MISUSE;
    if (jobs == NULL && count > 0) {
        return client_fail(client, KTH_ERR_MISUSE, "jobs is NULL, but count is not 0");
    }
    size_t wrong = public_jobs_find_unset(jobs, count);
    if (wrong < count) {
        return client_fail(client, KTH_ERR_MISUSE,
                           "jobs[%zu].size is wrong: call kth_new_job_init() first", wrong);
    }
    bool has_memory = public_jobs_init(&all, jobs, rules, count);
    enum kth_status status =
        has_memory ? enqueue_pending(client, all.pending, count) : fail_memory(client);
    if (has_memory) public_jobs_report(&all);
    public_jobs_release(&all);
    return status;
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
