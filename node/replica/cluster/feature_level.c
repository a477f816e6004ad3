#include "node/replica/cluster/feature_level.h"

#include "node/replica/replica_internal.h"
#include "raft_fsm/base/assert.h"

/* A node reports its levels in the features field of an AppendEntries response. The high byte is the
 * highest supported level, or 0 for level 1. Bits 4 to 6 say how far the node's hold is below that
 * level. libraft uses bit 0, and DISK_HEALTH_SLOW_BIT is bit 7. */
#define KNOWN_SHIFT 8u
#define HELD_SHIFT  4u
#define HELD_MAX    7u

#define SILENT_TIMEOUTS  10u /* A member counts as down after this many silent election timeouts. */
#define RETRY_MS         5000u
#define COMMAND_SIZE_MAX 64u

static uint32_t lower(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

/* ---- The members' levels ---- */

static struct member_level own_level(const struct replica *r)
{
    uint32_t known = r->options.fsm.level_max;
    uint32_t hold = r->options.level_hold;
    return (struct member_level){.known = known, .allowed = hold == 0 ? known : lower(hold, known)};
}

uint16_t feature_level_encode(const struct replica *r, uint16_t features)
{
    const struct member_level own = own_level(r);
    KTH_ASSERT(own.known <= UINT8_MAX);
    uint32_t held = lower(own.known - own.allowed, HELD_MAX);
    return (uint16_t)(features | own.known << KNOWN_SHIFT | held << HELD_SHIFT);
}

void feature_level_receive(struct peer *peer, uint16_t features)
{
    uint32_t known = features >> KNOWN_SHIFT;
    if (known == 0) known = 1;
    uint32_t held = lower((uint32_t)features >> HELD_SHIFT & HELD_MAX, known - 1);
    peer->level = (struct member_level){.known = known, .allowed = known - held};
}

/* Ends the wait for a raise. */
static void stop_waiting(struct replica *r)
{
    if (r->serving && r->feature_level.next > fsm_level(r->fsm)) {
        replica_log_event(r, 2,
                          "event=upgrade_postponed text=\"a node is down, runs an older release or "
                          "holds the feature level, so the leader no longer plans to raise it\"");
    }
    r->feature_level.next = 0;
}

void feature_level_on_connection(struct replica *r, struct peer *peer)
{
    peer->level = (struct member_level){.known = 0};
    if (members_find_const(&r->members, peer->id) != NULL) stop_waiting(r);
}

void feature_level_on_leader(struct replica *r)
{
    r->feature_level = (struct feature_level){.leader_since_ms = r->now.mono_ms};
    for (uint32_t i = 0; i < r->peer_count; i++) {
        r->peers[i].level = (struct member_level){.known = 0};
    }
}

struct member_level feature_level_of(const struct replica *r, uint64_t id)
{
    uint64_t silent_ms_max = (uint64_t)SILENT_TIMEOUTS * r->options.election_timeout_ms;
    if (id == r->options.id) return own_level(r);
    for (uint32_t i = 0; i < r->peer_count && replica_is_leader(r); i++) {
        const struct peer *peer = &r->peers[i];
        bool responds = r->now.mono_ms - peer->response_ms < silent_ms_max;
        if (peer->id == id && responds) return peer->level;
    }
    return (struct member_level){.known = 0};
}

struct member_level feature_level_common(const struct replica *r)
{
    if (!r->ready) return (struct member_level){.known = 0};
    struct member_level common = own_level(r);
    for (uint32_t i = 0; i < r->members.count; i++) {
        const struct member_level level = feature_level_of(r, r->members.at[i].id);
        common.known = lower(common.known, level.known);
        common.allowed = lower(common.allowed, level.allowed);
    }
    return common;
}

/* ---- The floor ---- */

static uint32_t floor_level(const struct replica *r)
{
    return lower(LEVEL_SERVED_MIN, r->options.fsm.level_max);
}

bool replica_is_below_floor(const struct replica *r)
{
    return r->fsm != NULL && fsm_level(r->fsm) < floor_level(r) && !replica_is_loading(r);
}

static bool has_data(const struct replica *r)
{
    return fsm_applied_index(r->fsm) > 0;
}

/* Returns true while a running member may still report its levels. */
static bool awaits_report(const struct replica *r)
{
    uint64_t waited_ms = r->now.mono_ms - r->feature_level.leader_since_ms;
    if (waited_ms >= r->options.election_timeout_ms) return false;
    for (uint32_t i = 0; i < r->members.count; i++) {
        uint64_t id = r->members.at[i].id;
        if (feature_level_of(r, id).known == 0 && peer_is_connected(r, id)) return true;
    }
    return false;
}

static void on_transferred(void *context, enum kth_status status)
{
    if (status != KTH_OK) return;
    replica_log_event(context, 1,
                      "event=leader_resigned text=\"this release does not serve the cluster's "
                      "feature level, so a node of an older release leads. Follow the upgrade "
                      "runbook\"");
}

/* Returns true if @member prevents the raise to the floor. A member that is down may hold the level,
 * and a node that holds a level below its floor does not start. */
static bool prevents_floor(const struct replica *r, const struct member *member)
{
    const struct member_level level = feature_level_of(r, member->id);
    if (level.known == 0) return fsm_level(r->fsm) >= LEVEL_HELD_MIN;
    return level.allowed < floor_level(r) || (member->voter && level.known < own_level(r).known);
}

/* Transfers leadership to a voter of an older release, which can keep serving the level. */
static void hand_over(struct replica *r)
{
    for (uint32_t i = 0; i < r->members.count && r->leader_transfer.done == NULL; i++) {
        const struct member *member = &r->members.at[i];
        uint32_t known = feature_level_of(r, member->id).known;
        if (member->voter && known != 0 && known < own_level(r).known &&
            voter_is(r, member->id, VOTER_WORKING | VOTER_HAS_WHOLE_LOG)) {
            leader_transfer_start(r, member->id, on_transferred, r);
        }
    }
}

bool feature_level_may_start(struct replica *r)
{
    uint32_t reports = 0;
    r->feature_level.is_blocked = false;
    if (!replica_is_below_floor(r)) return true;
    for (uint32_t i = 0; i < r->members.count; i++) {
        const struct member *member = &r->members.at[i];
        reports += member->voter && feature_level_of(r, member->id).known != 0;
        r->feature_level.is_blocked |= prevents_floor(r, member);
    }
    if (!r->feature_level.is_blocked) return reports >= voters_majority(r) && !awaits_report(r);
    hand_over(r);
    return false;
}

/* Returns the level at which a cluster below the floor begins to serve. */
static uint32_t first_served_level(const struct replica *r)
{
    if (has_data(r)) return floor_level(r);
    uint32_t level = own_level(r).allowed;
    for (uint32_t i = 0; i < r->members.count; i++) {
        uint32_t allowed = feature_level_of(r, r->members.at[i].id).allowed;
        if (allowed != 0) level = lower(level, allowed);
    }
    return level < floor_level(r) ? floor_level(r) : level;
}

/* ---- Raising the level ---- */

static void propose(struct replica *r, uint32_t level)
{
    struct buffer command;
    buffer_init(&command, COMMAND_SIZE_MAX);
    command_encode_level(&command, &(struct command_level){.level = level});
    if (!command.failed) proposer_append(&r->proposer, buffer_slice(&command), NULL);
    buffer_release(&command);
    r->feature_level.retry_ms = r->now.mono_ms + RETRY_MS;
    if (!has_data(r)) return;
    replica_log_event(r, 2,
                      "event=level_raise from=%llu level=%u text=\"the leader raises the feature "
                      "level, so no node can return to a release that does not support it\"",
                      (unsigned long long)fsm_level(r->fsm), level);
}

void feature_level_start(struct replica *r)
{
    if (replica_is_below_floor(r)) propose(r, first_served_level(r));
}

/* Starts the wait when the members allow a new level, and ends it when they no longer do. */
static void schedule(struct replica *r)
{
    struct feature_level *state = &r->feature_level;
    uint32_t allowed = feature_level_common(r).allowed;
    uint32_t next = allowed > fsm_level(r->fsm) ? allowed : 0;
    if (next == state->next) return;
    if (next == 0) {
        stop_waiting(r);
        return;
    }
    state->next = next;
    state->raise_ms = r->now.mono_ms + r->options.level_raise_delay_ms;
    replica_log_event(r, 2,
                      "event=upgrade_possible level=%u text=\"all nodes support feature level %u, "
                      "so the leader raises the level in %u minutes. To keep a rollback possible, "
                      "restart a node with KATHIKON_HOLD_LEVEL=%llu\"",
                      next, next, r->options.level_raise_delay_ms / 60000,
                      (unsigned long long)fsm_level(r->fsm));
}

/* The command is idempotent, so the leader repeats it until it has been applied. */
void feature_level_update(struct replica *r)
{
    const struct feature_level *state = &r->feature_level;
    if (r->serving) schedule(r);
    if (r->now.mono_ms < state->retry_ms || !replica_may_propose(r, COMMAND_SIZE_MAX)) return;
    feature_level_start(r);
    if (state->next != 0 && r->now.mono_ms >= state->raise_ms) propose(r, state->next);
}
