/* client_net.h - The simulated network between clients and nodes, which drops and delays
 * messages, and the client library's retry logic: time out, find the leader, and resend the same
 * bytes.
 *
 * A request may take several attempts, and each is recorded in the history. A client has at most
 * one request in flight. */
#ifndef KTH_TESTS_SIM_CLIENT_NET_H
#define KTH_TESTS_SIM_CLIENT_NET_H

#include <stdint.h>

#include "raft_fsm/base/bytes.h"
#include "raft_fsm/base/status.h"
#include "tests/support/prng.h"

struct sim;
struct request;

#define PORT_CLIENTS_MAX 64u

struct port {
    struct sim *sim;
    struct prng prng;
    struct attempt *attempts;          /* all of them; they go with the port */
    uint64_t leader[PORT_CLIENTS_MAX]; /* where each client thinks that it is; 0: no idea */
    /* Trouble of the clients' network. */
    unsigned loss_percent;
    uint32_t delay_ms_max;
    uint32_t unreachable; /* a bit for each node */
};

struct request {
    uint32_t client;
    uint16_t type; /* enum command_type */
    bool stale;    /* a query of one node alone */
    uint8_t guest; /* whose token it shows, see restricted_users.c; 0: it may do everything */
    struct slice bytes;
    uint32_t wait_ms;   /* that it asks the node to hold it */
    uint32_t tries_max; /* 0: until it is answered */
    /* @status KTH_OK: @result is what the state machine says. KTH_ERR_REFUSED: the guest may not. Else it was given
     * up: nobody knows. */
    void (*done)(struct request *request, enum kth_status status, struct slice result);
    void *context;
    struct { /* the port's */
        struct sim *sim;
        struct attempt *attempt;
        uint32_t tries;
        bool busy;
    } own;
};

void port_init(struct port *port, struct sim *sim, uint64_t seed);
void port_release(struct port *port);

/* Sends @request, which must not be in flight. Copies @request->bytes. */
void port_ask(struct port *port, struct request *request);

/* Node @node ends its connection to @client, with all that waits there. */
void port_hang_up(struct port *port, uint32_t client, uint64_t node);

/* True if node @node, which is up, has it; since when, in true time. */
bool port_is_held(const struct port *port, const struct request *request, uint64_t node,
                  uint64_t *since_out);

/* Tries that nodes which are up hold: 0 once all clients are answered or were withdrawn. */
uint32_t port_held(const struct port *port);

#endif
