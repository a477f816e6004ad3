/* readiness.h - Judges whether a node is ready, which means that it can serve clients, is a full
 * member, has caught up with the log, and is not repairing payloads. A node is repairing after a
 * transfer has found damage, and while it repeats a failed repair.
 *
 * This is the only place that makes that judgement. /readyz, `kathikon cluster wait`, the log and
 * the metrics all report its result, and the alerts and the dashboard read the metrics.
 *
 * Readiness describes one node. Whether the cluster survives the loss of another voter is a
 * separate question, so that a load balancer keeps using a cluster that is degraded but works.
 * This module does no I/O. */
#ifndef KTH_NODE_SERVICE_READINESS_H
#define KTH_NODE_SERVICE_READINESS_H

#include "node/replica/replica.h"

/* If several states apply, a node is in the first of them. Some states share a name, and differ only
 * in their explanation. */
enum readiness {
    READINESS_STOPPING,
    READINESS_STARTING,
    READINESS_FENCED,
    READINESS_DIVERGED,
    READINESS_DISK_STALLED,
    READINESS_REMOVED,
    READINESS_CERTIFICATE_EXPIRED,
    READINESS_EMPTIED_WITH_OTHERS,
    READINESS_AWAITS_REBUILD,
    READINESS_EMPTIED,
    READINESS_NO_CLUSTER,
    READINESS_MAJORITY_EMPTIED,
    READINESS_NO_LEADER,
    READINESS_CANNOT_COMMIT,
    READINESS_LEADER_LOADING,
    READINESS_LEADER_UNREACHABLE,
    READINESS_JOINING,
    READINESS_CATCHING_UP,
    READINESS_OLD_LEVEL,
    READINESS_CANNOT_FORWARD,
    READINESS_REPAIRING,
    /* The node still counts as ready. Both sides of a difference report it, so a load balancer
     * could otherwise be left without any node. */
    READINESS_STATE_DIFFERS,
    READINESS_READY,
};

static inline bool readiness_is_ready(enum readiness state)
{
    return state == READINESS_READY || state == READINESS_STATE_DIFFERS;
}

/* The problems that the replica does not know about. */
struct port_problems {
    bool certificate_expired; /* Every port needs the certificate, so no client can connect. */
    bool forwarding_fails;    /* The node cannot connect to the leader's client port. */
};

/* Returns the state of a running node. */
enum readiness readiness_judge(const struct replica_status *status, struct port_problems ports);

/* Returns true if other members keep the cluster at a feature level that this release does not
 * serve. A follower concludes that once it has caught up. */
bool readiness_has_old_level(const struct replica_status *status);

/* Returns the state's name for the log and the metrics. */
const char *readiness_name(enum readiness state);

#define READINESS_TEXT_SIZE ERROR_TEXT_SIZE /* A rejected login carries the text too. */

/* Writes the cause of @state and the operator's next step to @text_out. */
void readiness_explain(enum readiness state, const struct replica_status *status,
                       char text_out[READINESS_TEXT_SIZE]);

/* Returns true if a voter may stop, as far as this node knows, and always writes the reason to
 * @text_out. No voter may stop while another is rebuilt or added, because that needs all voters. */
bool readiness_has_spare(const struct replica_status *status, char text_out[READINESS_TEXT_SIZE]);

#endif
