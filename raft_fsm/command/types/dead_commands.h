/* dead_commands.h - Listing, retrying and deleting jobs in the dead-letter set, which consists of
 * all discarded jobs. Included by command.h. */
#ifndef KTH_RAFT_FSM_COMMAND_TYPES_DEAD_COMMANDS_H
#define KTH_RAFT_FSM_COMMAND_TYPES_DEAD_COMMANDS_H

#include "raft_fsm/base/buffer.h"

#define DEAD_RETRY  1u
#define DEAD_DELETE 2u

/* Selects discarded jobs. A field that is 0 or empty matches every job. */
struct dead_filter {
    uint64_t from_ms; /* Discarded at or after this time. */
    uint64_t to_ms;   /* Discarded before this time. */
    struct slice queue;
    struct slice worker; /* The task name. */
    struct slice error;  /* A substring of the last error, at most KTH_DEAD_TEXT_MAX bytes. */
    struct slice group;  /* The group key. Version 4. */
};
#define DEAD_FILTER(F)                                                      \
    F(u64, filter.from_ms), F(u64, filter.to_ms), F(slice16, filter.queue), \
        F(slice16, filter.worker), F(slice16, filter.error)

/* QUERY_DEAD lists the matching jobs. The result has the same format as that of QUERY_JOBS. */
struct query_dead {
    uint32_t limit; /* 1 to KTH_PAGE_MAX. */
    struct dead_filter filter;
    struct slice cursor;
    uint8_t version; /* See TRACED_TABLE. */
};
#define FIELDS_query_dead(F) F(u32, limit), DEAD_FILTER(F), F(slice16, cursor)

/* COMMAND_DEAD retries or deletes the matching jobs. Repeat the command with the returned order_max
 * and cursor until that cursor is empty. */
struct command_dead {
    uint8_t action;        /* DEAD_RETRY or DEAD_DELETE. */
    uint8_t keep_attempts; /* If 1, retried jobs keep their attempt count. */
    uint32_t limit;        /* 1 to KTH_DEAD_MAX jobs. */
    uint64_t order_max;    /* 0 in the first command, then the value from the previous result. */
    struct dead_filter filter;
    struct slice cursor; /* Empty in the first command. */
    bool reports;        /* Version 5. The result ends with a struct retry_report. */
};
#define FIELDS_command_dead(F)                                                             \
    F(u8, action), F(u8, keep_attempts), F(u32, limit), F(u64, order_max), DEAD_FILTER(F), \
        F(slice16, cursor)

#endif
