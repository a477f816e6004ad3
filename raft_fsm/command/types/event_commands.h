/* event_commands.h - Long-polling queries that read the event stream or wait for a job to finish.
 *
 * The state machine always responds immediately. If a query has to wait (see fsm_query_waits()),
 * the leader holds the query until there is something to report or wait_ms has passed. */
#ifndef KTH_RAFT_FSM_COMMAND_TYPES_EVENT_COMMANDS_H
#define KTH_RAFT_FSM_COMMAND_TYPES_EVENT_COMMANDS_H

#include <stdint.h>

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/job_id.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/status.h"

struct command;

/* QUERY_WAIT is like QUERY_JOB, but blocks until the job has finished. */
struct query_wait {
    struct kth_id id;
    uint32_t wait_ms; /* At most KTH_WAIT_MS_MAX. */
    uint8_t version;  /* See TRACED_TABLE. */
};
#define FIELDS_query_wait(F) F(id, id), F(u32, wait_ms)

#define EVENTS_FROM_NOW UINT64_MAX

/* QUERY_EVENTS returns the events after a cursor, oldest first. It blocks until there is at least
 * one event. */
struct query_events {
    /* The cursor of the previous page, 0 for the oldest retained event, or EVENTS_FROM_NOW. */
    uint64_t cursor;
    uint32_t limit;     /* 1 to KTH_PAGE_MAX. */
    uint32_t wait_ms;   /* At most KTH_WAIT_MS_MAX. */
    uint8_t state;      /* Filters by the state that the job entered, unless 0. */
    struct kth_id job;  /* Filters by job, unless zero. */
    struct slice queue; /* Filters by queue, unless empty. */
};
#define FIELDS_query_events(F)                                                                  \
    F(u64, cursor), F(u32, limit), F(u32, wait_ms), F(id, job), F(size16, queue), F(u8, state), \
        F(bytes, queue)

/* Overwrites the cursor in an encoded QUERY_EVENTS, to skip events that were already scanned. */
void query_events_set_cursor(uint8_t *query, uint64_t cursor);

/* The start of a QUERY_EVENTS result. A u16 count and the event rows follow. QUERY_WAIT has the
 * same result format as QUERY_JOB. */
struct events_result {
    bool behind; /* Some events after the request's cursor were dropped. The page is empty. */
    /* The cursor for the next page. If `behind` is set, the next page starts at the oldest retained
     * event. */
    uint64_t cursor;
};
#define FIELDS_events_result(F) F(flag, behind), F(u64, cursor)

struct event_row {
    uint64_t seq; /* Increases by one per event. A cursor is the seq of the last event seen. */
    uint64_t at_ms;
    struct kth_id job;
    uint8_t event; /* enum kth_job_event */
    uint8_t from;  /* The previous state, or 0 for a new job. */
    uint8_t to;
    struct slice queue; /* Below feature level 3, empty if the queue was deleted. */
};
#define FIELDS_event_row(F) \
    F(u64, seq), F(u64, at_ms), F(id, job), F(u8, event), F(u8, from), F(u8, to), F(slice16, queue)

void events_result_encode(struct buffer *to, const struct events_result *it);
bool events_result_next(struct reader *from, struct events_result *row_out);
void event_row_encode(struct buffer *to, const struct event_row *it);
bool event_row_next(struct reader *from, struct event_row *row_out);

#endif
