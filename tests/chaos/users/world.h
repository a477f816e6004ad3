/* world.h - Adapts the simulator's clients and checkers to real time. It implements the clock,
 * timers and failure reporting of tests/support/cluster_mem with the system clock and poll().
 * socket_net.c provides the network.
 *
 * The sources of tests/sim are linked unchanged. Single-threaded. */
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
