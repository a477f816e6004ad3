/* new_job.h - a job to be made, as callers write it: the keys of `kathikon enqueue --jsonl`. */
#ifndef KTH_RPC_API_PARSE_NEW_JOB_H
#define KTH_RPC_API_PARSE_NEW_JOB_H

#include "raft_fsm/command/command.h"
#include "raft_fsm/command/types/batch_commands.h"
#include "rpc/api/parse/fields.h"

/* What the options of a job take besides what its JSON has of them. */
#define NEW_JOB_MEMORY 256u

struct new_job {
    struct job_spec spec;
    struct batch_member_lease
        member_lease; /* zero: it is nobody who works on a member of its batch */
};

/* Reads @object. What the job is made of lies in @object, in @texts, and, packed args and options, in @memory: both
 * buffers must have room for the object's size and NEW_JOB_MEMORY, since they may not move. A job without an id has a
 * zero one. */
bool new_job_read(struct slice object, struct buffer *texts, struct buffer *memory,
                  struct new_job *job_out, struct field_error *fault_out);

struct old_job {
    struct job_spec spec;
    bool
        last_run; /* its last attempt was running, and it is to be cancelled: rpc/json/imported_job.h */
};

/* Reads a job as another cluster shows it, to go on with it here: with the attempts and the time that it has left. False
 * and no fault: it has ended, and has nothing to do here. Otherwise as above. */
bool old_job_read(struct slice object, struct buffer *texts, struct buffer *memory,
                  struct old_job *job_out, struct field_error *fault_out);

/* The job that a schedule or a batch is to make, as their commands want it, encoded into @to; empty if @object is. */
struct slice later_job_read(struct slice object, struct buffer *texts, struct buffer *to,
                            struct field_error *fault);

#endif
