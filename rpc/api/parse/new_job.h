/* new_job.h - Turns a job in a request into the job_spec that commands carry. */
#ifndef KTH_RPC_API_PARSE_NEW_JOB_H
#define KTH_RPC_API_PARSE_NEW_JOB_H

#include "raft_fsm/command/command.h"
#include "raft_fsm/command/types/batch_commands.h"
#include "rpc/json/fields.h"

/* A job's encoded options are at most this many bytes larger than their JSON. */
#define NEW_JOB_MEMORY 256u

struct new_job {
    struct job_spec spec;
    struct batch_member_lease member_lease; /* Zero unless a member of the batch adds the job. */
};

/* Reads a job to enqueue. Returns false and sets @fault_out if the job is invalid. A job without an
 * id gets the zero id.
 *
 * The result points into @object, @texts and @memory. @memory receives the compressed arguments and
 * the options. @texts and @memory must not be reallocated, so each needs spare capacity for the
 * size of @object plus NEW_JOB_MEMORY. */
bool new_job_read(struct slice object, struct buffer *texts, struct buffer *memory,
                  struct new_job *job_out, struct field_error *fault_out);

struct imported_job {
    struct job_spec spec;
    bool last_run; /* Its last attempt was running; see rpc/json/imported_job.h. */
};

/* Works like new_job_read(), for a job that was exported from another cluster's API. The result
 * keeps only the job's remaining attempts and remaining time. Returns false without an error if the
 * job had finished. */
bool imported_job_read(struct slice object, struct buffer *texts, struct buffer *memory,
                       struct imported_job *job_out, struct field_error *fault_out);

/* Reads the job that a schedule or a batch will create, and encodes it into @to. Returns the
 * encoded job, which is empty if @object is empty or null.
 *
 * The callback job of a nested batch joins the parent batch, whose id is *@outer. That id is zero
 * if the batch is not nested. For a schedule, @outer is NULL. */
struct slice later_job_read(struct slice object, const struct kth_id *outer, struct buffer *texts,
                            struct buffer *to, struct field_error *fault);

#endif
