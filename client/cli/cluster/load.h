/* load.h - The state of `kathikon cluster load`, which its files share.
 *
 * cmd_load.c reads the dump and decides which lines to load in which pass. load_import.c stores jobs
 * in their state. If the cluster or the user's permissions do not allow that, load_enqueue.c
 * enqueues the jobs again instead. load_settings.c loads queues and schedules. load_sort.c orders
 * the jobs that have dependencies. */
#ifndef KTH_CLIENT_CLI_CLUSTER_LOAD_H
#define KTH_CLIENT_CLI_CLUSTER_LOAD_H

#include <stdio.h>

#include "client/cli/cli.h"
#include "client/cli/cluster/dump_line.h"

#define LOAD_GROUP_MAX 200u /* Maximum number of jobs sent together. */

enum load_pass {
    LOAD_FIRST,    /* The dump itself. */
    LOAD_FAILED,   /* The failed jobs that other jobs wait for. */
    LOAD_DEFERRED, /* The jobs whose dependencies were missing. Repeats while it makes progress. */
    LOAD_LAST,     /* The same jobs once more, to report those that cannot be stored. */
};

struct load {
    struct cli *cli;
    bool jobs_only;
    bool finished;        /* Load finished jobs too. */
    uint8_t flags;        /* IMPORT_DRY_RUN and IMPORT_RUN. */
    uint64_t split_at_ms; /* From --split-at, or 0. */

    /* What load_import_probe() has learned about the cluster. */
    bool probed;
    const char *cannot_import; /* Why jobs must be enqueued instead, or NULL. */
    uint64_t split_cluster_id; /* The cluster that this one replaced in a forced recovery, or 0. */

    enum load_pass pass;
    int error;       /* errno of a failed read. */
    uint64_t number; /* Current line number. */
    /* The lines of the jobs that are waiting to be sent. lines[count] is the line being parsed. */
    struct dump_line lines[LOAD_GROUP_MAX];
    size_t count;
    size_t bytes; /* The total size of those lines. */

    FILE *deferred; /* Temporary file of jobs to send again in the next pass. */
    uint64_t deferred_count;
    bool changed; /* A deferred job was modified, so the next pass may succeed in storing it. */
    FILE *failed; /* Temporary file of the jobs for LOAD_FAILED. */
    /* Ids of all jobs that other jobs wait for. Sorted after the first pass. */
    struct buffer awaited;
    /* In a dry run, ids of the jobs that the first pass would store. Sorted after that pass. */
    struct buffer assumed;
    /* In a dry run, one byte for each id in `awaited`: 1 if a later pass would store that job. */
    struct buffer assumed_later;
    /* Ids of the dump's finished jobs, except in a merge, where the cluster compares the states. */
    struct buffer finished_ids;
    /* In a merge, ids of the dump's unfinished jobs that this cluster already had. */
    struct buffer known_ids;

    uint64_t outcomes[IMPORT_OUTCOME_COUNT];
    uint64_t ended;          /* Finished jobs that were skipped. */
    uint64_t members;        /* Stored jobs that belonged to a batch. */
    uint64_t others;         /* Number of queues and schedules loaded. */
    enum kth_status refused; /* Status of the last rejected job. */
    bool merged;             /* Some job came from the cluster that this one replaced. */
    bool unnamed;            /* Some job did not name its cluster. */
};

/* ---- load.c ---- */

/* Reports that the current line is invalid, and returns KTH_ERR_INVALID. */
enum kth_status load_invalid_line(const struct load *load, const char *why);

/* Reports the client's last error for the current line, and returns @status. */
enum kth_status load_failed(const struct load *load, enum kth_status status);

/* Reports a rejected job. Returns KTH_OK if the error concerns only this job, so that loading
 * continues. Otherwise returns @status. */
enum kth_status load_rejected(struct load *load, const struct kth_id *id, enum kth_status status,
                              struct slice why);

/* Appends the JSON @object to a temporary @file, and returns the status. */
enum kth_status load_keep(FILE *file, struct slice object);

/* Saves the JSON @object for the next pass, and returns the status. */
enum kth_status load_defer(struct load *load, struct slice object);

/* Counts the @outcome of job @id from @line, and names the job if an operator should look at it. */
void load_count(struct load *load, const struct dump_line *line, const struct kth_id *id,
                enum import_outcome outcome);

/* Names the known jobs that an earlier request held and that nobody has retried. That request can
 * be this load's own, if its response was lost and the client sent the request again. */
void load_report_held(struct load *load);

/* Names the jobs that are finished in the dump but unfinished in this cluster. That happens if an
 * earlier dump was loaded, and the source cluster then cancelled, replaced or ran the job. */
void load_report_outdated(struct load *load);

/* Prints how many jobs had each outcome. */
void load_print_summary(const struct load *load);

/* Returns true if another job waits for job @id. Call after load_index_ids(). */
bool load_is_awaited(const struct load *load, const struct kth_id *id);

/* Sorts `awaited` and `assumed`, and prepares `assumed_later`. Call after the first pass. */
void load_index_ids(struct load *load);

/* Notes that a dry run would store job @id. */
void load_assume(struct load *load, const struct kth_id *id);

/* Returns true if a dry run would have stored the awaited job @id. Returns false in the first pass. */
bool load_is_assumed(const struct load *load, const struct kth_id *id);

/* ---- load_sort.c ---- */

/* Sorts the deferred jobs so that each follows its dependencies, and returns the status. LOAD_LAST
 * gets the reverse order, so that a merge holds a job before it holds that job's dependency. The
 * cluster would otherwise treat the held dependency as failed, and cancel or run the job. */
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
