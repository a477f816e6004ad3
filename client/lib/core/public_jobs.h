/* public_jobs.h - Converts the frozen public structs of a new job to the library's own types. */
#ifndef KTH_CLIENT_LIB_CORE_PUBLIC_JOBS_H
#define KTH_CLIENT_LIB_CORE_PUBLIC_JOBS_H

#include <kathikon/groups.h>

#include "client/lib/core/pending_job.h"

/* The jobs of one public call. A zeroed struct has no jobs. */
struct public_jobs {
    struct kth_new_job *given;
    struct pending_job *pending;
    size_t count;
    struct buffer options;
};

/* Points @fields, which must be initialized, at the values of @job and of @rules, which may be NULL.
 * Invalid values are left for pending_job_init() to reject. */
void public_job_fields(const struct kth_new_job *job, const struct kth_job_rules *rules,
                       struct job_fields *fields);

/* Returns the index of the first job that kth_new_job_init() did not initialize, or @count. */
size_t public_jobs_find_unset(const struct kth_new_job *given, size_t count);

/* Converts the @given jobs and their @rules, which may be NULL. Stores the generated ids and the
 * errors in @given. Returns false if memory runs out. The caller releases @jobs in both cases. */
bool public_jobs_init(struct public_jobs *jobs, struct kth_new_job *given,
                      const struct kth_job_rules *rules, size_t count);
void public_jobs_release(struct public_jobs *jobs);

/* Copies the id and the outcome of each job to the caller's struct. */
void public_jobs_report(const struct public_jobs *jobs);

#endif
