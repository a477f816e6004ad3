/* peers_internal.h - Private state of the peer transport.
 *
 * peers.c starts and stops the transport. inbound.c and outbound.c handle the two kinds of
 * connection, and peers_state.c has their shared helpers. Loop thread only. */
#ifndef KTH_NODE_PEERS_PEERS_INTERNAL_H
#define KTH_NODE_PEERS_PEERS_INTERNAL_H

#include "node/peers/frame_reader.h"
#include "node/peers/log_throttle.h"
#include "node/peers/peers.h"
#include "rpc/net/acceptor.h"
#include "rpc/net/address.h"
#include "rpc/net/deadline.h"
#include "rpc/net/dns/loop_lookup.h"
#include "rpc/net/stream.h"

#define PEERS_CHANNELS         2u
#define PEERS_HELLO_MS         5000u
#define PEERS_UNIDENTIFIED_MAX 64u
#define PEERS_ORIGIN_SIZE      160u
#define PEERS_TICK_MS          10u

enum outbound_state {
    OUTBOUND_WAITING, /* Waiting for the next attempt, or stopped. */
    OUTBOUND_LOOKUP,  /* Resolving the host name. */
    OUTBOUND_OPENING, /* Connecting, or waiting for the peer's hello. */
    OUTBOUND_UP,
};

struct outbound {
    struct peers *peers;
    struct remote *remote;
    uint64_t member_id;
    enum net_channel channel;
    enum outbound_state state;
    struct address address;
    struct stream stream;
    struct frame_reader reader;
    struct deadline deadline; /* Time of the next attempt, or the handshake timeout. */
    struct loop_lookup lookup;
    /* Number of connection attempts since the connection was last stable. It determines the backoff
     * delay and which of the host's addresses to try. */
    uint32_t tries;
    uint64_t up_since_ms;
    uint64_t check_next_ms; /* A connection that closes before this time waits for the backoff. */
    bool failed;            /* The last attempt ended before the peer's hello arrived. */
    bool hello_changed;     /* The local hello changed during the handshake and must be resent. */
    bool is_early;          /* The deadline is the early check of an attempt to reach a name. */
    uint64_t warn_next_ms;  /* Failures before this time are logged at debug level. */
    struct error why;       /* Reason for closing, if this side closed the connection. */
};

/* A remote node that this node connects to. */
struct remote {
    struct ring link; /* In peers->remotes. */
    uint64_t id;
    bool removed;  /* The node was removed. The struct is freed once both connections are closed. */
    bool is_probe; /* See net_ops.probe(). */
    struct outbound outbound[PEERS_CHANNELS];
};

struct inbound {
    struct ring link;         /* In peers->inbound. */
    struct ring unidentified; /* In peers->unidentified_list until the peer's hello is accepted. */
    struct peers *peers;
    struct stream stream;
    struct frame_reader reader;
    struct deadline deadline; /* Handshake timeout. */
    uint64_t member_id;       /* 0 until the hello is accepted. */
    enum net_channel channel;
    bool received; /* The peer has sent at least one byte. */
    /* The peer's IP address and advertised client address, which tell two processes apart. */
    char origin[PEERS_ORIGIN_SIZE];
    /* The origin of the open connection that this one replaced. */
    char replaced[PEERS_ORIGIN_SIZE];
};

struct peers {
    struct net net; /* Must be first, because the net_ops functions cast from it. */
    struct peers_options options;
    struct ring remotes;
    struct ring inbound;
    /* Inbound connections without an accepted hello, oldest first. */
    struct ring unidentified_list;
    uint32_t unidentified_count;
    struct stream_group group;
    struct deadlines deadlines;
    struct acceptor acceptor;
    uint64_t random;
    struct log_throttle throttle;
    uint64_t duplicate_warn_ms; /* A duplicate node is not reported again before this time. */
    /* Number of things that must close before shutdown can finish: the acceptor, the connections
     * and the DNS lookups. */
    uint32_t open_count;
    bool stopping;
    void (*stopped)(void *context);
    void *stopped_context;
};

static inline struct remote *remote_of(struct ring *link)
{
    return RING_OWNER(link, struct remote, link);
}

/* ---- Shared helpers (peers_state.c) ---- */

/* Frees @peers and its remote nodes. No libuv handle may be open. Accepts NULL. */
void peers_free(struct peers *peers);

/* Returns the remote node with @id, or NULL if the node is unknown or was removed. */
struct remote *peers_remote_find(struct peers *peers, uint64_t id);

/* Returns the outbound connection to @member_id on @channel, or NULL if the node is unknown. */
struct outbound *peers_outbound_find(struct peers *peers, uint64_t member_id,
                                     enum net_channel channel);

/* Frees a remote node if it was removed and both of its connections are closed. */
void peers_remote_reap(struct remote *remote);

/* Returns this node's encoded hello for node @to, or NULL if allocation fails. */
uint8_t *peers_hello_encode(struct peers *peers, uint64_t to, enum net_channel channel,
                            size_t *size_out);

/* Returns true if node @member_id has a Raft connection to this node. */
bool peers_has_inbound(const struct peers *peers, uint64_t member_id);

/* Calls on_gone if node @member_id appears to be down. A connection closes after its last frame, so
 * no frame from that node can arrive afterwards. */
void peers_check_gone(struct peers *peers, uint64_t member_id);

uint64_t peers_random(struct peers *peers);

/* Decrements open_count, and continues the shutdown when the count reaches 0. */
void peers_closed_one(struct peers *peers);

const char *peers_channel_name(enum net_channel channel);

/* Returns the event loop's time, for log throttling and backoff. */
static inline uint64_t peers_now(const struct peers *peers)
{
    return uv_now(peers->options.loop);
}

/* ---- Inbound connections (inbound.c) ----
 *
 * An inbound connection must send a hello in time, and its later frames go to on_frame. Until then
 * it is unidentified and costs one stream, one hello buffer and one of connections_max slots. When
 * all slots are in use, the oldest unidentified connection is closed. */

/* Takes ownership of @fd, a new connection to the peer port. */
void inbound_accept(struct peers *peers, int fd);

void inbound_close(struct inbound *inbound);

/* Resends this node's hello if the handshake is complete. */
void inbound_resend_hello(struct inbound *inbound);

/* ---- Outbound connections (outbound.c) ----
 *
 * An outbound connection resolves the address, connects and exchanges hellos. When the connection
 * closes, it starts over after a backoff. */

#define OUTBOUND_BACKOFF_MS_MIN 50u
#define OUTBOUND_BACKOFF_MS_MAX 2000u

/* Initializes a zeroed struct. outbound_start() schedules the first attempt. */
void outbound_init(struct outbound *outbound, struct peers *peers, struct remote *remote,
                   enum net_channel channel, const struct address *address);
void outbound_start(struct outbound *outbound);

/* Stops reconnecting and starts closing the connection. peers->open_count includes the connection
 * until the close completes. Call this only if the transport is stopping or the remote node was
 * removed. */
void outbound_stop(struct outbound *outbound);

/* Reconnects now instead of waiting for the backoff delay. Call this when the remote node is known
 * to be up. */
void outbound_retry_now(struct outbound *outbound);

bool outbound_is_up(const struct outbound *outbound);

/* Sends a frame, as net_ops.send() does. */
bool outbound_send(struct outbound *outbound, uint8_t *frame, size_t size);

/* Resends this node's hello, either now or once the connection is up. */
void outbound_resend_hello(struct outbound *outbound);

#endif
