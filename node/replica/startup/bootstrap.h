/* bootstrap.h - how the first members become a cluster, exactly once.
 *
 * Who belongs to the cluster stands in the configuration of each. A node whose folder has no identity is
 * NEW: it does not run raft, and learns from hellos. The member with the lowest id founds: once all
 * others have said that they are NEW (in this process's life), it draws a cluster id, stores it with
 * the first entry of the log, and says FOUNDING. The others, still NEW, take over its cluster id,
 * store the same first entry, and say FULL. Raft runs nowhere until the founder has heard FULL from
 * all and says FULL itself: so every founding member's identity is on disk before the first vote.
 *
 * A node whose folder was emptied is NEW in a cluster that is FULL. It finds no founder, so it never
 * votes as if it had not voted before; it only says what has happened.
 *
 * A node that is added to a running cluster is NEW as well. A member tells it that the configuration has
 * it, by the instance of its folder: then it enters, with an empty log that the leader fills.
 *
 * Pure: hellos and stored facts in, the next action out. */
#ifndef KTH_NODE_REPLICA_STARTUP_BOOTSTRAP_H
#define KTH_NODE_REPLICA_STARTUP_BOOTSTRAP_H

#include <stdbool.h>
#include <stdint.h>

#include "node/peers/peer_codec.h"
#include "node/replica/replica.h"

enum founding_state {
    FOUNDING_NEW,     /* no identity */
    FOUNDING_WAITING, /* identity and first entry are durable; not all members may have theirs */
    FOUNDING_DONE,    /* raft may run */
};

enum founding_action {
    FOUNDING_NOTHING,
    FOUNDING_FOUND,    /* make a cluster id, store it, then founding_stored() */
    FOUNDING_JOIN,     /* store founding_cluster_id(), then founding_stored() */
    FOUNDING_COMPLETE, /* store that founding is over, then founding_completed() */
    FOUNDING_ENTER,    /* store founding->invited, then founding_entered() */
    FOUNDING_WIPED,    /* say that this folder is empty while the cluster has data */
};

struct founding_member {
    uint64_t id;
    bool heard; /* the rest is what its last hello said */
    uint8_t membership;
    uint64_t cluster_id;
};

struct founding {
    uint64_t self;
    uint64_t cluster_id; /* 0 in state NEW */
    bool emptied;        /* a running cluster knows this node by another folder */
    uint64_t invited;    /* the running cluster that has taken this new node in; 0: none */
    enum founding_state state;
    uint32_t count;
    struct founding_member members[REPLICA_MEMBERS_MAX]; /* by id, self included */
};

/* @ids are all members, rising; self is among them. None: it waits to be added to a cluster. */
void founding_init(struct founding *founding, uint64_t self, const uint64_t *ids, uint32_t count);

/* What the folder says: it has the identity @cluster_id. */
void founding_stored(struct founding *founding, uint64_t cluster_id);
void founding_completed(struct founding *founding);

/* A member of cluster @cluster_id says that this node is one, too. */
void founding_invited(struct founding *founding, uint64_t cluster_id);

/* A member says that this node is one, but with another folder. */
void founding_emptied(struct founding *founding);

/* The folder belongs to cluster @cluster_id, which was founded by others. */
void founding_entered(struct founding *founding, uint64_t cluster_id);

/* Member @id said hello. */
void founding_hello(struct founding *founding, uint64_t id, uint8_t membership,
                    uint64_t cluster_id);

/* A raft frame of our cluster came from a member: so founding is over. */
void founding_raft_seen(struct founding *founding);

/* What to do now, given all that is known. The same answer until something changes. */
enum founding_action founding_next(const struct founding *founding);

/* For FOUNDING_JOIN: the founder's cluster. */
uint64_t founding_cluster_id(const struct founding *founding);

/* What this node says of itself: enum peer_membership. */
uint8_t founding_membership(const struct founding *founding);

#endif
