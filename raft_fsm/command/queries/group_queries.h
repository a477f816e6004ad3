/* group_queries.h - The query that lists the groups of a queue, and why each group waits. Included
 * by command.h. */
#ifndef KTH_RAFT_FSM_COMMAND_QUERIES_GROUP_QUERIES_H
#define KTH_RAFT_FSM_COMMAND_QUERIES_GROUP_QUERIES_H

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/job_id.h"

/* QUERY_GROUPS lists the groups that have a claimable job, an executing job or a holder, oldest
 * group first. Each page scans a limited number of groups, so a short or empty page can still have a
 * cursor.
 *
 * The result is a struct group_totals, a u16 count, the rows and a slice16 cursor. */
struct query_groups {
    uint32_t limit; /* 1 to KTH_PAGE_MAX. */
    struct slice queue;
    struct slice cursor; /* Empty for the first page. */
    struct slice group;  /* Selects the group with this key, unless empty. */
};
#define FIELDS_query_groups(F) \
    F(u32, limit), F(slice16, queue), F(slice16, cursor), F(slice16, group)

/* The numbers of groups in the whole queue. */
struct group_totals {
    uint32_t groups;  /* All groups that QUERY_GROUPS lists. */
    uint32_t ready;   /* Groups whose first job may start. */
    uint32_t blocked; /* Groups with claimable jobs of which none may start. */
};
#define FIELDS_group_totals(F) F(u32, groups), F(u32, ready), F(u32, blocked)

/* Why the claimable jobs of a group cannot start. These numbers are sent over the network. */
enum group_block {
    GROUP_BLOCK_NONE = 0,   /* The group is ready, or has no claimable job. */
    GROUP_BLOCK_LIMIT = 1,  /* Too many jobs of the group are executing. */
    GROUP_BLOCK_HOLDER = 2, /* An ordered job has started and has not finished. */
    GROUP_BLOCK_RATE = 3,
};

struct group_row {
    struct slice key;
    uint32_t waiting; /* Claimable jobs. */
    uint32_t executing;
    uint8_t block;        /* enum group_block */
    uint64_t ready_in_ms; /* With GROUP_BLOCK_RATE, the time until the first job may start. */
    /* The holder, or else the job that starts next. Zero if the group has neither. */
    struct kth_id first;
    /* The rules of that job; see struct job_group. */
    bool ordered;
    uint32_t limit;
    uint32_t rate_count;
    uint32_t rate_period_ms;
};
#define FIELDS_group_row(F)                                                                 \
    F(slice16, key), F(u32, waiting), F(u32, executing), F(u8, block), F(u64, ready_in_ms), \
        F(id, first), F(flag, ordered), F(u32, limit), F(u32, rate_count), F(u32, rate_period_ms)

void group_totals_encode(struct buffer *to, const struct group_totals *it);
bool group_totals_next(struct reader *from, struct group_totals *row_out);
void group_row_encode(struct buffer *to, const struct group_row *it);
bool group_row_next(struct reader *from, struct group_row *row_out);

#endif
