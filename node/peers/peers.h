/* peers.h - The peer transport: implements node/interfaces/net.h over TCP with libuv.
 *
 * A node opens one connection per channel to every other node. It sends messages only on its
 * outbound connections and receives them only on inbound ones, so two nodes never have to agree on
 * which of them connects.
 *
 * An inbound connection must start with a hello of at most 1 KiB within 5 s. The hello must come
 * from a member of this cluster and be addressed to this node. Invalid input closes only the
 * connection that sent it.
 *
 * With TLS, both sides present certificates first, and a peer that claims to be node N must have
 * node N's certificate. Plain TCP is allowed only on loopback or with the `insecure` option. Loop
 * thread only. */
#ifndef KTH_NODE_PEERS_PEERS_H
#define KTH_NODE_PEERS_PEERS_H

#include <stdbool.h>
#include <uv.h>

#include "node/interfaces/net.h"
#include "node/peers/peer_codec.h"
#include "rpc/net/tls.h"

struct peers;

struct peers_member {
    uint64_t id;
    const char *address; /* "host:port" or "[v6]:port". Names are resolved on each attempt. */
};

struct peers_options {
    uv_loop_t *loop;
    uint64_t self_id;
    const char *listen;                 /* In the format of address_resolve(). */
    bool insecure;                      /* Allow plain TCP outside loopback. */
    const struct tls *tls;              /* NULL for plain TCP. */
    const struct peers_member *members; /* The other members, without duplicates; copied. */
    uint32_t member_count;
    /* Limit on inbound connections that have not sent a hello; 0 means 64. */
    uint32_t connections_max;
    uint32_t hello_ms; /* Timeout for connecting and the handshake; 0 means 5000. */
    void *context;
    /* Fills in this node's hello for node hello->to. The `to` and `channel` fields are already
     * set. */
    void (*hello_fill)(void *context, struct peer_hello *hello);
    /* Called for each well-formed hello on an inbound or outbound connection. Return false, with a
     * reason for the log in @why, to reject the connection. A rejected peer still gets this node's
     * hello, from which it can determine the reason. */
    bool (*hello_check)(void *context, const struct peer_hello *hello, struct error *why);
    /* Called for each frame from member @from, except hellos. The frame is valid only during the
     * call. Return false for a malformed frame to close the connection. */
    bool (*on_frame)(void *context, uint64_t from, enum net_channel channel, const uint8_t *frame,
                     size_t size);
    /* Called when an outbound connection goes up or down. */
    void (*on_connection)(void *context, uint64_t id, enum net_channel channel, bool up);
    /* Receives rate-limited log messages. @level is 0 for errors, 1 for warnings, 2 for info and 3
     * for debug. */
    void (*on_note)(void *context, int level, const char *text);
};

/* Opens the peer port and starts connecting to the members. Callbacks run from the event loop,
 * never inside this call.
 *
 * Returns KTH_ERR_INVALID for a malformed address, KTH_ERR_REFUSED if plain TCP would leave this
 * machine, and KTH_ERR_BUSY if the port is in use. Nothing remains allocated after an error. */
enum kth_status peers_start(const struct peers_options *options, struct peers **peers_out,
                            struct error *err);
struct net *peers_net(struct peers *peers);

/* Returns the listening port, which is useful when a test asks for port 0. */
uint16_t peers_port(const struct peers *peers);

/* Resends the hello on all Raft-channel connections. Call this when the output of hello_fill
 * changes. */
void peers_hello_changed(struct peers *peers);

/* Sends buffered frames now instead of at the end of the event-loop iteration. */
void peers_flush(struct peers *peers);

/* Closes all connections, frees @peers, and calls @stopped once from the event loop. No other
 * callback runs after this call. */
void peers_stop(struct peers *peers, void (*stopped)(void *context), void *context);

#endif
