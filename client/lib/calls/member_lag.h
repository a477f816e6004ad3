/* member_lag.h - how far the members of a cluster are behind its leader: struct kth_member never changes its form. */
#ifndef KTH_CLIENT_LIB_CALLS_MEMBER_LAG_H
#define KTH_CLIENT_LIB_CALLS_MEMBER_LAG_H

#include "client/lib/core/client.h"

#define LAG_UNKNOWN UINT64_MAX

/* Sets @lag_ms_out[i] for each member of @list, as the leader said within the last seconds. A node of an earlier release does not
 * know: then all are LAG_UNKNOWN. */
void lags_find(struct kth_client *client, const struct kth_member_list *list, uint64_t *lag_ms_out);

#endif
