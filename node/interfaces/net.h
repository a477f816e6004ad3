/* net.h - frames to the other nodes, as the replica needs them: a vtable with two makers, TCP
 * (peers/peers) and the simulator's virtual network.
 *
 * The replica encodes and decodes all frames itself (peers/peer_codec), so that the simulator runs
 * that code too; a net moves whole frames, in order on each channel while the connection lasts, and
 * may lose what was on its way when it breaks. In order, because libraft would send nothing more to a
 * follower whose refusal of entries comes after an acceptance that it made later. Whom it is connected
 * to is the replica's to say, too, since members come and go. Loop thread only. */
#ifndef KTH_NODE_INTERFACES_NET_H
#define KTH_NODE_INTERFACES_NET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Bulk is a connection of its own, for snapshot chunks, so that they never delay heartbeats. */
enum net_channel { NET_CHANNEL_RAFT, NET_CHANNEL_BULK };

struct net;

struct net_ops {
    /* Keeps connections to node @to at @address ("host:port") from now on, on both channels; if it had
     * some at another address, these end. */
    void (*dial)(struct net *net, uint64_t to, const char *address);
    /* Ends all connections with node @to, also those that it made. */
    void (*hang_up)(struct net *net, uint64_t to);
    /* Sends one whole frame (header included) to node @to. Takes over @frame (free()d by the net
     * with free(), at once if the frame is dropped). Returns false if it was dropped because there
     * is no connection or its send queue is full; the replica relies on raft to send again. */
    bool (*send)(struct net *net, uint64_t to, enum net_channel channel, uint8_t *frame,
                 size_t size);
    /* True if a connection to @to is up, for that channel. */
    bool (*connected)(struct net *net, uint64_t to, enum net_channel channel);
    /* Bytes waiting in the send queue to @to: for flow control. */
    size_t (*queued_bytes)(struct net *net, uint64_t to, enum net_channel channel);
};

struct net { /* first member of every maker's struct */
    const struct net_ops *ops;
};

#endif
