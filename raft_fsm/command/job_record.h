/* job_record.h - The self-describing binary encoding of a job, used in query results. Not part of
 * the public API. */
#ifndef KTH_RAFT_FSM_COMMAND_JOB_RECORD_H
#define KTH_RAFT_FSM_COMMAND_JOB_RECORD_H

#include <stddef.h>

#include "raft_fsm/base/status.h"
#include "raft_fsm/command/job.h"

/* Returns the number of bytes that kth_job_encode() needs for @job. */
size_t kth_job_encoded_size(const struct kth_job *job);

/* Encodes @job into the @size bytes at @to: magic, version, fields and an XXH3-64 checksum. On
 * success, stores the number of bytes written in *@size_out. Returns KTH_ERR_INVALID if the
 * state, a count or a size is out of range, and KTH_ERR_TOO_LARGE if the record does not fit.
 * Thread-safe. */
enum kth_status kth_job_encode(const struct kth_job *job, void *to, size_t size, size_t *size_out);

/* Decodes an untrusted record. The slices in @job_out point into @data. Returns KTH_ERR_VERSION if
 * the record has a newer version. Returns KTH_ERR_FORMAT if the input is not a record, is truncated
 * or corrupt, or has a field out of range. On error, @job_out is unchanged. Thread-safe. */
enum kth_status kth_job_decode(const void *data, size_t size, struct kth_job *job_out);

#endif
