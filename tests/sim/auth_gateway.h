/* auth_gateway.h - the way in for guests, who show a token: the production code that lets clients in and judges what they ask for
 * (node/access), over each node's own state. Between client_net.c and the replica. */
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

/* The end of a turn of the node: hangs up on who has lost his token, or has other rights than he came with. */
void door_review(struct sim *sim, uint64_t node);

void doors_release(struct sim *sim);

#endif
