#include "client/lib/core/public_jobs.h"

#include <stdlib.h>
#include <string.h>

#include "client/lib/core/rules.h"

static struct slice optional_text(const char *text)
{
    return text == NULL ? slice_of(NULL, 0) : slice_text(text);
}

/* Each field is assigned separately, because clearing the large arrays would slow bulk enqueues. */
void public_job_fields(const struct kth_new_job *job, const struct kth_job_rules *rules,
                       struct job_fields *fields)
{
    bool has_until = job->unique_until >= KTH_UNIQUE_START && job->unique_until <= KTH_UNIQUE_SPAN;
    fields->spec = (struct job_spec){.id = job->id,
                                     .queue = optional_text(job->queue),
                                     .worker = optional_text(job->worker),
                                     .args = slice_of(job->args, job->args_size),
                                     .priority = job->priority,
                                     .max_attempts = job->max_attempts,
                                     .lease_ms = job->lease_ms,
                                     .schedule_at_ms = job->schedule_at_ms,
                                     .schedule_in_ms = job->schedule_in_ms};
    fields->tag_count = job->tag_count;
    fields->meta = slice_of(job->meta, job->meta_size);
    fields->unique = (struct job_unique){.key = optional_text(job->unique_key),
                                         .span_ms = job->unique_ms,
                                         .until = has_until ? (uint8_t)job->unique_until : 0,
                                         .replace = job->unique_replace};
    fields->batch = job->batch;
    fields->after_count = job->after_count;
    fields->if_failed = job->if_failed;
    fields->group = rules_group(rules);
    fields->expiry = rules_expiry(rules);
    fields->member_lease = (struct batch_member_lease){job->member, job->member_token};
    for (size_t i = 0; i < job->tag_count && job->tag_count <= KTH_TAGS_MAX; i++) {
        fields->tags[i] = optional_text(job->tags == NULL ? NULL : job->tags[i]);
    }
    if (job->after != NULL && job->after_count <= KTH_AFTER_MAX) {
        memcpy(fields->after, job->after, job->after_count * sizeof *job->after);
    }
}

size_t public_jobs_find_unset(const struct kth_new_job *given, size_t count)
{
    size_t index = 0;
    while (index < count && given[index].size == sizeof *given) {
        index++;
    }
    return index;
}

static void report(const struct pending_job *job, struct kth_new_job *to)
{
    static_assert(sizeof to->error == sizeof job->error, "the message is copied whole");
    to->id = job->spec.id;
    to->status = job->status;
    to->state = job->state;
    to->holder = job->holder;
    memcpy(to->error, job->error, sizeof to->error);
}

bool public_jobs_init(struct public_jobs *jobs, struct kth_new_job *given,
                      const struct kth_job_rules *rules, size_t count)
{
    struct job_fields fields = {.tag_count = 0};
    struct pending_job spare = {.state = 0}; /* Each job gets a status even without memory. */
    *jobs = (struct public_jobs){.given = given, .count = count};
    jobs->pending = calloc(count > 0 ? count : 1, sizeof *jobs->pending);
    buffer_init(&jobs->options, SIZE_MAX);
    for (size_t i = 0; i < count; i++) {
        struct pending_job *job = jobs->pending == NULL ? &spare : &jobs->pending[i];
        public_job_fields(&given[i], rules == NULL ? NULL : &rules[i], &fields);
        bool is_valid = pending_job_init(job, &fields, &jobs->options);
        if (given[i].after == NULL && given[i].after_count > 0) {
            pending_job_fail(job, KTH_ERR_MISUSE,
                             "the field 'after' is NULL, but after_count is not 0");
        } else if (is_valid && (!kth_id_equal(&given[i].member, &given[0].member) ||
                                given[i].member_token != given[0].member_token)) {
            pending_job_fail(job, KTH_ERR_MISUSE,
                             "all jobs in one call must have the same member and member_token");
        }
        /* Lack of memory fails the call, and does not mean that the job is invalid. */
        if (job->status == KTH_ERR_NOMEM) job->status = KTH_ERR_UNKNOWN;
        report(job, &given[i]);
    }
    if (jobs->pending == NULL || jobs->options.failed) return false;
    /* The buffer may have moved while it grew. */
    for (size_t i = 0, at = 0; at < jobs->options.size; i++) {
        jobs->pending[i].spec.options.data = jobs->options.data + at;
        at += jobs->pending[i].spec.options.size;
    }
    return true;
}

void public_jobs_release(struct public_jobs *jobs)
{
    free(jobs->pending);
    buffer_release(&jobs->options);
}

void public_jobs_report(const struct public_jobs *jobs)
{
    for (size_t i = 0; i < jobs->count; i++) {
        report(&jobs->pending[i], &jobs->given[i]);
    }
}
