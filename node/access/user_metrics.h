/* user_metrics.h - users as a monitoring system sees them: who is connected, and when the first token ends. Loop thread. */
#ifndef KTH_NODE_ACCESS_USER_METRICS_H
#define KTH_NODE_ACCESS_USER_METRICS_H

#include "node/access/access.h"
#include "node/metrics/metrics.h"

/* Counts connections by user: the first @count_max names, sorted, which are valid until the loop turns. Returns how many there
 * are. */
uint32_t user_metrics_collect(const struct access *access, struct metric_user *rows_out,
                              uint32_t count_max);

struct token_expiry_cache { /* kept from one look to the next: there may be thousands of users */
    uint64_t users_index;
    uint64_t first_ms;
};

/* When the first of all tokens ends that have not ended yet; 0: none does. */
uint64_t user_metrics_first_expiry_ms(struct token_expiry_cache *kept, const struct fsm *fsm,
                                      uint64_t now_ms);

#endif
