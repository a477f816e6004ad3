/* preview_queries.h - The queries that predict the outcome of a write. Included by command.h. */
#ifndef KTH_RAFT_FSM_COMMAND_QUERIES_PREVIEW_QUERIES_H
#define KTH_RAFT_FSM_COMMAND_QUERIES_PREVIEW_QUERIES_H

#include "raft_fsm/base/bytes.h"

struct command;

/* What several commands need together. */
struct preview_totals {
    uint32_t new_queues;
    uint32_t new_schedules;
    uint32_t set_schedules;  /* New or changed. */
    uint32_t schedule_bytes; /* The size of their expressions, zones and job templates. */
};

/* QUERY_PREVIEW is a dry run of a QUEUE_SET, QUEUE_ATTRIBUTES, SCHEDULE_SET or SCHEDULE_DELETE. The
 * node validates and authorizes the command as usual, and checks all limits except disk space.
 * The result is a u8 enum preview_effect. */
struct query_preview {
    struct slice command;
    /* Version 2, which needs a new queue or a set schedule. The limits are checked for these totals
     * instead of for the command. */
    struct preview_totals totals;
};
#define FIELDS_query_preview(F) F(slice32, command)

static inline bool preview_has_totals(const struct preview_totals *totals)
{
    return totals->new_queues != 0 || totals->set_schedules != 0;
}

enum preview_effect { PREVIEW_SAME, PREVIEW_CREATED, PREVIEW_CHANGED, PREVIEW_DELETED };

/* Decodes the command of @query, which must already have been validated. */
void preview_decode(const struct query_preview *query, struct command *command_out);

/* QUERY_HOLDER returns the job that holds a unique key, in the form of version 3 of QUERY_JOB. */
struct query_holder {
    struct slice key;
    struct slice queue; /* Empty for all of the client's queues. */
    struct slice task;  /* Empty for all tasks. Only version 2 has a task. */
};
#define FIELDS_query_holder(F) F(slice16, key), F(slice16, queue)

#endif
