/* peer_table.h - the other nodes that this one talks to, and what it knows of each. */
#ifndef KTH_NODE_REPLICA_CLUSTER_PEER_TABLE_H
#define KTH_NODE_REPLICA_CLUSTER_PEER_TABLE_H

#include "node/replica/replica.h"
#include "node/replica/snapshot/snapshot_send.h"

#define PEERS_MAX (2 * REPLICA_MEMBERS_MAX) /* members, and guests */
#define LOG_RETENTION_SNAPSHOTS_MAX \
    4u /* sizes of a snapshot that the log kept for a follower may have */

struct peer {
    uint64_t id;
    uint64_t snapshot_again_ms; /* it gets none before */
    uint32_t snapshot_refusals; /* in a row */
    uint64_t instance;       /* in the newest configuration, like voter: see storage/identity.h */
    uint64_t guest_until;    /* a guest is let in until we know the configuration at this index */
    uint64_t reached_index;  /* as far as we know; or where what it is being sent will bring it */
    uint64_t moved_ms;       /* when it last came nearer; see log_retention.c */
    uint64_t late_since_ms;  /* since when, as lag.h has it; 0: it is not */
    uint64_t round_index;    /* a standby has caught up once it was here within an election... */
    uint64_t round_since_ms; /* ...timeout; see membership.c */
    uint64_t heard_instance; /* `heard_`: what its last hello said, if `heard` */
    int64_t wall_ahead_ms;   /* its clock, against our monotonic one... */
    uint64_t wall_heard_ms;  /* ...when it told it; 0: it has not */
    uint64_t capacity_bytes; /* room in its log, as its last result said, if `capacity_known` */
    struct sending sending;
    bool wanted;
    bool voter;
    bool guest; /* it is in no configuration that we know */
    bool heard;
    bool clock_far;
    bool capacity_known;
    uint64_t state_bytes_max; /* as it told this leader; 0: it has not */
    struct {
        uint64_t told_ms; /* when it was told ours; 0: not yet */
        uint64_t up_ms;   /* since when we are connected to it */
        bool heard;
        bool heard_since;              /* it was connected last: it knows the frame */
        uint8_t hash[PEER_PASS_BYTES]; /* its own, once it was heard */
    } pass;                            /* see node_tokens.c */
    uint8_t level_known; /* the highest feature level, as its last result said; 0: none came yet */
    uint8_t heard_membership;
    uint8_t heard_flags;
    char address[KTH_MEMBER_ADDRESS_MAX + 1];
    char client_address[PEER_ADDRESS_MAX + 1];
};

struct peer *replica_peer(struct replica *r, uint64_t id); /* NULL: we do not talk to it */
/* As net.h has it. @frame may be NULL, for want of memory: as if it were dropped. */
bool peer_is_connected(const struct replica *r, uint64_t id);
bool peer_send(const struct replica *r, uint64_t id, enum net_channel channel, uint8_t *frame,
               size_t size);
void peer_table_update(struct replica *r);     /* after r->members, r->committed or r->changes */
void peer_table_update_log(struct replica *r); /* after a step of the core */
/* Lets in a node that knows more than we do. NULL: not now. */
struct peer *peer_table_add_guest(struct replica *r, const struct peer_hello *hello);

/* log_retention.c; all but the last for leaders alone */
void log_retention_note_progress(struct replica *r,
                                 struct peer *peer); /* it comes nearer just now */
void log_retention_update(struct replica *r);        /* at how far they are */
bool log_retention_is_abandoned(const struct replica *r, const struct peer *peer);
/* The lowest index that followers need: of the entry before those that they lack, whose term goes with them.
 * UINT64_MAX: there is none. */
uint64_t log_retention_min_index(const struct replica *r);

/* node_tokens.c */
void node_tokens_send(struct replica *r); /* whom it was not told yet, or long ago */

#endif
