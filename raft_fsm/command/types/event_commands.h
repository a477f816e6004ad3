/* event_commands.h - queries that may be held until something happens: the events of all jobs from a
 * cursor on, and the end of one job.
 *
 * The state machine answers at once; a leader holds a query that waits (see fsm_query_waits()) until
 * it need not wait any more, for wait_ms at most. No I/O, any thread. */
#ifndef KTH_RAFT_FSM_COMMAND_TYPES_EVENT_COMMANDS_H
#define KTH_RAFT_FSM_COMMAND_TYPES_EVENT_COMMANDS_H

#include <stdbool.h>
#include <stdint.h>

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/job_id.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/status.h"

struct command;

/* QUERY_WAIT: as QUERY_JOB, but held until the job has ended. */
struct query_wait {
    struct kth_id id;
    uint32_t wait_ms; /* at most KTH_WAIT_MS_MAX */
    bool traces;      /* see TRACED_TABLE */
};
#define FIELDS_query_wait(F) F(id, id), F(u32, wait_ms)

#define EVENTS_FROM_NOW UINT64_MAX

/* QUERY_EVENTS: events after a cursor, the oldest first; held until there is one. */
struct query_events {
    uint64_t cursor; /* 0: from the oldest that there is; EVENTS_FROM_NOW; else as a page gave it */
    uint32_t limit;  /* 1 to KTH_PAGE_MAX */
    uint32_t wait_ms;   /* at most KTH_WAIT_MS_MAX */
    uint8_t state;      /* only moves into this state; 0: any */
    struct kth_id job;  /* only this job's; zero: any */
    struct slice queue; /* only of this queue; empty: any */
};
#define FIELDS_query_events(F)                                                                  \
    F(u64, cursor), F(u32, limit), F(u32, wait_ms), F(id, job), F(size16, queue), F(u8, state), \
        F(bytes, queue)

/* Moves the cursor of an encoded QUERY_EVENTS: what lies before it was looked at. */
void query_events_set_cursor(uint8_t *query, uint64_t cursor);

/* The result of QUERY_EVENTS: this, then u16 count and that many events. QUERY_WAIT: as QUERY_JOB. */
struct events_result {
    bool behind;     /* events after the cursor are gone: there are none in the page */
    uint64_t cursor; /* of the next page; if behind, the one that gives the oldest that there is */
};
#define FIELDS_events_result(F) F(flag, behind), F(u64, cursor)

struct event_row {
    uint64_t seq; /* rising by one from event to event; a cursor is the seq of the last one seen */
    uint64_t at_ms;
    struct kth_id job;
    uint8_t event; /* enum kth_job_event */
    uint8_t from;  /* states; 0: it is new */
    uint8_t to;
    struct slice queue; /* empty: it was deleted, before feature level 3 */
};
#define FIELDS_event_row(F) \
    F(u64, seq), F(u64, at_ms), F(id, job), F(u8, event), F(u8, from), F(u8, to), F(slice16, queue)

void events_result_encode(struct buffer *to, const struct events_result *it);
bool events_result_next(struct reader *from, struct events_result *row_out);
void event_row_encode(struct buffer *to, const struct event_row *it);
bool event_row_next(struct reader *from, struct event_row *row_out);

#endif
