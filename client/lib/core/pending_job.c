#include "client/lib/core/pending_job.h"

#include <kathikon/kathikon.h>
#include <string.h>

#include "rpc/client/values/safe_text.h"

void pending_job_fail(struct pending_job *job, enum kth_status status, const char *why)
{
    job->status = status;
    job->state = 0;
    safe_text_set(job->error, sizeof job->error, slice_text(why), "");
}

bool pending_job_has(const struct pending_job *job, enum job_option kind)
{
    struct slice value;
    return job_option_find(job->spec.options, kind, &value);
}

static bool has_group(const struct job_fields *job)
{
    const struct job_group *group = &job->group;
    return group->key.data != NULL || group->ordered ||
           (group->limit | group->rate_count | group->rate_period_ms) != 0;
}

static bool has_expiry(const struct job_fields *job)
{
    return (job->expiry.at_ms | job->expiry.in_ms) != 0;
}

/* Returns an error message if the options cannot be encoded, or else NULL. */
static const char *options_error(const struct job_fields *job)
{
    if (job->tag_count > KTH_TAGS_MAX) return "a job can have at most 16 tags";
    for (size_t i = 0; i < job->tag_count; i++) {
        struct slice tag = job->tags[i];
        if (tag.data == NULL) return "a tag is NULL";
        if (tag.size < 1 || tag.size > KTH_TAG_MAX) return "each tag must be 1 to 64 bytes long";
    }
    if (job->meta.data == NULL && job->meta.size > 0) return "meta is NULL, but meta_size is not 0";
    if (job->meta.size > KTH_META_MAX) return "meta is larger than the limit of 4096 bytes";
    if (job->unique.key.size > KTH_KEY_MAX) return "unique_key is longer than 255 bytes";
    if (job->unique.key.data != NULL && job->unique.until == 0) {
        return "unique_until is not a valid enum kth_unique_until";
    }
    const char *why = has_group(job) ? job_group_error(&job->group) : NULL;
    return why == NULL && has_expiry(job) ? job_expiry_error(&job->expiry) : why;
}

/* Returns an error message if @job cannot be encoded, or else NULL. Sets *@status only for an error
 * other than KTH_ERR_INVALID. */
static const char *job_error(const struct job_fields *job, enum kth_status *status)
{
    const struct job_spec *spec = &job->spec;
    if (spec->worker.data == NULL) return "worker is missing; set it to the job's task name";
    if (spec->worker.size > KTH_WORKER_NAME_MAX) {
        return "worker (the task name) is longer than 255 bytes";
    }
    if (spec->queue.size > KTH_QUEUE_NAME_MAX) return "the queue name is longer than 128 bytes";
    if (job->after_count > KTH_AFTER_MAX) return "a job can have at most 64 dependencies";
    if (spec->args.data == NULL && spec->args.size > 0) {
        *status = KTH_ERR_MISUSE;
        return "args is NULL, but args_size is not 0";
    }
    if (spec->args.size <= KTH_ARGS_MAX) return options_error(job);
    *status = KTH_ERR_TOO_LARGE;
    return "args is larger than the limit of 1048576 bytes";
}

bool pending_job_init(struct pending_job *job, const struct job_fields *fields,
                      struct buffer *options)
{
    enum kth_status status = KTH_ERR_INVALID;
    const char *why = job_error(fields, &status);
    job->spec = fields->spec;
    job->member_lease = fields->member_lease;
    job->has_rules = has_group(fields) || has_expiry(fields);
    job->has_own_id = !kth_id_is_zero(&job->spec.id);
    job->state = 0;
    job->status = KTH_ERR_UNKNOWN;
    job->error[0] = '\0';
    if (why != NULL) {
        pending_job_fail(job, status, why);
        return false;
    }
    if (!job->has_own_id) kth_id_new(&job->spec.id);
    struct slice encoded = job_fields_encode_options(fields, options);
    if (options->failed) {
        pending_job_fail(job, KTH_ERR_NOMEM, "not enough memory for the request in the client");
        return false;
    }
    job->spec.options = encoded;
    return true;
}

bool pending_job_is_follower(enum kth_status status, const char *error)
{
    return status == KTH_ERR_DUPLICATE && strstr(error, PENDING_JOB_FOLLOWS) != NULL;
}
