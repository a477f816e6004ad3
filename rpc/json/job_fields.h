/* job_fields.h - The definition of a job with its options decoded. This is the form in which jobs
 * are read from JSON and written to JSON; see job_format.h. */
#ifndef KTH_RPC_JSON_JOB_FIELDS_H
#define KTH_RPC_JSON_JOB_FIELDS_H

#include "raft_fsm/base/limits.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/job_rules.h"
#include "raft_fsm/command/types/batch_commands.h"

/* The struct owns no memory. A zeroed struct is a job in which nothing is set. */
struct job_fields {
    struct job_spec spec; /* Its `options` are not used; the fields below replace them. */
    struct slice tags[KTH_TAGS_MAX];
    size_t tag_count;
    struct slice meta;
    struct job_unique unique; /* `key.data` is NULL if the job has no unique key. */
    struct kth_id batch;
    struct kth_id after[KTH_AFTER_MAX];
    size_t after_count;
    uint8_t if_failed;        /* enum job_after_failed */
    struct job_group group;   /* `key` is empty if the job has no group. */
    struct job_expiry expiry; /* Both times are 0 if the job does not expire. */
    uint64_t called_ms; /* JOB_OPTION_CALLED_AT, or 0. It is only encoded, and has no JSON key. */
    struct slice trace;
    bool has_blank_queue; /* The JSON had a queue without a name, which selects the default. */
    /* Lets a running member of a closed batch add this job to the batch. */
    struct batch_member_lease member_lease;
};

/* Fills @job_out from @spec, whose options must be valid. */
void job_fields_decode(const struct job_spec *spec, struct job_fields *job_out);

/* Like job_fields_decode(), but for a job that was stored at @inserted_ms. Clears `unique.replace`,
 * which matters only at the moment of the enqueue, and converts the expiry to a fixed time. */
void job_fields_of_stored(const struct job_spec *spec, uint64_t inserted_ms,
                          struct job_fields *job_out);

/* Calls job_fields_of_stored() for @job. */
void job_fields_of_job(const struct kth_job *job, struct job_fields *job_out);

/* Appends the encoded options of @job to @to and returns them. Each tag must fit KTH_TAG_MAX. */
struct slice job_fields_encode_options(const struct job_fields *job, struct buffer *to);

#endif
