/* job_dump.h - Writes an exported job as JSON. job_import.h reads it.
 *
 * Besides the job's readable keys, the JSON has two more. `cluster` is the id of the source, and
 * `record` is the job's export record (job_export.h) without args and result, in base64. New job
 * state travels in that record, so it needs no code here. */
#ifndef KTH_RPC_JSON_JOB_DUMP_H
#define KTH_RPC_JSON_JOB_DUMP_H

#include "raft_fsm/command/job_export.h"
#include "rpc/json/json_write.h"

struct dump_source {
    uint64_t cluster_id; /* 0 if unknown. */
    uint64_t wall_ms;    /* The cluster's clock at the start of the dump. */
};

/* Adds the key `cluster` to the open object in @out, unless @cluster_id is 0. */
void dump_add_cluster(struct json_out *out, uint64_t cluster_id);

/* Adds the keys `cluster` and `record` to the open object in @out. */
void job_dump_add_record(struct json_out *out, const struct job_export *export,
                         uint64_t cluster_id);

/* Adds all keys of a job line of `cluster dump` to the open object in @out. The job's args must not
 * be compressed. */
void job_dump_add_line(struct json_out *out, const struct job_export *export,
                       const struct dump_source *source);

#endif
