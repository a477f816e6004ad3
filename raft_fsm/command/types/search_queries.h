/* search_queries.h - jobs of one queue and state that match, as rows or grouped by their last error; part of command.h. */
#ifndef KTH_RAFT_FSM_COMMAND_TYPES_SEARCH_QUERIES_H
#define KTH_RAFT_FSM_COMMAND_TYPES_SEARCH_QUERIES_H

#include <stdbool.h>

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/job_id.h"

#define KTH_SEARCH_TEXT_MAX  255u /* bytes to look for */
#define KTH_ERROR_KIND_MAX   200u /* bytes of a kind of error: see view/error_kind.h */
#define KTH_ERROR_GROUPS_MAX 200u /* of one page */

/* QUERY_SEARCH and QUERY_ERRORS. Order and cursor are those of QUERY_JOBS, and so is the answer to QUERY_SEARCH. A page
 * looks at a bounded number of jobs and bytes: it may be short, even empty, and have a cursor. */
struct query_search {
    uint32_t limit; /* rows, 1 to KTH_PAGE_MAX; QUERY_ERRORS does not look at it */
    uint8_t state;
    uint64_t since_ms; /* the last that happened to the job was at or after it... */
    uint64_t until_ms; /* ...and before this; 0: any time */
    struct slice queue;
    struct slice cursor; /* empty: from the start */
    struct slice worker; /* empty: any; so are those below */
    struct slice tag;
    struct slice text;  /* args, meta or the last error have these bytes in them */
    struct slice error; /* the kind of the last error */
    bool traces;        /* see TRACED_TABLE */
    /* Of QUERY_FIND alone: */
    bool newest;      /* the latest first */
    bool broad_match; /* upper and lower case are alike, and the text may stand elsewhere, too */
    struct kth_id session; /* that holds the job; zero: any, or none */
};
#define FIELDS_query_search(F)                                                          \
    F(u32, limit), F(u8, state), F(u64, since_ms), F(u64, until_ms), F(slice16, queue), \
        F(slice16, cursor), F(slice16, worker), F(slice16, tag), F(slice16, text),      \
        F(slice16, error)

#define KTH_FIND_ARGS_MAX 200u /* bytes of args that a row begins with */
#define KTH_FIND_ID_MIN   8u   /* digits of an id, at least */

/* QUERY_FIND: as people look for jobs. The text may also be the worker's name, stand in an option, or be digits of the id. With a
 * limit of 0 only the number is told. In each list the order is by time; lists of several priorities follow each other. The
 * answer: u16 count, each {u32 size, record whose args are no more than their beginning}, u32 how many match of those that were
 * looked at, slice16 cursor. */
struct query_find {
    struct query_search search;
};
#define FIELDS_query_find(F)                                                                    \
    F(u32, search.limit), F(u8, search.state), F(flag, search.newest), F(u64, search.since_ms), \
        F(u64, search.until_ms), F(id, search.session), F(slice16, search.queue),               \
        F(slice16, search.cursor), F(slice16, search.worker), F(slice16, search.tag),           \
        F(slice16, search.text), F(slice16, search.error)

/* One row of QUERY_ERRORS: {slice16 worker, error, u32 count, u64 first_ms, u64 last_ms, id of a job, slice16 text}. The
 * answer: u16 count of them, then slice16 cursor (empty: no more). */
struct error_row {
    struct slice worker;
    struct slice error; /* its kind */
    uint32_t count;
    uint64_t first_ms; /* of the last errors of these jobs, the first... */
    uint64_t last_ms;  /* ...and the last */
    struct kth_id job; /* that has the last */
    struct slice text; /* the first line of that one */
};
#define FIELDS_error_row(F)                                                                  \
    F(slice16, worker), F(slice16, error), F(u32, count), F(u64, first_ms), F(u64, last_ms), \
        F(id, job), F(slice16, text)

void error_row_encode(struct buffer *to, const struct error_row *it);
bool error_row_next(struct reader *from, struct error_row *row_out);

#endif
