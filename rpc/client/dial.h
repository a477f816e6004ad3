/* dial.h - One non-blocking connection to one node, with deadlines for name resolution, connecting
 * and the handshake.
 *
 * A connection passes through the states CLOSED, RESOLVING (only for host names), CONNECTING (to
 * each address in turn), HANDSHAKE and OPEN, and then returns to CLOSED. This module never raises
 * SIGPIPE. Not thread-safe.
 *
 * If a DNS lookup fails or takes more than LOOKUP_WAIT_MS, the connection uses the name's last known
 * addresses. Another cluster may have taken them over, so they are used only if `home_id` is set,
 * and the owner must compare that id with the node's welcome. */
#ifndef KTH_RPC_CLIENT_DIAL_H
#define KTH_RPC_CLIENT_DIAL_H

#include <stdint.h>

#include "rpc/client/endpoints.h"
#include "rpc/client/protocol.h"
#include "rpc/client/tls_socket.h"
#include "rpc/client/values/token.h"
#include "rpc/net/dns/lookup.h"

enum dial_state {
    DIAL_CLOSED,
    DIAL_RESOLVING,
    DIAL_CONNECTING,
    DIAL_HANDSHAKE,
    DIAL_OPEN,
};

#define DIAL_WHY_SIZE 256u

struct dial {
    enum dial_state state;
    int fd;                             /* The socket, or -1 if there is none. */
    struct lookup *lookup;              /* Set while the host name is being resolved. */
    struct address name;                /* Copied from the endpoint. */
    union socket_address first_address; /* Copied from the endpoint. */
    bool uses_last_known; /* The addresses are the last known ones, not those of this lookup. */
    /* The host's addresses in the order of trying. They remain valid until the next start. */
    union socket_address addresses[HOST_ADDRESSES_MAX];
    uint32_t address_count;
    uint32_t address;             /* Index of the address in use. */
    uint64_t address_deadline_ms; /* Deadline for finding or connecting to that address. */
    uint64_t deadline_ms;         /* Deadline for connecting, and later for the handshake. */
    uint32_t connect_ms;
    uint32_t handshake_ms;
    uint64_t received_at_ms;  /* When bytes were last received. */
    bool more;                /* The last read filled the buffer, so more may be available. */
    bool handshake_timed_out; /* The connection failed because the handshake timed out. */
    bool hello_was_stuck;     /* At that timeout, the hello was still in flight. */
    bool was_welcomed;        /* This or an earlier connection completed its handshake. */
    bool misconfigured; /* The connection failed because of the TLS settings or the access token. */
    char why[DIAL_WHY_SIZE]; /* Why the connection failed. */
    struct tls_socket *secure;
    struct protocol protocol;
    /* The owner sets the remaining fields, and dial_close() preserves them. */
    const char *program; /* The client software, for the node's logs. */
    struct tls *tls;     /* NULL: plain TCP. */
    uint64_t home_id;    /* The cluster that the client uses. 0: none yet. */
    /* Fetches the access token for this connection's hello. Leaves @token_out empty for an
     * anonymous client. On failure, sets @err and returns false, which aborts the connection. NULL:
     * always anonymous. */
    bool (*get_token)(void *context, struct token *token_out, struct error *err);
    void *token_context;
    /* Called before the polled descriptor is closed. May be NULL. */
    void (*leave_fd)(void *context);
    void *leave_context;
    /* Replaces the TCP connect, unless NULL. Returns a connected non-blocking descriptor, or -1 on
     * failure. */
    int (*open_fd)(void *context);
    void *open_context;
};

void dial_init(struct dial *dial);

/* Initializes a TCP connection that has the program name, TLS settings, token and home of @model. */
void dial_init_like(struct dial *dial, const struct dial *model);

/* Starts connecting to @endpoint. The connection must be CLOSED. @connect_ms is the timeout for
 * connecting, and @handshake_ms is the timeout for the handshake that follows. The handshake
 * timeout restarts once TLS is established. Returns false and sets dial->why on immediate
 * failure. */
bool dial_start(struct dial *dial, const struct endpoint *endpoint, uint64_t now_ms,
                uint32_t connect_ms, uint32_t handshake_ms);

/* Like dial_start(), but connects only to @address of the host @name, and uses @timeout_ms for both
 * timeouts. */
bool dial_start_at(struct dial *dial, const struct address *name,
                   const union socket_address *address, uint64_t now_ms, uint32_t timeout_ms);

/* Returns how many addresses of the host come after the one in use. */
uint32_t dial_untried_count(const struct dial *dial);

/* Make the next connection to @endpoint start at the address that @dial uses, or after it. */
void dial_keep_address(const struct dial *dial, struct endpoint *endpoint);
void dial_skip_address(const struct dial *dial, struct endpoint *endpoint);

/* Advances the connection: sends the hello once connected, reads once, and writes pending bytes.
 * The caller must then consume all protocol events, and call again immediately if dial->more is
 * set. Returns false and sets dial->why if the connection failed. The caller must then close it. */
bool dial_step(struct dial *dial, uint64_t now_ms, const char *name);

/* Writes pending bytes. Returns false if the connection failed. */
bool dial_flush(struct dial *dial);

/* Return true if data is still in flight to the node, and the node's machine has acknowledged some
 * data in the last @within_ms. An upload is a large amount of such data. */
bool dial_is_sending(const struct dial *dial, uint32_t within_ms);
bool dial_is_uploading(const struct dial *dial, uint32_t within_ms);

/* Returns how many bytes of this connection the node's machine has acknowledged. */
uint64_t dial_acked_bytes(const struct dial *dial);

/* Makes dial_close() discard the rest of an upload, which would compete with its own retry. */
void dial_abandon_upload(const struct dial *dial);

/* Return the descriptor to poll (-1 for none) and the events to poll for. */
int dial_fd(const struct dial *dial);
short dial_events(const struct dial *dial);

/* Marks the handshake as complete, which ends its deadline. */
void dial_welcomed(struct dial *dial);

/* Returns true if a failed login, whose response a node delays, may explain the node's silence.
 * That is unlikely after a successful login, or if the hello has not reached the node. */
bool dial_suspects_login(const struct dial *dial);

void dial_close(struct dial *dial);

#endif
