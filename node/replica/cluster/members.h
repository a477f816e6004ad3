/* members.h - The member list of a cluster, and its encoding as a libraft configuration.
 *
 * Members stay in the order in which they were added (guard k in ../README.md). libraft stores an
 * opaque address string for each server. That string holds the peer address and, except for the
 * initial members, the instance id of the data directory: "host:port#0123456789abcdef". A permanent
 * standby has "!" instead of "#". This module does no I/O. */
#ifndef KTH_NODE_REPLICA_CLUSTER_MEMBERS_H
#define KTH_NODE_REPLICA_CLUSTER_MEMBERS_H

#include <stdint.h>

#include <raft.h>

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/limits.h"
#include "raft_fsm/base/status.h"

#define MEMBERS_MAX 16u /* Equals REPLICA_MEMBERS_MAX. */

struct member {
    uint64_t id;
    bool voter; /* If false, the member is a standby, which replicates the log but has no vote. */
    /* The standby is never promoted. Other standbys become voters once they catch up. */
    bool permanent;
    /* Instance id of the data directory (see storage/identity.h), or 0 for an initial member. */
    uint64_t instance;
    char address[KTH_MEMBER_ADDRESS_MAX + 1];
};

struct members {
    uint32_t count;
    struct member at[MEMBERS_MAX];
};

/* These return the member with @id, or NULL if there is none. */
struct member *members_find(struct members *members, uint64_t id);
const struct member *members_find_const(const struct members *members, uint64_t id);
uint32_t members_voters(const struct members *members);

/* Appends @member. The list must not be full or already contain the id. */
void members_add(struct members *members, const struct member *member);
void members_remove(struct members *members, uint64_t id);

/* Fills @members from a configuration that peer_configuration_decode() has validated. */
void members_from_raft(struct members *members, const struct raft_configuration *configuration);

/* Decodes the payload of a configuration entry. Returns KTH_ERR_FORMAT if it is malformed. */
enum kth_status members_decode(struct slice bytes, struct members *members_out);

/* Encodes @members into a buffer that the caller must release with raft_free(). Returns
 * KTH_ERR_EXISTS if two members share an address, or KTH_ERR_TOO_LARGE if the result would not fit
 * in a snapshot's header. */
enum kth_status members_encode(const struct members *members, struct raft_buffer *bytes_out);

#endif
