/* cluster_check.h - Checks what a replica of cluster_mem sends and writes against Raft's rules
 * (I22). A violation is reported through cluster_fail(). */
#ifndef KTH_TESTS_SUPPORT_CLUSTER_CHECK_H
#define KTH_TESTS_SUPPORT_CLUSTER_CHECK_H

#include "tests/support/cluster_mem.h"

/* Checks a frame that @r is sending to node @to. A Raft message must not depend on a term or vote
 * that is not durable, and an AppendEntries must follow an entry of the sender's log. */
void cluster_check_frame(struct cluster *cluster, const struct replica *r, uint64_t to,
                         struct slice frame);

/* Checks that @r is writing no log entry and no snapshot of a term that is not durable. */
void cluster_check_writes(struct cluster *cluster, const struct replica *r);

#endif
