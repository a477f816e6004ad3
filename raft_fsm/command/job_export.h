/* job_export.h - Version 2 of the job record, which moves a job from one cluster to another.
 *
 * The record is that of version 1 (job_record.h) with a block of extras before the checksum. The
 * extras hold the state that struct kth_job has no field for. Each extra is {u8 kind, u32 size,
 * bytes}. Kinds appear in ascending order, and an extra whose value is zero is omitted, so a later
 * release can add a kind without changing the records of jobs that do not use it. */
#ifndef KTH_RAFT_FSM_COMMAND_JOB_EXPORT_H
#define KTH_RAFT_FSM_COMMAND_JOB_EXPORT_H

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/command/job.h"
#include "raft_fsm/command/job_options.h"

#define JOB_EXPORT_VERSION 2u

struct job_export {
    struct kth_job job;
    /* With version 1, the extras below are unknown, and job_export_estimate() has filled them. */
    uint8_t version;
    uint64_t content_hash; /* Identifies a repeated enqueue of the job. 0 if unknown. */
    bool holds_key;        /* The job holds its unique key. */
    bool holds_group;      /* The job is the holder of its ordered group. */
    uint64_t waits_for;    /* Bit i is set if the job's i-th dependency is unmet. */
    bool has_link;         /* Since feature level 11. The link need not fit the job's state. */
    struct job_link link;
    struct slice checkpoint;
};

/* Appends the record of @export in its version. Marks @to as failed if a field is out of range. */
void job_export_encode(struct buffer *to, const struct job_export *export);

/* Decodes an untrusted record of version 1 or 2. The slices in @export_out point into @record.
 * Returns KTH_ERR_VERSION if the record has a later version or an unknown extra, because ignoring
 * the extra would lose state. Returns KTH_ERR_FORMAT if the record is damaged. */
enum kth_status job_export_decode(struct slice record, struct job_export *export_out);

/* Derives `holds_key` and `waits_for` from the job's state and options, which must be valid. A
 * scheduled job is assumed to wait for all its dependencies. */
void job_export_estimate(struct job_export *export);

/* Returns true if the job waits for the holder of its unique key, because it has neither started nor
 * taken the key. This is how a record without a link marks a follower. */
bool job_export_is_follower(const struct job_export *export);

/* Returns true if the job has a link that fits its state, which an operator may have edited. */
bool job_export_is_linked(const struct job_export *export);

/* Returns true if the job can be stored with its link only after the job that the link names. */
bool job_export_awaits_link(const struct job_export *export);

/* Returns true if the job could run without its link, although that link forbids it. */
bool job_export_needs_link(const struct job_export *export);

#endif
