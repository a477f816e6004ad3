#include "client/cli/sandbox/routing.h"

static bool is_up(const struct routing *routing, unsigned id)
{
    return routing->nodes[id - 1].state == SANDBOX_UP;
}

static bool avoids_leader(const struct routing *routing, struct entrance entrance)
{
    return routing->faults.twice && entrance.port == SANDBOX_HTTP &&
           sandbox_has_majority(routing->nodes);
}

/* Prefers a follower to the leader, and the leader to a frozen node. Returns 0 for any other node. */
static int rank_of(const struct routing *routing, unsigned id)
{
    if (is_up(routing, id)) return id == routing->leader ? 2 : 3;
    return routing->nodes[id - 1].state == SANDBOX_FROZEN ? 1 : 0;
}

unsigned routing_choose(const struct routing *routing, struct entrance entrance)
{
    unsigned best = entrance.id;
    if (best == ROUTING_SHARED || !routing_allows(routing, entrance, best)) {
        best = 1;
        for (unsigned id = 2; id <= SANDBOX_NODES; id++) {
            if (rank_of(routing, id) > rank_of(routing, best)) best = id;
        }
    }
    return rank_of(routing, best) > 0 ? best : 0;
}

bool routing_allows(const struct routing *routing, struct entrance entrance, unsigned id)
{
    if (id == routing->leader && avoids_leader(routing, entrance)) return false;
    bool is_detour = entrance.id != ROUTING_SHARED && entrance.id != id;
    return !is_detour || (is_up(routing, entrance.id) && is_up(routing, id));
}

bool routing_must_wait(const struct routing *routing, struct entrance entrance)
{
    return routing->leader == 0 && avoids_leader(routing, entrance);
}
