/* group_ranking.h - Finds a queue's largest groups by merging the pages of QUERY_GROUPS.
 *
 * Groups are ranked by their due jobs, and then by age. Not thread-safe. */
#ifndef KTH_RPC_CLIENT_VALUES_GROUP_RANKING_H
#define KTH_RPC_CLIENT_VALUES_GROUP_RANKING_H

#include "raft_fsm/command/command.h"
#include "raft_fsm/command/job_rules.h"
#include "rpc/client/values/cursor.h"

struct ranked_group {
    struct group_row row; /* Its key points to the next field. */
    char key[KTH_GROUP_KEY_MAX + 1];
};

/* Zero the struct and set `limit`. The struct is large, and must not move. */
struct group_ranking {
    uint32_t limit; /* The number of groups to keep, from 1 to KTH_PAGE_MAX. */
    uint32_t count;
    uint64_t scanned;
    struct group_totals totals; /* From the latest page. */
    size_t cursor_size;         /* 0 once the last page has been added. */
    uint8_t cursor[CURSOR_BYTES_MAX];
    struct ranked_group *top[KTH_PAGE_MAX]; /* Largest first. */
    struct ranked_group storage[KTH_PAGE_MAX];
};

/* Encodes the query for the next page. */
void group_ranking_encode(const struct group_ranking *ranking, struct slice queue,
                          struct buffer *to);

/* Merges the result @body of that query. Returns false if the result is malformed. */
bool group_ranking_add(struct group_ranking *ranking, struct slice body);

#endif
