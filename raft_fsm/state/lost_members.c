/* lost_members.c - The list of the members that forced recoveries have dropped. */
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "raft_fsm/state/state.h"

const struct lost_members *fsm_lost_members(const struct fsm *fsm)
{
    return &fsm->lost;
}

static void remove_at(struct lost_members *lost, uint32_t at)
{
    lost->count--;
    memmove(&lost->at[at], &lost->at[at + 1], (lost->count - at) * sizeof(lost->at[0]));
}

static uint64_t hash_of(const struct lost_members *lost)
{
    uint64_t hash = 0;
    for (uint32_t i = 0; i < lost->count; i++) {
        const struct lost_member *member = &lost->at[i];
        hash = XXH3_64bits_withSeed(member->address, strlen(member->address), hash + member->id);
    }
    return hash;
}

void fsm_set_lost_member(struct fsm *fsm, uint64_t id, struct slice address)
{
    struct lost_members *lost = &fsm->lost;
    for (uint32_t i = lost->count; i-- > 0;) {
        if (lost->at[i].id == id) remove_at(lost, i);
    }
    if (address.size > 0) {
        if (lost->count == FSM_LOST_MEMBERS_MAX) remove_at(lost, 0);
        struct lost_member *member = &lost->at[lost->count++];
        *member = (struct lost_member){.id = id};
        memcpy(member->address, address.data, address.size);
    }
    fsm->core.lost_hash = hash_of(lost);
}
