/* peers.h - connections to the other nodes: net.h on libuv.
 *
 * A node dials every other one, once for each channel, and sends only on what it dialled; it
 * receives only on what it accepted. So no pair has to agree on who connects. Each accepted
 * connection must say hello within 5 s and in at most 1 KiB, from a member's id, to this node and
 * of this cluster, before any other frame is looked at; one bad byte closes that connection and
 * nothing else. With `tls` both sides show certificates first, and who says hello as node N must have
 * that of node N. Plain TCP: only on loopback, or with `insecure`. Loop thread only. */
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
    const char *address; /* "host:port", "[v6]:port"; names are looked up at each try */
};

struct peers_options {
    uv_loop_t *loop;
    uint64_t self_id;
    const char *listen;                 /* as address_resolve() */
    bool insecure;                      /* allow plain TCP beyond loopback */
    const struct tls *tls;              /* NULL: plain TCP */
    const struct peers_member *members; /* each once, without self; copied */
    uint32_t member_count;
    uint32_t connections_max; /* accepted ones that have not said hello yet; 0: 64 */
    uint32_t hello_ms;        /* time to connect and say hello; 0: 5000 */
    void *context;
    /* Fills in what this node says of itself to node `to` (all but `to` and `channel`). */
    void (*hello_fill)(void *context, struct peer_hello *hello);
    /* A valid hello came, on a connection of either side. False: refuse the connection; @why for the
     * log. The other side is sent this node's hello, which tells it as much. */
    bool (*hello_check)(void *context, const struct peer_hello *hello, struct error *why);
    /* A whole frame (not a hello) came from member @from; valid during the call only. False: it was
     * malformed, close the connection. */
    bool (*on_frame)(void *context, uint64_t from, enum net_channel channel, const uint8_t *frame,
                     size_t size);
    /* The connection that this node dialled is up, or down. */
    void (*on_connection)(void *context, uint64_t id, enum net_channel channel, bool up);
    /* @level: 0 error, 1 warning, 2 info, 3 debug. Rate-limited by peers. */
    void (*on_note)(void *context, int level, const char *text);
};

/* Listens and begins to dial; callbacks come from the loop only, never from within this call.
 * KTH_ERR_INVALID: an address makes no sense. KTH_ERR_REFUSED: plain TCP would leave this
 * machine. KTH_ERR_BUSY: another process has the port. On an error nothing is left. */
enum kth_status peers_start(const struct peers_options *options, struct peers **peers_out,
                            struct error *err);
struct net *peers_net(struct peers *peers);

/* The port that it listens on (for port 0 in tests). */
uint16_t peers_port(const struct peers *peers);

/* Sends hello again on all connections of the raft channel: what hello_fill says has changed. */
void peers_hello_changed(struct peers *peers);

/* Sends at once what would go at the end of the loop's turn. */
void peers_flush(struct peers *peers);

/* Closes all; @stopped is called once from the loop, then the memory is gone. No other callback
 * comes any more. */
void peers_stop(struct peers *peers, void (*stopped)(void *context), void *context);

#endif
