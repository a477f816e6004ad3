/* tls_socket.h - Non-blocking TLS wrappers for recv(2) and send(2). Not thread-safe. */
#ifndef KTH_RPC_CLIENT_TLS_SOCKET_H
#define KTH_RPC_CLIENT_TLS_SOCKET_H

#include <sys/types.h>

#include "rpc/net/tls.h"

#define TLS_SOCKET_READ_BYTES (32u * 1024)

struct tls_socket {
    struct tls_session *session;
    uint8_t *out; /* Ciphertext that the kernel has not accepted yet. */
    size_t out_size;
    size_t out_sent;
    size_t plain_size; /* Decrypted bytes in `plain`. */
    size_t plain_taken;
    uint8_t plain[TLS_SOCKET_READ_BYTES + TLS_PLAIN_EXTRA];
    struct error err;   /* The TLS error, after a call fails with EPROTO. */
    struct error stale; /* Why changed certificate files were rejected, if they were. */
};

/* Creates a client session that accepts only a certificate from the CA in @tls that names @host or
 * a node. Rereads the certificate files if they have changed. Returns NULL if memory runs out. */
struct tls_socket *tls_socket_new(struct tls *tls, const char *host);
void tls_socket_free(struct tls_socket *secure); /* Accepts NULL. */

/* Return the number of bytes transferred, 0 at the end of the stream, or -1 with errno set.
 * EAGAIN means try again later, and EPROTO means a TLS error. Each call also advances the TLS
 * handshake. */
ssize_t tls_socket_recv(struct tls_socket *secure, int fd, void *room, size_t size);
ssize_t tls_socket_send(struct tls_socket *secure, int fd, const void *data, size_t size);

/* Sends pending ciphertext. Returns false and sets errno on failure. */
bool tls_socket_flush(struct tls_socket *secure, int fd);

/* Return whether plaintext is buffered for reading, and whether ciphertext is waiting to be
 * sent. */
bool tls_socket_has_plain(const struct tls_socket *secure);
bool tls_socket_wants_to_send(const struct tls_socket *secure);

#endif
