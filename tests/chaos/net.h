/* net.h - The virtual network between the nodes. Each node has a network namespace, and a
 * user-space switch can block, drop, delay, duplicate and reorder packets.
 *
 * A place is an endpoint with one TUN interface: place 0 holds the clients and place n holds
 * node n. Only kernel support for namespaces and TUN is required. A separate thread forwards
 * packets; call all functions from the thread that created the network. */
#ifndef KTH_TESTS_CHAOS_NET_H
#define KTH_TESTS_CHAOS_NET_H

#include <stddef.h>
#include <stdint.h>

#define NET_PLACES_MAX 8u
#define NET_HOST_TEXT  16u

/* What goes wrong on one direction of one link; all 0: nothing. */
struct net_trouble {
    bool cut;
    uint8_t loss_percent;
    uint8_t double_percent;
    uint8_t reset_percent; /* so many packets with data end their connection instead */
    uint8_t late_percent;  /* so many packets come late_ms after those behind them */
    uint32_t late_ms;
    uint32_t delay_ms;
    uint32_t jitter_ms;
    uint32_t bytes_per_s; /* 0: as fast as it goes */
};

struct net;

/* Moves the calling process into a network of its own and makes @places - 1 further ones. NULL: this machine
 * does not let us; @why_out says what is missing, and nothing has changed. */
struct net *net_new(unsigned places, uint64_t seed, const char **why_out);
void net_free(struct net *net);

/* The address of a place. */
void net_host(unsigned place, char host[NET_HOST_TEXT]);

/* For a child process, before exec(): it is at @place from then on. False: it is not. */
bool net_enter(const struct net *net, unsigned place);

void net_link(struct net *net, unsigned from, unsigned to, const struct net_trouble *trouble);
void net_cut(struct net *net, unsigned from, unsigned to); /* this direction only */
void net_heal(struct net *net);                            /* all links */

/* The next piece of data that goes from one place to the other ends its TCP connection instead. */
void net_reset(struct net *net, unsigned from, unsigned to);

/* Connections that were ended. */
uint64_t net_resets(struct net *net);

#endif
