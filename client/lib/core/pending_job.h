/* pending_job.h - A job to enqueue, and its outcome. Every enqueue of the library and the CLI uses this
 * type, whether the job comes from the public structs, a line of JSON or an outbox row. */
#ifndef KTH_CLIENT_LIB_CORE_PENDING_JOB_H
#define KTH_CLIENT_LIB_CORE_PENDING_JOB_H

#include "rpc/json/job_fields.h"

/* The struct owns no memory. */
struct pending_job {
    struct job_spec spec; /* The options are encoded. The arguments are not yet compressed. */
    struct batch_member_lease member_lease;
    bool has_rules;  /* The job has a group or an expiry. */
    bool has_own_id; /* The producer chose the id, so the cluster may scope it. */
    /* The outcome, as in struct kth_new_job. Only a job with KTH_ERR_UNKNOWN is sent. */
    uint8_t state;
    enum kth_status status;
    struct kth_id holder;
    char error[128];
};

/* Fills @job from @fields, generates a missing id, and appends the job's options to @options. If the
 * job cannot be encoded, rejects it and returns false. The cluster does all other validation. */
bool pending_job_init(struct pending_job *job, const struct job_fields *fields,
                      struct buffer *options);

/* Returns true if the outcome @status and @error is that of a duplicate that is stored in its batch. */
bool pending_job_is_follower(enum kth_status status, const char *error);
#define PENDING_JOB_FOLLOWS ", so the member waits for that job"

/* Sets the outcome of a job that got no result from the cluster. */
void pending_job_fail(struct pending_job *job, enum kth_status status, const char *why);

/* Returns true if @job has the option @kind. */
bool pending_job_has(const struct pending_job *job, enum job_option kind);

#endif
