/* select_queries.h - QUERY_SELECT, which lists, counts or groups the jobs that match a filter, across
 * queues and states. Included by command.h.
 *
 * The query visits the visible queues by name, and the states of each queue by number. Within a state,
 * the order is that of QUERY_JOBS. A batch's members come in enqueue order instead. Each page scans a
 * limited number of queues, jobs and bytes, so a short or empty page can still have a cursor. */
#ifndef KTH_RAFT_FSM_COMMAND_QUERIES_SELECT_QUERIES_H
#define KTH_RAFT_FSM_COMMAND_QUERIES_SELECT_QUERIES_H

#include "raft_fsm/command/job.h"
#include "raft_fsm/command/queries/search_queries.h"

/* Sets of job states. */
#define STATE(name)       (1u << KTH_JOB_##name)
#define STATES_WAITING    (STATE(SCHEDULED) | STATE(AVAILABLE) | STATE(RETRYABLE))
#define STATES_UNFINISHED (STATES_WAITING | STATE(EXECUTING))
#define STATES_FINISHED   (STATE(COMPLETED) | STATE(CANCELLED) | STATE(DISCARDED))
#define STATES_FAILED     (STATE(RETRYABLE) | STATE(DISCARDED))
#define STATES_ALL        (STATES_UNFINISHED | STATES_FINISHED)

enum selection_scope {
    SCOPE_QUEUE,      /* The queue must be named, so that an empty name never selects all queues. */
    SCOPE_ALL_QUEUES, /* The queue must be empty. */
    SCOPE_BATCH,      /* The members of a batch. The queue is an optional condition. */
};

/* The scan skips a queue without such jobs in one step. */
enum selection_kind {
    KIND_ANY,
    KIND_DEPENDENT, /* Followers, and jobs with dependencies, met or not. */
    KIND_STOPPED,
    KIND_ORDERED,
};

struct job_selection {
    uint8_t scope; /* enum selection_scope */
    uint8_t states;
    uint8_t kind; /* enum selection_kind */
    struct kth_id batch;
    uint64_t moved_after;    /* Only jobs with a higher order stamp. */
    uint64_t seq_max;        /* Only jobs up to this place in the enqueue order, unless it is 0. */
    struct slice error_text; /* A part of the last error, in any case. */
    /* The other conditions. Its state, limit, cursor, version and direction are unused. */
    struct query_search by;
};

enum select_rows {
    ROWS_JOBS,        /* struct selected_job, without args. */
    ROWS_FOUND,       /* The same, with the start of the args, and without the result. */
    ROWS_DEPENDENTS,  /* Like ROWS_JOBS, and each row names the job's dependents. */
    ROWS_NONE,        /* Only the counts. */
    ROWS_ERRORS,      /* struct error_row, grouped as in QUERY_ERRORS. */
    ROWS_ERROR_TYPES, /* struct error_row, grouped as in QUERY_ERROR_TYPES. */
};

struct query_select {
    struct job_selection where;
    uint8_t rows; /* enum select_rows */
    bool newest;  /* Reverses each list of jobs. Ignored for a batch. */
    /* Leaves each list after more than 100 consecutive jobs beyond the time range. A list is sorted by order
     * stamp, which follows the time of the last event, except for imported jobs and jobs that were changed
     * in place. Such jobs can therefore be missed, and a long run of them can hide the rest of the list.
     * Retries become due in any order of their failures, so the scan never leaves a list at a due retry. */
    bool trusts_order;
    uint32_t limit;      /* 1 to KTH_PAGE_MAX jobs. Ignored if the rows are not jobs. */
    struct slice cursor; /* Empty for the first page. */
};
#define FIELDS_query_select(F)                                                                   \
    F(id, where.batch), F(u8, where.scope), F(u8, where.states), F(u8, where.kind), F(u8, rows), \
        F(flag, newest), F(flag, trusts_order), F(flag, where.by.matches_label),                 \
        F(flag, where.by.broad_match), F(flag, where.by.deep), F(u32, limit),                    \
        F(u64, where.moved_after), F(u64, where.seq_max), F(u64, where.by.since_ms),             \
        F(u64, where.by.until_ms), F(id, where.by.session), F(slice16, where.by.queue),          \
        F(slice16, where.by.worker), F(slice16, where.by.tag), F(slice16, where.by.group),       \
        F(slice16, where.by.text), F(slice16, where.by.error), F(slice16, where.error_text),     \
        F(slice16, cursor)

/* Returns true if the search text @text can be found in a job id. */
bool select_text_may_be_id(struct slice text);

#define SELECT_DEPENDENTS_MAX 1000u /* For each job. */

struct selected_job {
    struct slice record; /* For kth_job_decode(). Includes the job's link. */
    uint64_t order;      /* The order stamp, which a job gets whenever it joins a list. */
    bool is_queue_paused;
    struct kth_id running; /* The job that runs in this job's ordered group, or zero. */
    /* The ids of the visible jobs that wait for this job or that it has stopped, except for those that
     * the selection may match. */
    struct slice dependents;
};
#define FIELDS_selected_job(F)                                                   \
    F(slice32, record), F(u64, order), F(flag, is_queue_paused), F(id, running), \
        F(slice16, dependents)

void selected_job_encode(struct buffer *to, const struct selected_job *it);
bool selected_job_next(struct reader *from, struct selected_job *row_out);

/* A point in the history of the state. */
struct cluster_position {
    uint64_t order; /* A job with a higher order stamp has moved since. */
    uint64_t seq;   /* A job with a higher seq was enqueued since. */
    uint64_t wall_ms;
};

struct select_result {
    struct slice rows;
    uint64_t counts[KTH_JOB_STATE_COUNT]; /* The matches of this page. */
    struct cluster_position position;     /* That of the state which the page describes. */
    /* The first queue of the page in which the text was compared only with ids, because the client may
     * not read the contents of its jobs. Otherwise empty. */
    struct slice hidden_queue;
    bool splits_queue;   /* A job can evade the scan by changing its state before the next page. */
    struct slice cursor; /* Empty on the last page. */
};
#define FIELDS_select_result(F)                                                        \
    F(slice32, rows), F(counts, counts), F(u64, position.order), F(u64, position.seq), \
        F(u64, position.wall_ms), F(slice16, hidden_queue), F(flag, splits_queue),     \
        F(slice16, cursor)

void select_result_encode(struct buffer *to, const struct select_result *it);
enum kth_status select_result_decode(struct slice body, struct select_result *result_out);

#endif
