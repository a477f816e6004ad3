/* search_queries.h - Queries that search the jobs in one queue and state, or group them by their
 * last error. Included by command.h. */
#ifndef KTH_RAFT_FSM_COMMAND_QUERIES_SEARCH_QUERIES_H
#define KTH_RAFT_FSM_COMMAND_QUERIES_SEARCH_QUERIES_H

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/job_id.h"
#include "raft_fsm/base/status.h"

#define KTH_SEARCH_TEXT_MAX 255u /* Bytes of search text. */
/* Bytes in an error kind, which is a normalized error message. See view/error_kind.h. */
#define KTH_ERROR_KIND_MAX   200u
#define KTH_ERROR_GROUPS_MAX 200u /* Error groups per page. */

/* The body of QUERY_SEARCH and QUERY_ERRORS. Both use the order and cursor of QUERY_JOBS, and
 * QUERY_SEARCH also uses its result format. Each page scans a limited number of jobs and bytes, so
 * a short or empty page can still have a cursor. */
struct query_search {
    uint32_t limit; /* 1 to KTH_PAGE_MAX rows. Ignored by QUERY_ERRORS. */
    uint8_t state;
    uint64_t since_ms; /* Match only jobs that last changed at or after this time. */
    uint64_t until_ms; /* Match only jobs that last changed before this time. 0 means no limit. */
    struct slice queue;
    struct slice cursor; /* Empty for the first page. */
    /* Filters by task name. An empty `worker`, `tag`, `text` or `error` matches every job. */
    struct slice worker;
    struct slice tag;
    struct slice text;  /* A substring of the args, the metadata or the last error. */
    struct slice error; /* Filters by the job's last error, normalized as in view/error_kind.h. */
    struct slice group; /* Filters by group key, unless empty. Version 4. */
    bool matches_label; /* Compare `worker` with a job's label, if it has one (job_label.h). */
    uint8_t version;    /* See TRACED_TABLE. */
    /* The remaining members are used only by QUERY_FIND and QUERY_SELECT. */
    bool newest;      /* Return the newest jobs first. */
    bool broad_match; /* Ignore case, and search more fields for `text`. */
    bool deep;        /* Also search what attempts have stored, and ignore the layout of JSON. */
    struct kth_id session; /* Filters by the session that holds the job, unless zero. */
};
#define FIELDS_query_search(F)                                                          \
    F(u32, limit), F(u8, state), F(u64, since_ms), F(u64, until_ms), F(slice16, queue), \
        F(slice16, cursor), F(slice16, worker), F(slice16, tag), F(slice16, text),      \
        F(slice16, error)

/* Returns an error message if the task, tag, group, text or error is invalid, or NULL. */
const char *search_conditions_error(const struct query_search *query);

#define KTH_FIND_ARGS_MAX 200u /* A row includes at most this many bytes of args. */
/* Search text is compared with job ids only if it has at least this many digits. */
#define KTH_FIND_ID_MIN 8u

/* QUERY_FIND is the search for interactive use. Unlike in QUERY_SEARCH, the text can also match the
 * task name, an option or part of the job id, and the match is case-insensitive. A
 * limit of 0 returns only the number of matches. Jobs are ordered by time within each priority.
 *
 * The result is a u16 count, the jobs, the u32 number of matches among the scanned jobs, and a
 * slice16 cursor. Each job is a u32 size followed by a job record with truncated args. */
struct query_find {
    struct query_search search;
};
#define FIELDS_query_find(F)                                                                   \
    F(u32, search.limit), F(u8, search.state), F(find_flags, search), F(u64, search.since_ms), \
        F(u64, search.until_ms), F(id, search.session), F(slice16, search.queue),              \
        F(slice16, search.cursor), F(slice16, search.worker), F(slice16, search.tag),          \
        F(slice16, search.text), F(slice16, search.error)

/* One group of jobs in the result of QUERY_ERRORS. The result is a u16 count, the rows and a
 * slice16 cursor that is empty on the last page.
 *
 * QUERY_ERROR_TYPES has the same body and result. It groups by error_type(), or by error_pattern() if the
 * query has an `error` filter. */
struct error_row {
    struct slice worker;
    struct slice error; /* The normalized error message that the group's jobs share. */
    uint32_t count;
    /* The earliest time at which a job in the group had its most recent error. */
    uint64_t first_ms;
    uint64_t last_ms;  /* The time of the latest error in the group. */
    struct kth_id job; /* The job with the latest error. */
    struct slice text; /* The first line of the latest error. */
};
#define FIELDS_error_row(F)                                                                  \
    F(slice16, worker), F(slice16, error), F(u32, count), F(u64, first_ms), F(u64, last_ms), \
        F(id, job), F(slice16, text)

void error_row_encode(struct buffer *to, const struct error_row *it);
bool error_row_next(struct reader *from, struct error_row *row_out);

/* QUERY_DEPENDENTS reports without a scan whether any scheduled job is a follower or has dependencies,
 * met or not. */
struct query_dependents {
    struct slice queue; /* Empty for all of the client's queues. */
};
#define FIELDS_query_dependents(F) F(slice16, queue)

struct dependents_result {
    bool may_exist; /* Also true if there are too many queues to check. */
};
#define FIELDS_dependents_result(F) F(flag, may_exist)

void dependents_result_encode(struct buffer *to, const struct dependents_result *it);
enum kth_status dependents_result_decode(struct slice body, struct dependents_result *result_out);

#define DOWNSTREAM_EDGES_MAX 1000u

/* QUERY_DOWNSTREAM lists the jobs that wait for a job, followed by the other jobs that the job's
 * failure would cancel. The result is a u16 count, the rows, a u16 count of the jobs in hidden
 * queues that would be cancelled, and a u8 that is 1 if the search has stopped after
 * DOWNSTREAM_EDGES_MAX dependencies.
 *
 * With QUERY_WANTS_LINKS, the query also lists followers and stopped jobs. Each row then ends with a u8
 * enum downstream_tie, and the result with a u16 count of the jobs in hidden queues that would resume. */
struct query_downstream {
    struct kth_id id;
    uint8_t version; /* Set by the decoder. See LINKS_TABLE. */
};
#define FIELDS_query_downstream(F) F(id, id)

enum downstream_tie : uint8_t {
    DOWNSTREAM_DEPENDS = 0,
    DOWNSTREAM_FOLLOWS = 1, /* The job waits because of its unique key. */
    DOWNSTREAM_RESUMES = 2, /* The job is stopped, and a retry of the queried job resumes it. */
};

struct downstream_row {
    struct kth_id id;
    struct slice queue;
    struct slice task; /* The job's label, or else its `worker`. */
    bool is_direct;
    bool is_cancelled; /* If the queried job fails, or is deleted after its failure. */
};
#define FIELDS_downstream_row(F) \
    F(id, id), F(slice16, queue), F(slice16, task), F(flag, is_direct), F(flag, is_cancelled)

void downstream_row_encode(struct buffer *to, const struct downstream_row *it);
bool downstream_row_next(struct reader *from, struct downstream_row *row_out);

#endif
