/* peer_table.h - The nodes that this replica communicates with, and its state for each of them. */
#ifndef KTH_NODE_REPLICA_CLUSTER_PEER_TABLE_H
#define KTH_NODE_REPLICA_CLUSTER_PEER_TABLE_H

#include "node/replica/replica.h"
#include "node/replica/snapshot/snapshot_send.h"

#define PEERS_MAX (2 * REPLICA_MEMBERS_MAX) /* Members and guests. */
/* The log kept for a follower may be at most this many times the size of a snapshot. */
#define LOG_RETENTION_SNAPSHOTS_MAX 4u

struct peer {
    uint64_t id;
    uint64_t snapshot_retry_ms;   /* Earliest time to send it another snapshot. */
    uint32_t snapshot_rejections; /* Number of consecutive snapshots that it rejected. */
    uint64_t instance;      /* Instance id in the newest configuration (see storage/identity.h). */
    uint64_t guest_until;   /* Keep a guest until this node has the configuration at this index. */
    uint64_t reached_index; /* Its match index, or the index of the snapshot being sent to it. */
    uint64_t progress_ms;   /* When it last made progress (see log_retention.c). */
    uint64_t lagging_since_ms; /* When it fell behind (see lag.h), or 0 if it is up to date. */
    uint64_t round_index;      /* Last index of a standby's catch-up round (see membership.c). */
    uint64_t round_since_ms;   /* When that round started. */
    uint64_t heard_instance;   /* The heard_* fields come from its last hello, if heard is set. */
    int64_t clock_offset_ms;   /* Its wall clock minus the local monotonic clock. */
    uint64_t clock_sample_ms;  /* When that sample arrived, or 0 if there is none. */
    uint64_t capacity_bytes;   /* Its last reported free log space, if capacity_known is set. */
    struct snapshot_outgoing outgoing;
    bool wanted;
    bool voter;
    bool guest; /* It is not in any configuration that this node knows. */
    bool heard;
    bool clock_skewed;
    bool capacity_known;
    uint64_t state_bytes_max; /* The limit that it reported to this leader, or 0. */
    struct {
        uint64_t sent_ms; /* When this node last sent its hash to the peer, or 0. */
        uint64_t up_ms;   /* When the connection last opened or closed. */
        bool heard;
        bool heard_since_connect;      /* Its hash arrived on the current connection. */
        uint8_t hash[PEER_PASS_BYTES]; /* The hash of its token, if heard is set. */
    } pass;                            /* Local admin tokens (see node_tokens.c). */
    uint8_t level_known; /* Highest feature level that it supports, or 0 if not reported yet. */
    uint8_t heard_membership;
    uint8_t heard_flags;
    char address[KTH_MEMBER_ADDRESS_MAX + 1];
    char client_address[PEER_ADDRESS_MAX + 1];
};

/* Returns the peer with @id, or NULL if that node is not a peer. */
struct peer *replica_peer(struct replica *r, uint64_t id);
/* These wrap the functions of net.h. peer_send() accepts a NULL @frame from a failed allocation and
 * reports it as dropped. */
bool peer_is_connected(const struct replica *r, uint64_t id);
bool peer_send(const struct replica *r, uint64_t id, enum net_channel channel, uint8_t *frame,
               size_t size);
/* Rebuilds the table. Call after the membership or the current admin request changes. */
void peer_table_update(struct replica *r);
/* Rebuilds the table if libraft's configuration has changed. Call after raft_step(). */
void peer_table_update_log(struct replica *r);
/* Adds the sender of @hello as a guest and returns it. Returns NULL if it cannot be added now. */
struct peer *peer_table_add_guest(struct replica *r, const struct peer_hello *hello);

/* log_retention.c. Only log_retention_min_index() may be called on a follower. */
void log_retention_note_progress(struct replica *r, struct peer *peer);
void log_retention_update(struct replica *r); /* Updates each follower's progress and lag. */
bool log_retention_is_abandoned(const struct replica *r, const struct peer *peer);
/* Returns the lowest index that a follower still needs, or UINT64_MAX if there is none. This is the
 * entry before the follower's first missing entry, because AppendEntries carries its term. */
uint64_t log_retention_min_index(const struct replica *r);

/* node_tokens.c */
/* Sends the token hash to each peer that has not been sent it recently. */
void node_tokens_send(struct replica *r);

#endif
