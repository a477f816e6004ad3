/* peers_internal.h - what peers, dialled and accepted share; nobody else includes it.
 *
 * peers.c owns listener and life cycle, dialled.c the connections that this node makes, accepted.c
 * those that others make to it. Loop thread only. */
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
    DIALLED_WAITING, /* for the next try; or stopped */
    DIALLED_LOOKUP,  /* the host's name is being looked up */
    DIALLED_OPENING, /* connecting, or hello was sent and the other's has not come */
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
    struct deadline deadline; /* until the next try, or until hello must be done */
    uv_getaddrinfo_t lookup;
    uint32_t tries; /* since it was up for long: chooses pause and address */
    uint64_t up_since_ms;
    bool hello_changed;    /* since ours was sent; said again once it is up */
    uint64_t note_next_ms; /* failures before are said at debug level only */
    struct error why;      /* of the close under way, if this side closed it */
};

/* A node that this one dials. */
struct neighbour {
    struct ring link; /* in peers->neighbours */
    uint64_t id;
    bool left; /* no more: its memory goes once both connections are closed */
    struct dialled dialled[PEERS_CHANNELS];
};

struct accepted {
    struct ring link;     /* in peers->accepted */
    struct ring stranger; /* in peers->strangers until its hello was accepted */
    struct peers *peers;
    struct stream stream;
    struct frame_reader reader;
    struct deadline deadline; /* until hello */
    uint64_t member_id;       /* 0: no hello yet */
    enum net_channel channel;
    bool heard; /* it sent something */
};

struct peers {
    struct net net; /* first: net.h's functions are given this */
    struct peers_options options;
    struct ring neighbours;
    struct ring accepted;
    struct ring strangers; /* oldest first */
    uint32_t stranger_count;
    struct stream_group group;
    struct deadlines deadlines;
    struct acceptor acceptor;
    uint64_t random;
    struct log_throttle notes;
    uint32_t open_count; /* acceptor, streams and lookups that stopping waits for */
    bool stopping;
    void (*stopped)(void *context);
    void *stopped_context;
};

/* NULL: no such neighbour. */
struct dialled *peers_dialled_find(struct peers *peers, uint64_t member_id,
                                   enum net_channel channel);

/* Frees @neighbour if it has left and nothing of it is open. */
void peers_neighbour_settle(struct neighbour *neighbour);

/* The hello of this node to @to; NULL: no memory. */
uint8_t *peers_hello_encode(struct peers *peers, uint64_t to, enum net_channel channel,
                            size_t *size_out);

uint64_t peers_random(struct peers *peers);

/* Something that open_count counted is closed. */
void peers_closed_one(struct peers *peers);

const char *peers_channel_name(enum net_channel channel);

/* Time for notes and pauses. */
static inline uint64_t peers_now(const struct peers *peers)
{
    return uv_now(peers->options.loop);
}

/* ---- accepted.c: a connection that another node made to this one: it must say hello in time, then each
 * of its frames is handed on. A stranger costs its stream, at most one hello's bytes and one of
 * connections_max places; when these are taken, the oldest stranger makes room. ---- */

/* Takes @fd, a connection to this node's port. */
void accepted_take(struct peers *peers, int fd);

void accepted_close(struct accepted *accepted);

/* Sends this node's hello again, if the other has said its own. */
void accepted_hello(struct accepted *accepted);

/* ---- dialled.c: a connection that this node makes to another: look up, connect, say hello, hear hello,
 * and again after a pause when it ends. ---- */

#define DIALLED_PAUSE_MS_MIN 50u
#define DIALLED_PAUSE_MS_MAX 2000u

/* Sets it up in memory that is zeroed; dialled_start() makes the first try. */
void dialled_init(struct dialled *dialled, struct peers *peers, struct neighbour *neighbour,
                  enum net_channel channel, const struct address *address);
void dialled_start(struct dialled *dialled);

/* No further try; what is open is closed and counted in peers->open_count until then. Requires: all
 * stops, or the neighbour has left. */
void dialled_stop(struct dialled *dialled);

/* The other node is there: tries at once if it only waits. */
void dialled_hurry(struct dialled *dialled);

bool dialled_is_up(const struct dialled *dialled);

/* As net_ops.send(). */
bool dialled_send(struct dialled *dialled, uint8_t *frame, size_t size);

/* Sends this node's hello again, or as soon as it is up. */
void dialled_hello(struct dialled *dialled);

#endif
