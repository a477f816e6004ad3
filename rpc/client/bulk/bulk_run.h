/* bulk_run.h - The driver of every action by filter: cancel, retry, change, redrive, delete, and their dry
 * runs.
 *
 * The driver works in rounds. Each round is a page of QUERY_SELECT, the lookups of dependencies, or the
 * commands for some jobs. The caller sends a round's calls concurrently, and returns all of them:
 *
 *     while ((count = bulk_run_next(run, calls, sequence)) > 0) {
 *         ...send the calls, and wait for them...
 *         bulk_run_take(run, calls);
 *     }
 *
 * The caller may stop after any round, and another run can continue from the saved position. The driver
 * continues after a rejected job, and stops at a temporary error. Does no I/O and reads no clock. */
#ifndef KTH_RPC_CLIENT_BULK_BULK_RUN_H
#define KTH_RPC_CLIENT_BULK_BULK_RUN_H

#include "rpc/client/bulk/bulk_counts.h"
#include "rpc/client/bulk/bulk_position.h"
#include "rpc/client/bulk/bulk_scan.h"
#include "rpc/client/call_sequence.h"

#define BULK_ROUND_MAX 250u /* Calls. */
/* A pass handles jobs at most this many times. Then it reports the remaining jobs as refused. */
#define BULK_REPEATS_MAX 10u

/* What the next round does. */
enum bulk_stage {
    BULK_LISTING, /* Lists a page. If the caller stops here, no work is repeated. */
    BULK_MERGING, /* Lists another page for the window of dependent_window.h. */
    BULK_TAKING, /* Handles more jobs of the window. If the caller stops, the window is listed again. */
    BULK_LOOKING_UP,
    BULK_SENDING,
    BULK_DELETING, /* Deletes the jobs that the last round has cancelled. */
    BULK_ENDED,
};

struct bulk_problem {
    enum kth_status status; /* KTH_OK if there is no problem. */
    struct kth_id job;
    /* The job has only left its state, or the user may see the job but not change it. */
    bool has_moved_on;
    char message[CALL_ERROR_SIZE];
};

/* The results of one run. In a dry run, `done` and `given_up` count the jobs that the action would take. */
struct bulk_totals {
    struct bulk_counts counts;
    uint64_t stopping; /* Running jobs that were asked to stop. They are not `done`. */
    uint64_t refused;
    uint64_t listed;                      /* The rows of all pages. */
    uint64_t states[KTH_JOB_STATE_COUNT]; /* In a dry run, `done` for each state. */
    struct bulk_problem refusal;          /* The first one. A job that has moved on ranks last. */
    struct bulk_problem failure;          /* What has stopped the run. */
    bool has_cancelled; /* A delete may have left jobs that only the saved position finds. */
    char hidden_queue[KTH_QUEUE_NAME_MAX + 1]; /* See struct select_result. */
};

static inline uint64_t bulk_totals_handled(const struct bulk_totals *totals)
{
    return bulk_counts_handled(&totals->counts) + totals->stopping;
}

/* The struct is large. The caller may read its first four fields. */
struct bulk_run {
    struct bulk_request request;
    enum bulk_stage stage;
    struct bulk_totals totals;
    struct bulk_position position;

    struct bulk_cursor next_page;
    uint64_t handled_before; /* These two counts are those at the position. */
    uint64_t refused_before;
    size_t sent;                   /* The jobs of the plan that earlier rounds have handled. */
    size_t count;                  /* The calls of the current round. */
    uint32_t rows[BULK_ROUND_MAX]; /* For each call, the row of its job in the plan. */
    struct buffer redrives;        /* For each job of the plan, its command as a slice16. */
    struct reader next_redrive;
    struct buffer dependents; /* Ids, with duplicates. */
    struct bulk_scan scan;
};

/* Starts a run in the zeroed @run. @cutoff is that of an earlier count, or NULL. If memory runs out, the
 * run has failed. */
void bulk_run_start(struct bulk_run *run, const struct bulk_request *request,
                    const struct cluster_position *cutoff);
void bulk_run_release(struct bulk_run *run);

/* Encodes the next round into the empty @calls, which join @sequence if their order matters. Returns their
 * number, or 0 if the run has ended or failed. */
size_t bulk_run_next(struct bulk_run *run, struct call *const calls[BULK_ROUND_MAX],
                     struct call_sequence *sequence);

/* Processes the finished @calls of the round. */
void bulk_run_take(struct bulk_run *run, struct call *const calls[BULK_ROUND_MAX]);

/* Ends the stage BULK_MERGING early, so that the run acts on the pages that it has. */
void bulk_run_end_window(struct bulk_run *run);

/* Returns a lower bound for the number of visible jobs outside the selection that wait for the jobs of a dry
 * run, or that those jobs have stopped. The number covers the runs that this one continues. */
uint64_t bulk_run_dependents(struct bulk_run *run);

/* Stops the run before its end, so that the caller can encode its position. The rejections in an
 * unfinished window leave the totals, because the next run counts them. */
void bulk_run_pause(struct bulk_run *run);

/* Continues the started @run from the untrusted position @saved. Returns false if it is invalid. */
bool bulk_run_resume(struct bulk_run *run, struct slice saved);

#endif
