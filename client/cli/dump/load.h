/* load.h - The state of `kathikon cluster load`, which its files share.
 *
 * load_files.c orders the dumps, load_scan.c checks them, and cmd_load.c assigns lines to passes.
 * load_import.c stores jobs in their state. If the cluster or the user's permissions do not allow
 * that, load_enqueue.c enqueues the jobs again instead. load_existing.c checks the jobs whose ids are
 * taken. load_settings.c loads queues and schedules. load_sort.c orders the jobs that have
 * dependencies. load_callbacks.c finds the callback jobs that are lost. load_held.c retries the jobs
 * that a merge has held. */
#ifndef KTH_CLIENT_CLI_DUMP_LOAD_H
#define KTH_CLIENT_CLI_DUMP_LOAD_H

#include <stdio.h>

#include "client/cli/cli.h"
#include "client/cli/dump/dump_line.h"
#include "client/cli/dump/load_graph.h"
#include "client/cli/dump/temporary_file.h"
#include "client/cli/input/line_reader.h"

#define LOAD_GROUP_MAX 200u /* Maximum number of jobs sent together. */
/* A job with the largest arguments and result takes under 8 MiB, even if every byte is escaped. */
#define LOAD_LINE_BYTES_MAX ((size_t)60 << 20)
#define LOAD_LINE_LIMITS    ((struct line_limits){LOAD_LINE_BYTES_MAX, LOAD_LINE_BYTES_MAX})

#define LOAD_FILES_MAX 64

enum load_pass {
    LOAD_SETTINGS,  /* Queues and schedules. */
    LOAD_UPSTREAM,  /* The finished jobs that other jobs need, before a worker can claim those. */
    LOAD_JOBS,      /* All other jobs. */
    LOAD_DEFERRED,  /* The jobs whose dependencies were missing. Repeats while it makes progress. */
    LOAD_LAST,      /* The same jobs once more, to report those that cannot be stored. */
    LOAD_FORGOTTEN, /* The completed jobs that a merge has skipped, but that its new jobs need. */
};

/* A dump that the command line names. */
struct load_file {
    const char *name;
    int position; /* Among the arguments. */
    FILE *in;
    bool is_pipe; /* A pipe can be read only once, so the scan writes its lines to `copy`. */
    struct temporary_file copy;
    off_t start;            /* The offset of the first line. */
    uint64_t applied_index; /* The log index of the dumped node, or 0 if unknown. */
    uint64_t applied_at_ms; /* The time of that log entry. */

    /* The scan's reader, and its current line. */
    struct line_reader reader;
    struct slice text;
    bool has_text;

    uint64_t end;          /* The number of the last line. */
    uint64_t settings_end; /* The number of the last line with a queue or schedule. */
    struct buffer jobs;    /* The jobs that later dumps must not load. */
};

struct load {
    struct cli *cli;
    bool jobs_only;
    bool finished;        /* Load finished jobs too. */
    bool partial;         /* Accept a truncated dump, and skip lines that are not JSON. */
    bool without_batches; /* Load members even if their batch's callback job is lost. */
    bool retries_held;    /* After a dry run, retry the jobs that are already held. */
    uint8_t flags;        /* IMPORT_DRY_RUN and IMPORT_RUN. */
    uint64_t split_at_ms; /* From --split-at, or 0. */

    /* What load_import_probe() has learned about the cluster. */
    bool probed;
    const char *cannot_import; /* Why jobs must be enqueued instead, or NULL. */
    uint64_t split_cluster_id; /* The cluster that this one replaced in a forced recovery, or 0. */

    struct load_file files[LOAD_FILES_MAX];
    size_t file_count;

    /* What load_scan() has learned about the dumps. */
    struct load_graph graph;
    /* Ids of the dump's finished jobs, except in a merge, where the cluster compares the states. */
    struct buffer finished_ids;
    uint64_t timed_keys; /* Finished jobs with a live timed key, if the user cannot import them. */
    uint64_t linked;     /* Jobs that only their link keeps from running. */
    bool drops_links;    /* The cluster's feature level has no links. */

    struct buffer callbacks;    /* The lost callback jobs that have not been reported yet. */
    size_t callbacks_compacted; /* The size of `callbacks` when it last had no duplicates. */

    enum load_pass pass;
    struct load_file *file; /* Current dump. */
    uint64_t number;        /* Current line number. */
    /* The lines of the jobs that are waiting to be sent. lines[count] is the line being parsed. */
    struct dump_line lines[LOAD_GROUP_MAX];
    size_t count;
    size_t bytes; /* The total size of those lines. */

    struct temporary_file deferred; /* The jobs to send again in the next pass. */
    uint64_t deferred_count;
    bool changed; /* A deferred job was modified, so the next pass may succeed in storing it. */

    struct buffer held_jobs; /* Only load_held.c reads these two buffers. */
    struct buffer held_edges;

    uint64_t outcomes[IMPORT_OUTCOME_COUNT];
    uint64_t ended;          /* Finished jobs that were skipped. */
    uint64_t different;      /* Jobs whose id belongs to a different job. */
    uint64_t members;        /* Stored jobs that belonged to a batch. */
    uint64_t others;         /* Number of queues and schedules loaded. */
    uint64_t removed;        /* Jobs of which the cluster remembers only the id. */
    enum kth_status refused; /* Status of the last rejected job. */
    bool merged;             /* Some job came from the cluster that this one replaced. */
    bool unnamed;            /* Some job did not name its cluster. */
    bool cannot_compare;     /* The user lacks the permission to read some existing job. */
};

/* Returns true if the jobs of the cluster @source are merged. */
static inline bool load_is_merge(const struct load *load, uint64_t source)
{
    return load->split_at_ms != 0 || (source != 0 && source == load->split_cluster_id);
}

/* ---- load.c ---- */

/* Returns true if the job of @line holds a timed key whose period has not ended. */
bool load_holds_timed_key(const struct dump_line *line);

/* Returns true if the load includes the finished job of @line even if no other job needs it. */
bool load_includes_finished(const struct load *load, const struct dump_line *line);

/* Reports that the current line is invalid, and returns KTH_ERR_INVALID. */
enum kth_status load_invalid_line(const struct load *load, const char *why);

/* Reports the client's last error for the current line, and returns @status. */
enum kth_status load_failed(const struct load *load, enum kth_status status);

/* Reports a rejected job. Returns KTH_OK if the error concerns only this job, so that loading
 * continues. Otherwise returns @status. */
enum kth_status load_rejected(struct load *load, const struct kth_id *id, enum kth_status status,
                              struct slice why);

/* Each of these functions reports a failure and returns its status. @error is an errno value. */
enum kth_status load_read_failed(const struct load *load, int error);
enum kth_status load_out_of_memory(void);

/* Saves the JSON @object for the next pass, and returns the status. */
enum kth_status load_defer(struct load *load, struct slice object);

/* Counts the @outcome of job @id from @line, and names the job if an operator should look at it. */
void load_count(struct load *load, struct dump_line *line, const struct kth_id *id,
                enum import_outcome outcome);

/* Names the jobs that are finished in the dump but unfinished in this cluster. That happens if an
 * earlier dump was loaded, and the source cluster then cancelled, replaced or ran the job. */
void load_report_outdated(struct load *load);

/* Prints how many jobs had each outcome. */
void load_print_summary(const struct load *load);

/* ---- load_files.c ---- */

/* Opens the dumps of the command line. Reports an error and returns false if it cannot. The caller
 * must close the dumps in either case. */
bool load_files_open(struct load *load);
void load_files_close(struct load *load);

/* Reads the first line of each dump, and puts the most recent dump first. */
void load_files_sort(struct load *load);

/* Records that the current dump has the job of @line. */
void load_file_add_job(struct load *load, const struct dump_line *line);

/* Prepares @file for load_is_superseded(). Returns false if memory ran out while adding jobs. */
bool load_file_index(struct load_file *file);

/* Returns true if a dump in front of the current one has the job of @line. */
bool load_is_superseded(const struct load *load, const struct dump_line *line);

/* ---- load_scan.c ---- */

/* Reads the sorted dumps. Changes nothing in the cluster. Returns KTH_OK if all can be loaded. */
enum kth_status load_scan(struct load *load);

/* ---- load_callbacks.c ---- */

/* Records the callback jobs that wait for the job of @line. If the job @blocks, their loss fails the
 * load. */
void load_callbacks_add(struct load *load, const struct dump_line *line, bool blocks);

/* Names the recorded callback jobs that this cluster will not run, and forgets them. Returns KTH_OK
 * unless the load must fail. */
enum kth_status load_callbacks_report(struct load *load);

/* ---- load_existing.c ---- */

/* Checks the jobs that were just sent and already existed, and returns the status. Rejects a job
 * whose id belongs to a different job, and names a job that an earlier request has held. */
enum kth_status load_check_existing(struct load *load);

/* ---- load_held.c ---- */

/* Records that the job @dumped, which has @state in its dump, is held in the cluster. */
void load_held_add(struct load *load, const struct kth_job *dumped, int state);

/* Retries the recorded jobs, and returns the exit code. */
int load_held_retry(struct load *load);

/* ---- load_sort.c ---- */

/* Sorts the deferred jobs so that each follows its dependencies, and returns the status. LOAD_LAST
 * gets the unfinished jobs last and in reverse, so that a merge holds a job before it holds that job's
 * dependency. The cluster would otherwise treat the held dependency as failed, and cancel or run the job. */
enum kth_status load_sort_deferred(struct load *load);

/* ---- load_settings.c ---- */

enum kth_status load_queue(struct load *load, struct dump_line *line);
enum kth_status load_schedule(struct load *load, struct dump_line *line);

/* ---- load_import.c and load_enqueue.c ----
 *
 * The `add` functions parse lines[count] and return the status. The `send` functions send the first
 * `count` jobs, handle their outcomes and return the status. */

/* Finds out whether the cluster lets this user import jobs, and returns the status. */
enum kth_status load_import_probe(struct load *load);
enum kth_status load_import_add(struct load *load);
enum kth_status load_import_send(struct load *load);

/* Returns true if an enqueue must store the job of @line as cancelled, because the job was executing
 * and either was on its last attempt or had been asked to stop. */
bool load_enqueue_cancels(const struct dump_line *line);
enum kth_status load_enqueue_add(struct load *load);
enum kth_status load_enqueue_send(struct load *load);

#endif
