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

enum bootstrap_state {
    BOOTSTRAP_NEW,     /* no identity */
    BOOTSTRAP_WAITING, /* identity and first entry are durable; not all members may have theirs */
    BOOTSTRAP_DONE,    /* raft may run */
};

enum bootstrap_action {
    BOOTSTRAP_NOTHING,
    BOOTSTRAP_CREATE,   /* make a cluster id, store it, then bootstrap_stored() */
    BOOTSTRAP_JOIN,     /* store bootstrap_cluster_id(), then bootstrap_stored() */
    BOOTSTRAP_COMPLETE, /* store that founding is over, then bootstrap_completed() */
    BOOTSTRAP_ENTER,    /* store founding->invited, then bootstrap_entered() */
    BOOTSTRAP_WIPED,    /* say that this folder is empty while the cluster has data */
};

struct bootstrap_member {
    uint64_t id;
    bool heard; /* the rest is what its last hello said */
    uint8_t membership;
    uint64_t cluster_id;
};

struct bootstrap {
    uint64_t self;
    uint64_t cluster_id; /* 0 in state NEW */
    bool emptied;        /* a running cluster knows this node by another folder */
    uint64_t invited;    /* the running cluster that has taken this new node in; 0: none */
    enum bootstrap_state state;
    uint32_t count;
    struct bootstrap_member members[REPLICA_MEMBERS_MAX]; /* by id, self included */
};

/* @ids are all members, rising; self is among them. None: it waits to be added to a cluster. */
void bootstrap_init(struct bootstrap *founding, uint64_t self, const uint64_t *ids, uint32_t count);

/* What the folder says: it has the identity @cluster_id. */
void bootstrap_stored(struct bootstrap *founding, uint64_t cluster_id);
void bootstrap_completed(struct bootstrap *founding);

/* A member of cluster @cluster_id says that this node is one, too. */
void bootstrap_invited(struct bootstrap *founding, uint64_t cluster_id);

/* A member says that this node is one, but with another folder. */
void bootstrap_emptied(struct bootstrap *founding);

/* The folder belongs to cluster @cluster_id, which was founded by others. */
void bootstrap_entered(struct bootstrap *founding, uint64_t cluster_id);

/* Member @id said hello. */
void bootstrap_hello(struct bootstrap *founding, uint64_t id, uint8_t membership,
                     uint64_t cluster_id);

/* A raft frame of our cluster came from a member: so founding is over. */
void bootstrap_raft_seen(struct bootstrap *founding);

/* What to do now, given all that is known. The same answer until something changes. */
enum bootstrap_action bootstrap_next(const struct bootstrap *founding);

/* For BOOTSTRAP_JOIN: the founder's cluster. */
uint64_t bootstrap_cluster_id(const struct bootstrap *founding);

/* What this node says of itself: enum peer_membership. */
uint8_t bootstrap_membership(const struct bootstrap *founding);

#endif
