#include "node/replica/startup/bootstrap.h"

#include "raft_fsm/base/assert.h"

void founding_init(struct founding *founding, uint64_t self, const uint64_t *ids, uint32_t count)
{
    KTH_ASSERT(count <= REPLICA_MEMBERS_MAX);
    *founding = (struct founding){.self = self, .state = FOUNDING_NEW, .count = count};
    bool self_found = false;
    for (uint32_t i = 0; i < count; i++) {
        KTH_ASSERT(i == 0 || ids[i] > ids[i - 1]);
        founding->members[i].id = ids[i];
        self_found = self_found || ids[i] == self;
    }
    KTH_ASSERT(self_found || count == 0);
}

static const struct founding_member *founder_of(const struct founding *founding)
{
    return &founding->members[0]; /* the lowest id */
}

static bool is_founder(const struct founding *founding)
{
    return founder_of(founding)->id == founding->self;
}

void founding_stored(struct founding *founding, uint64_t cluster_id)
{
    KTH_ASSERT(founding->state == FOUNDING_NEW);
    KTH_ASSERT(cluster_id != 0);
    founding->cluster_id = cluster_id;
    founding->state = FOUNDING_WAITING;
}

void founding_completed(struct founding *founding)
{
    KTH_ASSERT(founding->state == FOUNDING_WAITING);
    founding->state = FOUNDING_DONE;
}

void founding_invited(struct founding *founding, uint64_t cluster_id)
{
    KTH_ASSERT(cluster_id != 0);
    if (founding->state == FOUNDING_NEW) founding->invited = cluster_id;
}

void founding_emptied(struct founding *founding)
{
    if (founding->state == FOUNDING_NEW) founding->emptied = true;
}

void founding_entered(struct founding *founding, uint64_t cluster_id)
{
    KTH_ASSERT(founding->state == FOUNDING_NEW);
    KTH_ASSERT(cluster_id != 0);
    founding->cluster_id = cluster_id;
    founding->state = FOUNDING_DONE;
}

void founding_hello(struct founding *founding, uint64_t id, uint8_t membership, uint64_t cluster_id)
{
    for (uint32_t i = 0; i < founding->count; i++) {
        struct founding_member *member = &founding->members[i];
        if (member->id != id || id == founding->self) continue;
        /* A member never becomes less. Two connections carry its hellos, so an old one may come late. */
        if (member->heard && membership < member->membership) continue;
        member->heard = true;
        member->membership = membership;
        member->cluster_id = cluster_id;
    }
}

void founding_raft_seen(struct founding *founding)
{
    /* As if the founder had told us itself: it, or someone who heard it, runs raft already. */
    if (founding->state != FOUNDING_WAITING || is_founder(founding)) return;
    founding_hello(founding, founder_of(founding)->id, PEER_MEMBER_FULL, founding->cluster_id);
}

/* True if each other member's last hello said @membership, and of cluster @cluster_id. */
static bool all_others_are(const struct founding *founding, uint8_t membership, uint64_t cluster_id)
{
    for (uint32_t i = 0; i < founding->count; i++) {
        const struct founding_member *member = &founding->members[i];
        if (member->id == founding->self) continue;
        if (!member->heard || member->membership != membership) return false;
        if (member->cluster_id != cluster_id) return false;
    }
    return true;
}

static enum founding_action next_when_new(const struct founding *founding)
{
    const struct founding_member *founder = founder_of(founding);
    if (founding->invited != 0) return FOUNDING_ENTER;
    if (is_founder(founding)) {
        if (all_others_are(founding, PEER_MEMBER_NEW, 0)) return FOUNDING_FOUND;
    } else if (founder->heard && founder->membership == PEER_MEMBER_FOUNDING) {
        return FOUNDING_JOIN;
    }
    for (uint32_t i = 0; i < founding->count; i++) {
        const struct founding_member *member = &founding->members[i];
        if (member->heard && member->membership == PEER_MEMBER_FULL) return FOUNDING_WIPED;
    }
    return founding->emptied ? FOUNDING_WIPED : FOUNDING_NOTHING;
}

enum founding_action founding_next(const struct founding *founding)
{
    const struct founding_member *founder = founder_of(founding);
    switch (founding->state) {
    case FOUNDING_NEW: return next_when_new(founding);
    case FOUNDING_WAITING:
        if (is_founder(founding)) {
            bool joined = all_others_are(founding, PEER_MEMBER_FULL, founding->cluster_id);
            return joined ? FOUNDING_COMPLETE : FOUNDING_NOTHING;
        }
        if (founder->heard && founder->membership == PEER_MEMBER_FULL &&
            founder->cluster_id == founding->cluster_id) {
            return FOUNDING_COMPLETE;
        }
        return FOUNDING_NOTHING;
    case FOUNDING_DONE: return FOUNDING_NOTHING;
    }
    return FOUNDING_NOTHING;
}

uint64_t founding_cluster_id(const struct founding *founding)
{
    return founder_of(founding)->cluster_id;
}

uint8_t founding_membership(const struct founding *founding)
{
    switch (founding->state) {
    case FOUNDING_NEW: return PEER_MEMBER_NEW;
    case FOUNDING_WAITING: return is_founder(founding) ? PEER_MEMBER_FOUNDING : PEER_MEMBER_FULL;
    case FOUNDING_DONE: return PEER_MEMBER_FULL;
    }
    return PEER_MEMBER_NEW;
}
