/* dead_commands.h - the dead-letter set, which is all discarded jobs: pages of it, and one thing done
 * to all of it that matches; part of command.h. */
#ifndef KTH_RAFT_FSM_COMMAND_TYPES_DEAD_COMMANDS_H
#define KTH_RAFT_FSM_COMMAND_TYPES_DEAD_COMMANDS_H

#include "raft_fsm/base/buffer.h"

#define DEAD_RETRY  1u
#define DEAD_DELETE 2u

/* Which discarded jobs are meant. */
struct dead_filter {
    uint64_t from_ms;    /* discarded at or after it; 0: any time */
    uint64_t to_ms;      /* discarded before it; 0: any time */
    struct slice queue;  /* empty: any */
    struct slice worker; /* empty: any */
    struct slice error;  /* the last error has these bytes in it; at most KTH_DEAD_TEXT_MAX */
};
#define DEAD_FILTER(F)                                                      \
    F(u64, filter.from_ms), F(u64, filter.to_ms), F(slice16, filter.queue), \
        F(slice16, filter.worker), F(slice16, filter.error)

/* QUERY_DEAD. Answered like QUERY_JOBS. */
struct query_dead {
    uint32_t limit; /* 1 to KTH_PAGE_MAX */
    struct dead_filter filter;
    struct slice cursor;
    bool traces; /* see TRACED_TABLE */
};
#define FIELDS_query_dead(F) F(u32, limit), DEAD_FILTER(F), F(slice16, cursor)

/* COMMAND_DEAD. Send it again with the order_max and the cursor of its result while that has a cursor. */
struct command_dead {
    uint8_t action;        /* DEAD_... */
    uint8_t keep_attempts; /* 1: retried jobs go on counting where they were */
    uint32_t limit;        /* 1 to KTH_DEAD_MAX jobs */
    uint64_t order_max;    /* 0 at first */
    struct dead_filter filter;
    struct slice cursor; /* empty at first */
};
#define FIELDS_command_dead(F)                                                             \
    F(u8, action), F(u8, keep_attempts), F(u32, limit), F(u64, order_max), DEAD_FILTER(F), \
        F(slice16, cursor)

#endif
