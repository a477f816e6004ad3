/* voters.h - Decides which voters count toward a majority. voters.c explains the policy. */
#ifndef KTH_NODE_REPLICA_CLUSTER_VOTERS_H
#define KTH_NODE_REPLICA_CLUSTER_VOTERS_H

#include <stdint.h>

struct replica;

/* The conditions that a member can meet. Only the leader knows more than the first two. */
#define VOTER_CONNECTED 0x01u
#define VOTER_SAME_INSTANCE \
    0x02u /* No hello has shown another data directory than the listed one. */
#define VOTER_RESPONDING        0x04u /* It responded within the last election timeout. */
#define VOTER_DISK_WORKS        0x08u /* It has not been waiting for its disk for an election timeout. */
#define VOTER_LOW_LAG           0x10u /* It lags by less than five election timeouts. */
#define VOTER_HAS_OLD_TERMS     0x20u /* It has the entries of earlier leaders, whose age is unknown. */
#define VOTER_HAS_CONFIGURATION 0x40u /* It has the newest configuration in its log. */
#define VOTER_HAS_SPACE         0x80u /* It has not reported too little disk space for new jobs. */
#define VOTER_HAS_WHOLE_LOG     0x100u
#define VOTER_FORWARDS          0x200u /* It does not report that it cannot forward to this leader. */
#define VOTER_PORT_OPEN         0x400u /* Its client port is not known to be blocked (blocked_port.h). */

#define VOTER_PRESENT  (VOTER_CONNECTED | VOTER_SAME_INSTANCE)
#define VOTER_WORKING  (VOTER_PRESENT | VOTER_RESPONDING | VOTER_DISK_WORKS)
#define VOTER_KEEPS_UP (VOTER_WORKING | VOTER_LOW_LAG | VOTER_HAS_OLD_TERMS)
#define VOTER_HEALTHY  (VOTER_KEEPS_UP | VOTER_HAS_SPACE)

/* Returns true if member @id meets all @conditions. The member may be a standby, or this node. */
bool voter_is(const struct replica *r, uint64_t id, unsigned conditions);

/* Returns how many voters meet all @conditions, leaving out node @without, which may be 0. */
uint32_t voters_count(const struct replica *r, unsigned conditions, uint64_t without);
/* Returns how many other voters meet all @conditions and have not reported less than @bytes of log
 * space. */
uint32_t voters_count_with_space(const struct replica *r, unsigned conditions, uint64_t bytes);

uint32_t voters_majority(const struct replica *r); /* Returns the size of the smallest majority. */
/* Returns true if the voters that meet @conditions form a majority while voter @without is down. */
bool voters_suffice(const struct replica *r, unsigned conditions, uint64_t without);
/* Returns true if they form a majority once node @leaving, which may be 0, has lost its vote. */
bool voters_suffice_after(const struct replica *r, unsigned conditions, uint64_t leaving);

/* Returns the id of the best next leader among the other voters that meet @conditions, or 0. */
uint64_t voters_successor(const struct replica *r, unsigned conditions);

#endif
