/* error_worker.h - The worker of a failed attempt, which is stored with the attempt's error.
 *
 * The encoding is {u32 pid, u8 name size, name, host}, or no bytes if the worker is unknown. */
#ifndef KTH_RAFT_FSM_COMMAND_TYPES_ERROR_WORKER_H
#define KTH_RAFT_FSM_COMMAND_TYPES_ERROR_WORKER_H

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/command/job_record.h"

#define ERROR_WORKER_HEAD_BYTES 5u
#define ERROR_WORKER_BYTES_MAX  (ERROR_WORKER_HEAD_BYTES + 2u * KTH_SESSION_NAME_MAX)

/* The values with which the worker opened its session. */
struct error_worker {
    struct slice name;
    struct slice host;
    uint32_t pid;
};

static inline bool error_worker_is_known(const struct error_worker *worker)
{
    return worker->name.size > 0 || worker->host.size > 0 || worker->pid != 0;
}

/* Returns the encoding of @worker, which is stored in @memory. */
struct slice error_worker_encode(const struct error_worker *worker,
                                 uint8_t memory[ERROR_WORKER_BYTES_MAX]);

/* This version of QUERY_JOB and QUERY_WAIT returns a job record of JOB_RECORD_VERSION_WORKERS, whose
 * extras are one slice16 worker for each error, or nothing. */
#define QUERY_VERSION_WORKERS      4u
#define JOB_RECORD_VERSION_WORKERS 3u

/* Decodes the untrusted result of any version of those queries. The outputs point into @record.
 * Returns false if the record is malformed. */
bool job_decode_with_workers(struct slice record, struct kth_job *job_out,
                             struct error_worker workers_out[KTH_ERRORS_MAX]);

/* Works like job_decode_with_workers(), but discards the workers. */
bool job_result_decode(struct slice record, struct kth_job *job_out);

#endif
