/* peers_internal.h - Private state of the peer transport.
 *
 * peers.c starts and stops the transport, dialled.c handles outbound connections, and accepted.c
 * handles inbound connections. Loop thread only. */
#ifndef KTH_NODE_PEERS_PEERS_INTERNAL_H
#define KTH_NODE_PEERS_PEERS_INTERNAL_H

#include "node/peers/frame_reader.h"
#include "node/peers/log_throttle.h"
#include "node/peers/peers.h"
#include "rpc/net/acceptor.h"
#include "rpc/net/address.h"
#include "rpc/net/deadline.h"
#include "rpc/net/stream.h"

#define PEERS_CHANNELS      2u
#define PEERS_HELLO_MS      5000u
#define PEERS_STRANGERS_MAX 64u
#define PEERS_TICK_MS       10u

enum dialled_state {
    DIALLED_WAITING, /* Waiting for the next attempt, or stopped. */
    DIALLED_LOOKUP,  /* Resolving the host name. */
    DIALLED_OPENING, /* Connecting, or waiting for the peer's hello. */
    DIALLED_UP,
};

struct dialled {
    struct peers *peers;
    struct neighbour *neighbour;
    uint64_t member_id;
    enum net_channel channel;
    enum dialled_state state;
    struct address address;
    struct stream stream;
    struct frame_reader reader;
    struct deadline deadline; /* Time of the next attempt, or the handshake timeout. */
    uv_getaddrinfo_t lookup;
    /* Attempts since the last stable connection; selects the backoff and the address. */
    uint32_t tries;
    uint64_t up_since_ms;
    bool hello_changed;    /* The local hello changed during the handshake and must be resent. */
    uint64_t note_next_ms; /* Failures before this time are logged at debug level. */
    struct error why;      /* Reason for closing, if this side closed the connection. */
};

/* A remote node that this node connects to. */
struct neighbour {
    struct ring link; /* In peers->neighbours. */
    uint64_t id;
    bool left; /* The node was removed. The struct is freed once both connections are closed. */
    struct dialled dialled[PEERS_CHANNELS];
};

struct accepted {
    struct ring link;     /* In peers->accepted. */
    struct ring stranger; /* In the list of unidentified connections until its hello is accepted. */
    struct peers *peers;
    struct stream stream;
    struct frame_reader reader;
    struct deadline deadline; /* Handshake timeout. */
    uint64_t member_id;       /* 0 until the hello is accepted. */
    enum net_channel channel;
    bool heard; /* The peer has sent at least one byte. */
};

struct peers {
    struct net net; /* Must be first, because the net_ops functions cast from it. */
    struct peers_options options;
    struct ring neighbours;
    struct ring accepted;
    struct ring strangers; /* Inbound connections without an accepted hello, oldest first. */
    uint32_t stranger_count;
    struct stream_group group;
    struct deadlines deadlines;
    struct acceptor acceptor;
    uint64_t random;
    struct log_throttle notes;
    uint32_t open_count; /* Acceptor, streams and DNS lookups that shutdown waits for. */
    bool stopping;
    void (*stopped)(void *context);
    void *stopped_context;
};

/* Returns the outbound connection to @member_id on @channel, or NULL if the node is unknown. */
struct dialled *peers_dialled_find(struct peers *peers, uint64_t member_id,
                                   enum net_channel channel);

/* Frees a remote node if it was removed and both of its connections are closed. */
void peers_neighbour_settle(struct neighbour *neighbour);

/* Returns this node's encoded hello for node @to, or NULL if allocation fails. */
uint8_t *peers_hello_encode(struct peers *peers, uint64_t to, enum net_channel channel,
                            size_t *size_out);

uint64_t peers_random(struct peers *peers);

/* Decrements open_count, and continues the shutdown when the count reaches 0. */
void peers_closed_one(struct peers *peers);

const char *peers_channel_name(enum net_channel channel);

/* Returns the event loop's time, for log throttling and backoff. */
static inline uint64_t peers_now(const struct peers *peers)
{
    return uv_now(peers->options.loop);
}

/* ---- Inbound connections (accepted.c) ----
 *
 * An inbound connection must send a hello in time, and its later frames go to on_frame. Until then
 * it is unidentified and costs one stream, one hello buffer and one of connections_max slots. When
 * all slots are in use, the oldest unidentified connection is closed. */

/* Takes ownership of @fd, a new connection to the peer port. */
void accepted_take(struct peers *peers, int fd);

void accepted_close(struct accepted *accepted);

/* Resends this node's hello if the handshake is complete. */
void accepted_hello(struct accepted *accepted);

/* ---- Outbound connections (dialled.c) ----
 *
 * An outbound connection resolves the address, connects and exchanges hellos. When the connection
 * closes, it starts over after a backoff. */

#define DIALLED_PAUSE_MS_MIN 50u
#define DIALLED_PAUSE_MS_MAX 2000u

/* Initializes a zeroed struct. dialled_start() schedules the first attempt. */
void dialled_init(struct dialled *dialled, struct peers *peers, struct neighbour *neighbour,
                  enum net_channel channel, const struct address *address);
void dialled_start(struct dialled *dialled);

/* Stops reconnecting and closes the connection, which counts in peers->open_count until it is
 * closed. The transport must be stopping, or the remote node must have been removed. */
void dialled_stop(struct dialled *dialled);

/* Skips the remaining backoff. Call this when the remote node is known to be up. */
void dialled_hurry(struct dialled *dialled);

bool dialled_is_up(const struct dialled *dialled);

/* Sends a frame, as net_ops.send() does. */
bool dialled_send(struct dialled *dialled, uint8_t *frame, size_t size);

/* Resends this node's hello, either now or once the connection is up. */
void dialled_hello(struct dialled *dialled);

#endif
