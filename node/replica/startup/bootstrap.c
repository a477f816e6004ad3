#include "node/replica/startup/bootstrap.h"

#include "raft_fsm/base/assert.h"

void bootstrap_init(struct bootstrap *founding, uint64_t self, const uint64_t *ids, uint32_t count)
{
    KTH_ASSERT(count <= REPLICA_MEMBERS_MAX);
    *founding = (struct bootstrap){.self = self, .state = BOOTSTRAP_NEW, .count = count};
    bool self_found = false;
    for (uint32_t i = 0; i < count; i++) {
        KTH_ASSERT(i == 0 || ids[i] > ids[i - 1]);
        founding->members[i].id = ids[i];
        self_found = self_found || ids[i] == self;
    }
    KTH_ASSERT(self_found || count == 0);
}

static const struct bootstrap_member *founder_of(const struct bootstrap *founding)
{
    return &founding->members[0]; /* The member with the lowest id. */
}

static bool is_founder(const struct bootstrap *founding)
{
    return founder_of(founding)->id == founding->self;
}

void bootstrap_stored(struct bootstrap *founding, uint64_t cluster_id)
{
    KTH_ASSERT(founding->state == BOOTSTRAP_NEW);
    KTH_ASSERT(cluster_id != 0);
    founding->cluster_id = cluster_id;
    founding->state = BOOTSTRAP_WAITING;
}

void bootstrap_completed(struct bootstrap *founding)
{
    KTH_ASSERT(founding->state == BOOTSTRAP_WAITING);
    founding->state = BOOTSTRAP_DONE;
}

void bootstrap_invited(struct bootstrap *founding, uint64_t cluster_id)
{
    KTH_ASSERT(cluster_id != 0);
    if (founding->state == BOOTSTRAP_NEW) founding->invited = cluster_id;
}

void bootstrap_emptied(struct bootstrap *founding)
{
    if (founding->state == BOOTSTRAP_NEW) founding->emptied = true;
}

void bootstrap_entered(struct bootstrap *founding, uint64_t cluster_id)
{
    KTH_ASSERT(founding->state == BOOTSTRAP_NEW);
    KTH_ASSERT(cluster_id != 0);
    founding->cluster_id = cluster_id;
    founding->state = BOOTSTRAP_DONE;
}

void bootstrap_hello(struct bootstrap *founding, uint64_t id, uint8_t membership,
                     uint64_t cluster_id)
{
    for (uint32_t i = 0; i < founding->count; i++) {
        struct bootstrap_member *member = &founding->members[i];
        if (member->id != id || id == founding->self) continue;
        /* Membership only advances. Hellos use two connections, so an old one can arrive late. */
        if (member->heard && membership < member->membership) continue;
        member->heard = true;
        member->membership = membership;
        member->cluster_id = cluster_id;
    }
}

void bootstrap_raft_seen(struct bootstrap *founding)
{
    /* The sender already runs Raft, which implies that the founder has announced FULL. */
    if (founding->state != BOOTSTRAP_WAITING || is_founder(founding)) return;
    bootstrap_hello(founding, founder_of(founding)->id, PEER_MEMBER_FULL, founding->cluster_id);
}

/* Returns true if the last hello of every other member reported @membership and @cluster_id. */
static bool all_others_are(const struct bootstrap *founding, uint8_t membership,
                           uint64_t cluster_id)
{
    for (uint32_t i = 0; i < founding->count; i++) {
        const struct bootstrap_member *member = &founding->members[i];
        if (member->id == founding->self) continue;
        if (!member->heard || member->membership != membership) return false;
        if (member->cluster_id != cluster_id) return false;
    }
    return true;
}

static enum bootstrap_action next_when_new(const struct bootstrap *founding)
{
    const struct bootstrap_member *founder = founder_of(founding);
    if (founding->invited != 0) return BOOTSTRAP_ENTER;
    if (is_founder(founding)) {
        if (all_others_are(founding, PEER_MEMBER_NEW, 0)) return BOOTSTRAP_CREATE;
    } else if (founder->heard && founder->membership == PEER_MEMBER_FOUNDING) {
        return BOOTSTRAP_JOIN;
    }
    for (uint32_t i = 0; i < founding->count; i++) {
        const struct bootstrap_member *member = &founding->members[i];
        if (member->heard && member->membership == PEER_MEMBER_FULL) return BOOTSTRAP_WIPED;
    }
    return founding->emptied ? BOOTSTRAP_WIPED : BOOTSTRAP_NOTHING;
}

enum bootstrap_action bootstrap_next(const struct bootstrap *founding)
{
    const struct bootstrap_member *founder = founder_of(founding);
    switch (founding->state) {
    case BOOTSTRAP_NEW: return next_when_new(founding);
    case BOOTSTRAP_WAITING:
        if (is_founder(founding)) {
            bool joined = all_others_are(founding, PEER_MEMBER_FULL, founding->cluster_id);
            return joined ? BOOTSTRAP_COMPLETE : BOOTSTRAP_NOTHING;
        }
        if (founder->heard && founder->membership == PEER_MEMBER_FULL &&
            founder->cluster_id == founding->cluster_id) {
            return BOOTSTRAP_COMPLETE;
        }
        return BOOTSTRAP_NOTHING;
    case BOOTSTRAP_DONE: return BOOTSTRAP_NOTHING;
    }
    return BOOTSTRAP_NOTHING;
}

uint64_t bootstrap_cluster_id(const struct bootstrap *founding)
{
    return founder_of(founding)->cluster_id;
}

uint8_t bootstrap_membership(const struct bootstrap *founding)
{
    switch (founding->state) {
    case BOOTSTRAP_NEW: return PEER_MEMBER_NEW;
    case BOOTSTRAP_WAITING: return is_founder(founding) ? PEER_MEMBER_FOUNDING : PEER_MEMBER_FULL;
    case BOOTSTRAP_DONE: return PEER_MEMBER_FULL;
    }
    return PEER_MEMBER_NEW;
}
