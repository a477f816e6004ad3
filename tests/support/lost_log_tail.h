/* lost_log_tail.h - Makes the most recently synced records of a log unreadable at the next
 * start. */
#ifndef KTH_TESTS_SUPPORT_LOST_LOG_TAIL_H
#define KTH_TESTS_SUPPORT_LOST_LOG_TAIL_H

#include "tests/support/cluster_mem.h"

/* The first entry of node @id that it can lose so that nothing tells it from a torn write: no mark vouches for it.
 * It loses those behind it, too. 0: there is none. Requires: the node is up. */
uint64_t lost_end_first(struct cluster *cluster, uint64_t id);

/* The node's process is killed, and the bytes of entry @first are damaged. Requires: as above, not 0. */
void lost_end_crash(struct cluster *cluster, uint64_t id, uint64_t first);

#endif
