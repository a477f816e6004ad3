#include "node/service/readiness.h"

#include <inttypes.h>
#include <stdio.h>

#include "node/service/service.h"

#define LOST_MAJORITY_ADVICE \
    "put the original data directories back, or follow the runbook for a lost majority"

static const struct {
    const char *name;
    const char *text;
} states[] = {
    [READINESS_STOPPING] = {"stopping", "the node is stopping"},
    [READINESS_STARTING] = {"starting", "the node is starting"},
    [READINESS_FENCED] = {"fenced", NODE_FENCED_MESSAGE
                          ". Save its jobs with 'kathikon cluster dump --stale', and follow the "
                          "runbook for a lost majority"},
    [READINESS_DIVERGED] =
        {"diverged", NODE_DIVERGED_MESSAGE
         ". Save its jobs with 'kathikon cluster dump --stale', and then rebuild it with "
         "'kathikond --rejoin', as in the runbook for a diverged node"},
    [READINESS_DISK_STALLED] = {"disk_stalled",
                                "the disk is stalled: a write or read has not finished"},
    [READINESS_REMOVED] = {"removed",
                           "this node was removed from the cluster: stop it, or add it "
                           "again with 'kathikon cluster add'. If the cluster still lists its id, "
                           "this data directory is outdated, so run 'kathikond --rejoin' instead"},
    [READINESS_CERTIFICATE_EXPIRED] = {"certificate_expired",
                                       "the certificate of this node or of its CA has expired, so "
                                       "new TLS connections fail: replace the certificate"},
    /* An empty node knows only its members setting, and the cluster may have grown since. */
    [READINESS_EMPTIED_WITH_OTHERS] =
        {"no_cluster",
         "at least half of the initial members, including this node, have lost their data. Unless "
         "other voters still have a leader, the cluster stays down: " LOST_MAJORITY_ADVICE},
    [READINESS_AWAITS_REBUILD] =
        {"no_cluster",
         "this node has lost its data. The leader rebuilds a member without a command once all "
         "other voters are running, but other nodes need 'kathikon cluster add'. If a majority has "
         "lost its data, follow the runbook for a lost majority"},
    [READINESS_EMPTIED] =
        {"no_cluster", "this node has lost its data. If a majority has too, follow the runbook for "
                       "a lost majority. Otherwise, put its data directory back, or rebuild it"},
    [READINESS_NO_CLUSTER] =
        {"no_cluster",
         "this node is not in a cluster yet: it is waiting for the other "
         "members to start, or for 'kathikon cluster add' or 'kathikon "
         "cluster replace'. To form a new cluster, no member may have bootstrap = no"},
    [READINESS_MAJORITY_EMPTIED] = {"no_leader",
                                    "no leader can be elected, because too many voters have lost "
                                    "their data. Keep this node's data, and " LOST_MAJORITY_ADVICE},
    [READINESS_NO_LEADER] = {"no_leader",
                             "no leader is known: check that a majority of nodes is running"},
    [READINESS_CANNOT_COMMIT] = {"cannot_commit",
                                 "the leader cannot commit, because a majority of the voters is "
                                 "not storing new entries: check their disks and the network"},
    [READINESS_LEADER_LOADING] = {"leader_loading", "the leader is not ready yet: it is still "
                                                    "loading the latest changes"},
    [READINESS_LEADER_UNREACHABLE] = {"leader_unreachable", "this node cannot reach the leader"},
    [READINESS_JOINING] =
        {"joining", "the node is not a full member of the cluster yet: it does "
                    "not count toward the majority until it has caught up, which needs no command"},
    [READINESS_CATCHING_UP] = {"catching_up", "the node has not caught up with the leader yet"},
    [READINESS_OLD_LEVEL] =
        {"old_level",
         "to keep the level, reinstall the old release. To raise it, remove hold_level from all "
         "nodes. Then run 'kathikon cluster upgrade', or upgrade and start all nodes"},
    [READINESS_CANNOT_FORWARD] = {"cannot_forward",
                                  "this node cannot forward requests to the leader's client port: "
                                  "check the firewall and the leader's advertise_client setting"},
    [READINESS_REPAIRING] = {"repairing", "the node is repairing damaged job args with copies from "
                                          "the other nodes: keep all nodes running"},
    [READINESS_STATE_DIFFERS] = {"state_differs",
                                 "the node serves clients, but its data differs from another "
                                 "node's: follow the runbook for diverged nodes"},
    [READINESS_READY] = {"ready", "ready"},
};

const char *readiness_name(enum readiness state)
{
    return states[state].name;
}

/* Returns the id of a member whose absence blocks this leader's raise to the floor, or 0. */
static uint64_t missing_member(const struct replica_status *status)
{
    if (!status->is_floor_blocked || status->level < LEVEL_HELD_MIN) return 0;
    for (uint32_t i = 0; i < status->member_count; i++) {
        if (status->members[i].level.known == 0) return status->members[i].id;
    }
    return 0;
}

void readiness_explain(enum readiness state, const struct replica_status *status,
                       char text_out[READINESS_TEXT_SIZE])
{
    const uint64_t mib = 1024u * 1024;
    bool is_behind = state == READINESS_JOINING || state == READINESS_CATCHING_UP;
    if (is_behind && status->copy_total_bytes != 0) {
        (void)snprintf(text_out, READINESS_TEXT_SIZE,
                       "the node is copying the leader's data, and has %" PRIu64 " of %" PRIu64
                       " MiB. No command is needed",
                       status->copied_bytes / mib, (status->copy_total_bytes - 1) / mib + 1);
    } else if (state == READINESS_OLD_LEVEL && missing_member(status) != 0) {
        (void)snprintf(text_out, READINESS_TEXT_SIZE,
                       "the cluster is at feature level %u, but this release needs level %u: node "
                       "%" PRIu64 " is down, and may hold the level. Start that node without a "
                       "hold, or reinstall the old release on all nodes and remove that node",
                       status->level, LEVEL_SERVED_MIN, missing_member(status));
    } else if (state == READINESS_OLD_LEVEL) {
        (void)snprintf(text_out, READINESS_TEXT_SIZE,
                       "the cluster is at feature level %u, but this release needs level %u: %s",
                       status->level, LEVEL_SERVED_MIN, states[state].text);
    } else if (state == READINESS_EMPTIED) {
        (void)snprintf(text_out, READINESS_TEXT_SIZE,
                       "%s with 'kathikon cluster replace %" PRIu64 "'", states[state].text,
                       status->id);
    } else {
        (void)snprintf(text_out, READINESS_TEXT_SIZE, "%s", states[state].text);
    }
}

/* Returns true if the voters cannot elect a leader even if all of them are running. */
static bool lacks_majority_with_data(const struct replica_status *status)
{
    uint32_t emptied = 0;
    for (uint32_t i = 0; i < status->member_count; i++) {
        emptied += status->members[i].voter && status->members[i].emptied;
    }
    return emptied > 0 && 2 * emptied >= replica_count_voters(status).total;
}

static enum readiness judge_new(const struct replica_status *status)
{
    if (status->emptied && lacks_majority_with_data(status)) return READINESS_EMPTIED_WITH_OTHERS;
    if (status->wants_rebuild) return READINESS_AWAITS_REBUILD;
    return status->emptied ? READINESS_EMPTIED : READINESS_NO_CLUSTER;
}

/* Returns true if the node is copying a snapshot. The leader keeps offering one to a node with a full
 * disk, which stays ready unless it can store the data. */
static bool is_copying(const struct replica_status *status)
{
    return status->space_short ? status->copied_bytes != 0 : status->copy_total_bytes != 0;
}

bool readiness_has_old_level(const struct replica_status *status)
{
    if (!status->is_below_floor || !status->has_data || status->leader_id == 0) return false;
    return status->leader_id == status->id ? status->is_floor_blocked : status->caught_up;
}

static enum readiness judge_follower(const struct replica_status *status, bool forwarding_fails)
{
    bool is_full_member = false;
    for (uint32_t i = 0; i < status->member_count; i++) {
        const struct replica_member_status *member = &status->members[i];
        if (member->id == status->leader_id && !member->connected) {
            return READINESS_LEADER_UNREACHABLE;
        }
        if (member->id == status->id) is_full_member = member->voter || member->permanent;
    }
    if (!is_full_member) return READINESS_JOINING;
    if (!status->caught_up || is_copying(status)) return READINESS_CATCHING_UP;
    if (readiness_has_old_level(status)) return READINESS_OLD_LEVEL;
    if (status->is_below_floor) return READINESS_LEADER_LOADING; /* The cluster is new. */
    return forwarding_fails ? READINESS_CANNOT_FORWARD : READINESS_READY;
}

enum readiness readiness_judge(const struct replica_status *status, struct port_problems ports)
{
    if (status->fenced_by != 0) return READINESS_FENCED;
    if (status->diverged_index != 0) return READINESS_DIVERGED;
    if (status->disk_stalled) return READINESS_DISK_STALLED;
    if (status->removed) return READINESS_REMOVED;
    if (ports.certificate_expired) return READINESS_CERTIFICATE_EXPIRED;
    if (status->role == REPLICA_NEW) return judge_new(status);
    if (status->leader_id == 0) {
        return lacks_majority_with_data(status) ? READINESS_MAJORITY_EMPTIED : READINESS_NO_LEADER;
    }
    if (status->commit_stalled) return READINESS_CANNOT_COMMIT;
    enum readiness state = status->ready ? READINESS_READY : READINESS_LEADER_LOADING;
    if (readiness_has_old_level(status)) state = READINESS_OLD_LEVEL;
    if (status->leader_id != status->id) state = judge_follower(status, ports.forwarding_fails);
    if (state != READINESS_READY) return state;
    if (status->repairing) return READINESS_REPAIRING;
    return status->state_differs ? READINESS_STATE_DIFFERS : READINESS_READY;
}

/* A joining member that is down for this long may never return, so it no longer delays restarts.
 * A shorter interruption is normal, because every rebuild reconnects to its member. */
#define JOINING_DOWN_MS_MAX 30000u

/* Returns the first member that should have a vote but lacks the data for it, or NULL. */
static const struct replica_member_status *unfinished_voter(const struct replica_status *status)
{
    for (uint32_t i = 0; i < status->member_count; i++) {
        const struct replica_member_status *member = &status->members[i];
        bool is_joining = !member->permanent && member->down_ms < JOINING_DOWN_MS_MAX;
        if (member->voter ? member->emptied : is_joining) return member;
    }
    return NULL;
}

/* Returns the first voter that has its data but is unavailable, or NULL. */
static const struct replica_member_status *failed_voter(const struct replica_status *status)
{
    for (uint32_t i = 0; i < status->member_count; i++) {
        const struct replica_member_status *member = &status->members[i];
        if (member->voter && !member->emptied && !replica_member_is_available(status, member)) {
            return member;
        }
    }
    return NULL;
}

bool readiness_has_spare(const struct replica_status *status, char text_out[READINESS_TEXT_SIZE])
{
    const struct voter_count voters = replica_count_voters(status);
    const struct replica_member_status *unfinished = unfinished_voter(status);
    const struct replica_member_status *failed = failed_voter(status);
    char verdict[96];
    char advice[112] = "";
    if (unfinished != NULL) {
        (void)snprintf(verdict, sizeof(verdict),
                       "and none should stop until node %" PRIu64 " has %s", unfinished->id,
                       unfinished->emptied ? "been rebuilt" : "become a voter");
    } else {
        (void)snprintf(verdict, sizeof(verdict), "so %s",
                       voters.spare > 0 ? "one of them may stop"
                                        : "stopping one of them would stop the cluster");
    }
    if (failed != NULL) {
        (void)snprintf(advice, sizeof(advice), ". %s node %" PRIu64 ", which %s",
                       unfinished != NULL ? "That waits for" : "Check", failed->id,
                       failed->connected ? "is silent, lags, or has a full or slow disk"
                                         : "is down or unreachable");
    }
    (void)snprintf(text_out, READINESS_TEXT_SIZE, "%u of %u voters are available, %s%s",
                   voters.available, voters.total, verdict, advice);
    return voters.spare > 0 && unfinished == NULL;
}
