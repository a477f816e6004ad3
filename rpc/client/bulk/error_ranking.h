/* error_ranking.h - Adds up failures by task and normalized error, and sorts them by frequency. */
#ifndef KTH_RPC_CLIENT_BULK_ERROR_RANKING_H
#define KTH_RPC_CLIENT_BULK_ERROR_RANKING_H

#include "raft_fsm/base/limits.h"
#include "raft_fsm/command/queries/search_queries.h"

#define ERROR_RANKING_MAX 1000u

struct ranked_error {
    struct error_row row; /* Its strings point to the next fields. */
    uint8_t worker[KTH_WORKER_NAME_MAX];
    uint8_t error[KTH_ERROR_KIND_MAX];
    uint8_t text[KTH_SEARCH_TEXT_MAX];
};

/* Zero the struct before use. The struct is large, and must not move. */
struct error_ranking {
    size_t count;
    struct ranked_error *top[ERROR_RANKING_MAX];
    struct ranked_error storage[ERROR_RANKING_MAX];
};

/* Merges @row into the row with the same task and error, and keeps the details of the later failure.
 * Returns false if @row is new and the ranking is full, or if a string exceeds its limit. */
bool error_ranking_add(struct error_ranking *ranking, const struct error_row *row);

/* Sorts `top` by descending count and then by the latest failure, and keeps at most @limit rows. */
void error_ranking_sort(struct error_ranking *ranking, size_t limit);

#endif
