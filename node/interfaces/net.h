/* net.h - The network interface of the replica. It has two implementations: TCP (peers/peers.h) and
 * the simulator's virtual network.
 *
 * The replica encodes and decodes all frames itself (peers/peer_codec.h), so the simulator
 * exercises that code too. The replica also chooses which nodes to connect to, because membership
 * changes over time.
 *
 * An implementation carries whole frames and may lose the frames in flight when a connection
 * breaks. It must deliver the frames of each channel in order. If a follower's rejection of entries
 * arrived after a later acknowledgment, libraft would stop sending to that follower.
 *
 * Use only on the event-loop thread. */
#ifndef KTH_NODE_INTERFACES_NET_H
#define KTH_NODE_INTERFACES_NET_H

#include <stddef.h>
#include <stdint.h>

/* Snapshot chunks use the bulk channel, a separate connection, so they never delay heartbeats. */
enum net_channel { NET_CHANNEL_RAFT, NET_CHANNEL_BULK };

struct net;

struct net_ops {
    /* Keeps both channels connected to node @to at @address ("host:port"). If the node is connected
     * at a different address, closes those connections. */
    void (*dial)(struct net *net, uint64_t to, const char *address);
    /* Like dial(), but only to exchange hellos with a node that is expected to be down. Uses one
     * channel, and logs no warnings. dial() or hang_up() ends the attempts. */
    void (*probe)(struct net *net, uint64_t to, const char *address);
    /* Closes all connections with node @to, including incoming ones. */
    void (*hang_up)(struct net *net, uint64_t to);
    /* Sends one whole frame, including its header, to node @to. Takes ownership of @frame and
     * releases it with free(). Returns false if the frame was dropped because there is no
     * connection or the send queue is full. The replica relies on Raft to retransmit. */
    bool (*send)(struct net *net, uint64_t to, enum net_channel channel, uint8_t *frame,
                 size_t size);
    /* Returns true if @channel is connected to node @to. */
    bool (*connected)(struct net *net, uint64_t to, enum net_channel channel);
    /* Returns the number of bytes in the send queue for node @to. Used for flow control. */
    size_t (*queued_bytes)(struct net *net, uint64_t to, enum net_channel channel);
};

struct net { /* The first member of each implementation's struct. */
    const struct net_ops *ops;
};

#endif
