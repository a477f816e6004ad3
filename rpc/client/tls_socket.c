#include "rpc/client/tls_socket.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#define SEAL_BYTES (256u * 1024) /* Maximum bytes to encrypt at once. */

struct tls_socket *tls_socket_new(struct tls *tls, const char *host)
{
    struct tls_socket *secure = malloc(sizeof *secure);
    if (secure == NULL) return NULL;
    secure->session = tls_client_session_new(tls, host, &secure->stale);
    if (secure->session == NULL) {
        free(secure);
        return NULL;
    }
    secure->out = NULL;
    secure->out_size = secure->out_sent = 0;
    secure->plain_size = secure->plain_taken = 0;
    secure->err = (struct error){.status = KTH_OK};
    return secure;
}

void tls_socket_free(struct tls_socket *secure)
{
    if (secure == NULL) return;
    tls_session_free(secure->session);
    free(secure->out);
    free(secure);
}

bool tls_socket_has_plain(const struct tls_socket *secure)
{
    return secure->plain_taken < secure->plain_size;
}

bool tls_socket_wants_to_send(const struct tls_socket *secure)
{
    return secure->out != NULL;
}

bool tls_socket_flush(struct tls_socket *secure, int fd)
{
    for (;;) {
        if (secure->out == NULL) {
            secure->out = tls_take(secure->session, &secure->out_size);
            secure->out_sent = 0;
            if (secure->out == NULL) return true;
        }
        ssize_t sent = send(fd, secure->out + secure->out_sent, secure->out_size - secure->out_sent,
                            MSG_NOSIGNAL);
        if (sent < 0 && errno == EINTR) continue;
        if (sent < 0) return errno == EAGAIN;
        secure->out_sent += (size_t)sent;
        if (secure->out_sent < secure->out_size) continue;
        free(secure->out);
        secure->out = NULL;
    }
}

/* Reads once from the socket and decrypts. Returns 1 on success, 0 at the end, or -1 on error. */
static ssize_t fill(struct tls_socket *secure, int fd)
{
    /* Kept small because this runs on an application thread's stack. */
    uint8_t bytes[TLS_SOCKET_READ_BYTES / 4];
    ssize_t got = recv(fd, bytes, sizeof bytes, 0);
    if (got == 0 || (got < 0 && errno != EAGAIN)) return got;
    struct slice data = slice_of(bytes, got > 0 ? (size_t)got : 0);
    enum kth_status status =
        tls_read(secure->session, data, secure->plain, &secure->plain_size, &secure->err);
    secure->plain_taken = 0;
    (void)tls_socket_flush(secure, fd); /* Also sends any TLS alert. */
    if (status == KTH_OK) return 1;
    if (status == KTH_ERR_CLOSED) return secure->plain_size > 0 ? 1 : 0;
    errno = EPROTO;
    return -1;
}

ssize_t tls_socket_recv(struct tls_socket *secure, int fd, void *room, size_t size)
{
    if (!tls_socket_has_plain(secure)) {
        ssize_t code = fill(secure, fd);
        if (code <= 0) return code;
    }
    size_t left = secure->plain_size - secure->plain_taken;
    if (left == 0) {
        errno = EAGAIN;
        return -1;
    }
    if (size > left) size = left;
    memcpy(room, secure->plain + secure->plain_taken, size);
    secure->plain_taken += size;
    return (ssize_t)size;
}

ssize_t tls_socket_send(struct tls_socket *secure, int fd, const void *data, size_t size)
{
    if (!tls_socket_flush(secure, fd)) return -1;
    if (secure->out != NULL || !tls_is_ready(secure->session)) {
        errno = EAGAIN;
        return -1;
    }
    if (size > SEAL_BYTES) size = SEAL_BYTES;
    if (tls_write(secure->session, data, size, false) != KTH_OK) {
        errno = ENOMEM;
        return -1;
    }
    return tls_socket_flush(secure, fd) ? (ssize_t)size : -1;
}
