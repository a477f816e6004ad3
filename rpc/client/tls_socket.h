/* tls_socket.h - TLS between a connection and its socket: as recv(2) and send(2), without ever blocking.
 *
 * One owner: that of the connection. */
#ifndef KTH_RPC_CLIENT_TLS_SOCKET_H
#define KTH_RPC_CLIENT_TLS_SOCKET_H

#include <sys/types.h>

#include "rpc/net/tls.h"

#define SECURE_READ_BYTES (32u * 1024)

struct tls_socket {
    struct tls_session *session;
    uint8_t *out; /* encrypted, and the system has not taken it yet */
    size_t out_size;
    size_t out_sent;
    size_t plain_size; /* read and not asked for yet */
    size_t plain_taken;
    uint8_t plain[SECURE_READ_BYTES + TLS_PLAIN_EXTRA];
    struct error err; /* after -1 with EPROTO: what TLS says */
};

/* NULL: no memory. The node must have a certificate of the authority that @tls believes. */
struct tls_socket *tls_socket_new(const struct tls *tls);
void tls_socket_free(struct tls_socket *secure); /* NULL is fine */

/* Bytes, 0 for the end, or -1 with errno. EAGAIN: nothing for now; EPROTO: see secure->err. The
 * handshake goes on by itself with each call. */
ssize_t tls_socket_recv(struct tls_socket *secure, int fd, void *room, size_t size);
ssize_t tls_socket_send(struct tls_socket *secure, int fd, const void *data, size_t size);

/* Sends what is encrypted already. False: errno says why. */
bool tls_socket_flush(struct tls_socket *secure, int fd);

/* What can be had without the socket, and what waits for it. */
bool tls_socket_has_plain(const struct tls_socket *secure);
bool tls_socket_wants_to_send(const struct tls_socket *secure);

#endif
