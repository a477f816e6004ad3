/* dump_jobs.h - Writes the jobs of a running cluster as lines for `cluster load`. */
#ifndef KTH_CLIENT_CLI_DUMP_DUMP_JOBS_H
#define KTH_CLIENT_CLI_DUMP_DUMP_JOBS_H

#include "client/cli/cli.h"
#include "client/cli/dump/dump_callbacks.h"
#include "client/cli/dump/dump_marks.h"
#include "raft_fsm/base/buffer.h"
#include "rpc/json/job_dump.h"

struct dump_jobs {
    struct cli *cli;
    struct dump_writer writer;
    struct dump_callbacks callbacks;
    struct dump_source source;
    uint64_t applied_index; /* With --stale, the node's log index at the start. Otherwise 0. */
    bool reads_reruns;      /* The cluster's jobs read the result of a rerun, not the original's. */
    struct kth_events_options events;
    int state; /* The job state being listed. States with lower values were already listed. */
    /* Ids of the jobs that became available while that state was being listed, oldest first. */
    struct buffer postponed;
    /* Ids of the retryable jobs that were written and may become due. */
    struct buffer retries;
    uint64_t jobs;    /* Lines written. */
    uint64_t late;    /* Lines written for jobs that were enqueued or requeued during the dump. */
    uint64_t members; /* Number of unfinished jobs that belong to a batch. */
    uint64_t lost;    /* Number of jobs that were skipped because their args are lost. */
    uint64_t moved;   /* How often a job started or finished during the dump. */
};

/* Starts following the cluster's events, so that no job enqueued from now on is missed. */
enum kth_status dump_jobs_begin(struct dump_jobs *dump, struct cli *cli);

/* Prints all jobs. Returns KTH_ERR_BEHIND if events happened faster than they could be read. */
enum kth_status dump_jobs_put(struct dump_jobs *dump);

/* Ends the line that output_open() began, and returns the status. @job is NULL unless the line
 * describes a job. */
enum kth_status dump_end_line(struct dump_jobs *dump, const struct kth_job *job);

/* Ends the output, which a load rejects unless @is_whole is set, and releases the memory. */
void dump_jobs_end(struct dump_jobs *dump, bool is_whole);

#endif
