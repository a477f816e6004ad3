/* user_metrics.h - Metrics about users: connection counts and the next access token expiry. Loop
 * thread only. */
#ifndef KTH_NODE_ACCESS_USER_METRICS_H
#define KTH_NODE_ACCESS_USER_METRICS_H

#include "node/access/access.h"
#include "node/metrics/metrics.h"

/* Counts the connections of each user, and returns the number of rows stored in @rows_out. If more
 * than @count_max users are connected, keeps the users whose names sort first. The names are valid
 * until the next event-loop iteration. */
uint32_t user_metrics_collect(const struct access *access, struct metric_user *rows_out,
                              uint32_t count_max);

struct token_expiry_cache { /* Avoids scanning thousands of users on every scrape. */
    uint64_t users_index;
    uint64_t first_ms;
};

/* Returns the time when the next access token expires, or 0 if no valid token has an expiry
 * time. */
uint64_t user_metrics_first_expiry_ms(struct token_expiry_cache *cache, const struct fsm *fsm,
                                      uint64_t now_ms);

#endif
