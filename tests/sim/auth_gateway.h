/* auth_gateway.h - Authenticates and authorizes restricted users with the production code in
 * node/access, using each node's own state. It sits between client_net.c and the replica. */
#ifndef KTH_TESTS_SIM_AUTH_GATEWAY_H
#define KTH_TESTS_SIM_AUTH_GATEWAY_H

#include "node/access/access.h"
#include "tests/sim/client_net.h"
#include "tests/sim/history.h"

struct sim;

struct door { /* of a node, for as long as it lives */
    uint64_t life;
    uint64_t round;
    struct access access;
    struct caller *callers[PORT_CLIENTS_MAX]; /* who are connected */
};

/* Judges @call at its node, which is up, as node/service/service.c does; the client is logged in if it is not yet. KTH_OK: it
 * may be carried out, as @call->request is then. */
enum kth_status door_admit(struct sim *sim, struct call *call);

/* Called at the end of a node's event-loop iteration. Disconnects clients whose access token was
 * revoked or whose permissions changed. */
void door_review(struct sim *sim, uint64_t node);

void doors_release(struct sim *sim);

#endif
