/* member_lag.h - Fetches each member's replication lag. The public struct kth_member has no field
 * for the lag, and cannot gain one without breaking the ABI. */
#ifndef KTH_CLIENT_LIB_CALLS_MEMBER_LAG_H
#define KTH_CLIENT_LIB_CALLS_MEMBER_LAG_H

#include "client/lib/core/client.h"

#define LAG_UNKNOWN UINT64_MAX

/* Sets @lag_ms_out[i] to the lag that the leader recently reported for member i of @list. If the
 * node runs an older release, every follower gets LAG_UNKNOWN. */
void member_lag_fetch(struct kth_client *client, const struct kth_member_list *list,
                      uint64_t *lag_ms_out);

#endif
