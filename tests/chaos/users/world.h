/* world.h - the simulator's users and checkers in the real world: what they ask of tests/support/cluster_mem
 * (the time, to be called later, to say that something is wrong) is answered here by the system's clock and
 * by poll(). Their way to the nodes, tests/sim/client_net.h, leads over sockets (socket_net.c).
 *
 * tests/sim's own sources are linked as they are. One thread. */
#ifndef KTH_TESTS_CHAOS_USERS_WORLD_H
#define KTH_TESTS_CHAOS_USERS_WORLD_H

#include <poll.h>

#include "tests/sim/sim.h"

#define WORLD_NODES_MAX 8u

/* @nodes: "host:port,...", node 1 first. */
struct cluster *world_new(const char *nodes, bool verbose);
void world_free(struct cluster *cluster);
const char *world_host(const struct cluster *cluster, uint64_t node, uint16_t *port_out);
uint64_t world_node_count(const struct cluster *cluster);

/* Runs what is due, and lets the port send and receive, for @ms. */
void world_run(struct sim *sim, uint64_t ms);

/* While the log is judged the time is that of the entry at hand; UINT64_MAX: not known. */
void world_set_time(struct cluster *cluster, uint64_t wall_ms);
void world_use_clock(struct cluster *cluster);

/* socket_net.c: descriptors to wait for, and what came of it. */
unsigned port_polls(struct port *port, struct pollfd fds[PORT_CLIENTS_MAX]);
void port_turn(struct port *port);

#endif
