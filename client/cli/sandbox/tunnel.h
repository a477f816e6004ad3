/* tunnel.h - One proxied connection between a client and a node, to which the faults apply.
 *
 * A tunnel splits the client protocol into frames, and passes HTTP on without parsing it. Each
 * direction buffers at most DELAY_QUEUE_FULL_BYTES, one frame and one read. Beyond that, TCP flow
 * control holds back the sender. */
#ifndef KTH_CLIENT_CLI_SANDBOX_TUNNEL_H
#define KTH_CLIENT_CLI_SANDBOX_TUNNEL_H

#include <poll.h>

#include "client/cli/sandbox/delay_queue.h"
#include "client/cli/sandbox/twice.h"

enum { TUNNEL_CLIENT, TUNNEL_NODE, TUNNEL_ENDS };

struct tunnel_end {
    int fd;
    struct buffer input;       /* Received from this end, and not yet examined. */
    struct delay_queue output; /* Waiting to be sent to this end. */
    bool has_ended;            /* This end sends no more bytes. */
};

struct tunnel {
    struct tunnel_end ends[TUNNEL_ENDS];
    const struct faults *faults;
    struct fault_counts *counts;
    struct twice twice;
    uint64_t held_ms; /* When the frames that `twice` holds have arrived. */
    bool is_framed;
    bool is_from_node;    /* A follower forwards requests, which were already muted or delayed. */
    bool awaits_response; /* Without frames: the client has sent bytes since the last response. */
    bool is_probing;      /* The HTTP request only checks the protocol, so it is not muted. */
    bool has_lost_bytes;
    bool is_half_closed; /* The end of the client's input was passed on. */
    bool has_failed;
};

/* Takes ownership of two non-blocking sockets, and borrows @faults and @counts. */
void tunnel_open(struct tunnel *tunnel, const int fds[TUNNEL_ENDS], bool is_framed,
                 const struct faults *faults, struct fault_counts *counts);
void tunnel_close(struct tunnel *tunnel);

/* Fills in the events to wait for. Returns when delayed bytes are due next, or UINT64_MAX. */
uint64_t tunnel_watch(const struct tunnel *tunnel, uint64_t now_ms,
                      struct pollfd polls_out[TUNNEL_ENDS]);

/* Receives and sends what it can after poll(). Returns false if the tunnel must be closed. */
bool tunnel_pump(struct tunnel *tunnel, const struct pollfd polls[TUNNEL_ENDS], uint64_t now_ms);

#endif
