/* job_import.h - Reads a job that another cluster exported as JSON, for COMMAND_IMPORT.
 *
 * The readable keys override the record (see job_dump.h), so operators can edit a dump. JSON from a
 * release without records is read as if its record were empty. */
#ifndef KTH_RPC_JSON_JOB_IMPORT_H
#define KTH_RPC_JSON_JOB_IMPORT_H

#include "raft_fsm/command/job_export.h"
#include "rpc/json/job_format.h"

struct job_import {
    uint64_t source;     /* The id of the cluster that exported the job, or 0 if unknown. */
    struct kth_id batch; /* The batch in the job's record, or zero. The import drops the batch. */
    struct job_export export;
    struct buffer texts; /* The job points into these two buffers and into the JSON. */
    struct buffer memory;
};

/* Reads @object, which must be valid JSON in JOB_FORMAT_DUMP or JOB_FORMAT_IMPORT. Returns false and
 * sets @error_out if the job is invalid. The caller must release @job_out in both cases. */
bool job_import_read(struct slice object, enum job_format format, struct job_import *job_out,
                     struct field_error *error_out);
void job_import_release(struct job_import *job);

/* Appends a block of options to @to. The options that have readable keys come from the block
 * @readable, and all others from the block @recorded. */
void job_import_combine(struct buffer *to, struct slice readable, struct slice recorded);

/* Parses the JSON @value of the key `cluster`. An absent value yields 0. Returns false if @value is
 * not a string of 16 hex digits. */
bool dump_cluster_read(struct slice value, uint64_t *cluster_id_out);

#endif
