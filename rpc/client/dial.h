/* connection.h - one TCP connection to one node: looked up, connected and greeted inside deadlines,
 * then bytes in and out without ever blocking.
 *
 * CLOSED -> LOOKING (for a host that is a name) -> CONNECTING (each address of the host in turn) ->
 * GREETING -> OPEN -> CLOSED. Nothing blocks. SIGPIPE is never raised. One owner. */
#ifndef KTH_RPC_CLIENT_DIAL_H
#define KTH_RPC_CLIENT_DIAL_H

#include <netdb.h>
#include <stdbool.h>
#include <stdint.h>

#include "rpc/client/endpoints.h"
#include "rpc/client/lookup.h"
#include "rpc/client/protocol.h"
#include "rpc/client/tls_socket.h"
#include "rpc/client/values/token.h"

enum dial_state {
    DIAL_CLOSED,
    DIAL_LOOKING,
    DIAL_CONNECTING,
    DIAL_GREETING,
    DIAL_OPEN,
};

#define DIAL_WHY_SIZE 256u

struct dial {
    enum dial_state state;
    int fd;                /* -1: none */
    struct lookup *lookup; /* LOOKING */
    struct addrinfo *addresses;
    const struct addrinfo *address; /* the one that is tried */
    uint64_t address_deadline_ms;   /* of that one */
    uint64_t deadline_ms;           /* until it must be connected, and then until it is welcome */
    uint32_t greeting_ms;
    uint64_t heard_at_ms;    /* when bytes last came */
    bool more;               /* the last read filled its room: there may be more */
    bool ignored;            /* lost because nobody answered the greeting in time */
    bool misfit;             /* lost because of our settings: TLS, or the token */
    bool is_node;            /* one of an earlier release, as it has just said in plain text */
    char why[DIAL_WHY_SIZE]; /* why it was lost */
    struct tls_socket *secure;
    struct protocol protocol;
    /* What follows is the owner's, and kept by dial_close(). */
    const char *program;   /* what asks, for the node's logs */
    const struct tls *tls; /* NULL: plain TCP */
    /* Says who asks, for the hello of this connection: fills @token_out, which is empty, or leaves it so for nobody.
     * False: that cannot be told, and @err says why; the connection is given up. NULL: nobody. */
    bool (*get_token)(void *context, struct token *token_out, struct error *err);
    void *token_context;
    /* Called before the descriptor that is polled goes away; may be NULL. */
    void (*leave_fd)(void *context);
    void *leave_context;
    /* Gives a connected descriptor that does not block, or -1; NULL: addresses are connected to. */
    int (*open_fd)(void *context);
    void *open_context;
};

void dial_init(struct dial *dial);

/* Begins to connect to @endpoint, for which there are @connect_ms; the greeting has @greeting_ms after
 * that, and as long again when TLS is agreed on. False: it cannot even begin; dial->why says why.
 * Requires: CLOSED. */
bool dial_start(struct dial *dial, const struct endpoint *endpoint, uint64_t now_ms,
                uint32_t connect_ms, uint32_t greeting_ms);

/* Says hello once it is connected, reads once and writes what can be written now. Take all events out
 * of the protocol after it; call it again at once if dial->more. False: it was lost
 * (dial->why); close it. */
bool dial_step(struct dial *dial, uint64_t now_ms, const char *name);

/* Writes what waits. False: lost. */
bool dial_flush(struct dial *dial);

/* What to poll, and for which events; -1: nothing. */
int dial_fd(const struct dial *dial);
short dial_events(const struct dial *dial);

/* The welcome has come: the deadline no longer holds. */
void dial_welcomed(struct dial *dial);

void dial_close(struct dial *dial);

#endif
