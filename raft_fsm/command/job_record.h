/* job_record.h - The self-describing binary encoding of a job, used in query results. Not part of
 * the public API. */
#ifndef KTH_RAFT_FSM_COMMAND_JOB_RECORD_H
#define KTH_RAFT_FSM_COMMAND_JOB_RECORD_H

#include <stddef.h>

#include "raft_fsm/base/buffer.h"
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

/* The next three functions serve the later versions of the record; see job_export.h. */

/* Appends a record of @version with @extras before its checksum. Marks @to as failed if a field of
 * @job is out of range. */
void job_record_put(struct buffer *to, const struct kth_job *job, uint8_t version,
                    struct slice extras);

/* Like kth_job_decode(), but accepts versions up to @version_max, and positions @extras_out at the
 * record's extras. */
enum kth_status job_record_read(struct slice record, uint8_t version_max, struct kth_job *job_out,
                                struct reader *extras_out);

/* Returns the version of @record, which job_record_read() must have accepted. */
uint8_t job_record_version(struct slice record);

#endif
