/* members.h - who belongs to a cluster, as a list that can be changed by one, and libraft's encoding of it.
 *
 * The order is the one in which they came, and stays (guard k). libraft keeps an address for each
 * server, which is all ours: it holds where the other nodes reach it and, for all but the founders,
 * the instance of its data folder: "host:port#0123456789abcdef". In the place of # there is a ! if it stays a
 * standby. Pure. */
#ifndef KTH_NODE_REPLICA_CLUSTER_MEMBERS_H
#define KTH_NODE_REPLICA_CLUSTER_MEMBERS_H

#include <stdbool.h>
#include <stdint.h>

#include <raft.h>

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/status.h"

#define MEMBERS_MAX 16u /* as REPLICA_MEMBERS_MAX */

struct member {
    uint64_t id;
    bool voter; /* else a standby, which has the log and no vote */
    bool stays; /* a standby until somebody wants it otherwise; else it gets its vote by itself */
    uint64_t instance; /* of its data folder (storage/identity.h); 0: it is a founder's */
    char address[KTH_MEMBER_ADDRESS_MAX + 1];
};

struct members {
    uint32_t count;
    struct member at[MEMBERS_MAX];
};

/* NULL: it is none. */
struct member *members_find(struct members *members, uint64_t id);
const struct member *members_find_const(const struct members *members, uint64_t id);
uint32_t members_voters(const struct members *members);

/* Requires: there is room, and no member has its id. */
void members_add(struct members *members, const struct member *member);
void members_remove(struct members *members, uint64_t id);

/* From a configuration of the core, which peer_configuration_decode() has checked. */
void members_from_raft(struct members *members, const struct raft_configuration *configuration);

/* The payload of an entry. KTH_ERR_FORMAT: it is none. */
enum kth_status members_decode(struct slice bytes, struct members *members_out);

/* KTH_ERR_EXISTS: two have the same address. KTH_ERR_TOO_LARGE: the addresses are too long together
 * for a snapshot. The caller frees the buffer with raft_free(). */
enum kth_status members_encode(const struct members *members, struct raft_buffer *bytes_out);

#endif
