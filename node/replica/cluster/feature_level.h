/* feature_level.h - Decides when the leader raises the cluster's feature level.
 *
 * A node replays the log of any level, but serves only the floor, which is LEVEL_SERVED_MIN, or a
 * later level. The leader raises older data to the floor before it accepts a command, and starts a
 * cluster without data at the newest level that its members allow.
 *
 * A raise to the floor must neither override a hold nor stop a member. The leader therefore gives way
 * to a voter of an older release, and otherwise waits while a member may not allow the floor.
 *
 * A raise above the floor ends the chance to roll back. The leader therefore waits until every member
 * has allowed the level for level_raise_delay_ms without interruption. A member allows the levels
 * that its release supports, up to its level_hold. Each leader starts the wait again. */
#ifndef KTH_NODE_REPLICA_CLUSTER_FEATURE_LEVEL_H
#define KTH_NODE_REPLICA_CLUSTER_FEATURE_LEVEL_H

#include "node/replica/replica.h"

struct peer;

struct feature_level {
    uint64_t leader_since_ms;
    bool is_blocked; /* A member prevents the raise to the floor. */
    uint32_t next;   /* The level that all members allow, or 0 if it is not above the cluster's. */
    uint64_t raise_ms; /* When the leader proposes `next`. */
    uint64_t retry_ms; /* The earliest time to repeat a proposal. */
};

/* Returns the features field for an AppendEntries response: @features, with this node's levels. */
uint16_t feature_level_encode(const struct replica *r, uint16_t features);
/* Records the levels that @peer reported in an AppendEntries response. */
void feature_level_receive(struct peer *peer, uint16_t features);
/* Forgets the levels of @peer, which may return with another release or hold. Call when its
 * connection opens or closes. */
void feature_level_on_connection(struct replica *r, struct peer *peer);
/* Forgets the reported levels. Call when this node becomes leader. */
void feature_level_on_leader(struct replica *r);

/* Returns the levels of member @id. Only the leader knows those of the other members. */
struct member_level feature_level_of(const struct replica *r, uint64_t id);
/* Returns the lowest levels among the members, which are 0 if this node is not the leader or if a
 * member is down. */
struct member_level feature_level_common(const struct replica *r);

/* Returns true if this leader has the reports that feature_level_start() needs, and no member
 * prevents the raise to the floor. May start a leadership transfer. */
bool feature_level_may_start(struct replica *r);
/* Proposes the first served level if the cluster is below the floor. Call when the leader has applied
 * its log, before it proposes anything else. */
void feature_level_start(struct replica *r);
/* Proposes a raise that is due. Call periodically on the leader. */
void feature_level_update(struct replica *r);

#endif
