#include "tests/sim/auth_gateway.h"

#include "node/access/authorize.h"
#include "raft_fsm/base/assert.h"
#include "tests/sim/sim.h"

static void log_all_out(struct door *door)
{
    for (uint32_t i = 0; i < PORT_CLIENTS_MAX; i++) {
        access_logout(door->callers[i]);
        door->callers[i] = NULL;
    }
}

/* Connections end with the node's process. */
static struct door *door_of(struct sim *sim, uint64_t node)
{
    struct door *door = &sim->doors[node];
    uint64_t life = cluster_life(sim->cluster, node);
    if (door->life == life) return door;
    log_all_out(door);
    *door = (struct door){.life = life};
    access_init(&door->access, node);
    return door;
}

static enum kth_status judge(struct sim *sim, const struct caller *caller, const struct fsm *fsm,
                             struct call *call)
{
    struct command command;
    struct error err;
    enum kth_status decoded = command_decode(call->request, &command, NULL);
    KTH_ASSERT(decoded == KTH_OK);
    struct authorization admission = {
        .caller = caller, .fsm = fsm, .command = &command, .bytes = call->request};
    enum kth_status status = authorize(&admission, &err);
    if (status == KTH_OK && admission.own.size > 0) {
        call->request = history_keep(&sim->history, admission.bytes);
    }
    buffer_release(&admission.own);
    return status;
}

enum kth_status door_admit(struct sim *sim, struct call *call)
{
    const struct replica *replica = cluster_replica(sim->cluster, call->node);
    struct door *door = door_of(sim, call->node);
    struct caller **caller = &door->callers[call->client];
    struct service_login shown = {.token = guest_token(sim, call->guest), .client = "guest"};
    struct error err;
    enum kth_status status = replica_check_leader(replica);
    if (status == KTH_OK && *caller == NULL) {
        status = access_login(&door->access, replica, &shown, caller, &err);
    }
    return status == KTH_OK ? judge(sim, *caller, replica_state(replica), call) : status;
}

void door_review(struct sim *sim, uint64_t node)
{
    struct door *door = door_of(sim, node);
    const struct fsm *fsm = replica_state(cluster_replica(sim->cluster, node));
    if (fsm == NULL) return;
    uint64_t round = access_generation(&door->access, fsm_users_index(fsm), sim_now_ms(sim));
    if (round == door->round) return;
    door->round = round;
    for (uint32_t i = 0; i < PORT_CLIENTS_MAX; i++) {
        if (door->callers[i] == NULL || caller_is_still_valid(door->callers[i], fsm, 0)) continue;
        access_logout(door->callers[i]);
        door->callers[i] = NULL;
        port_hang_up(&sim->port, i, node);
    }
}

void doors_release(struct sim *sim)
{
    for (uint32_t node = 0; node <= CLUSTER_NODES_MAX; node++) {
        log_all_out(&sim->doors[node]);
    }
}
