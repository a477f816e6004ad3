#include "rpc/net/tls.h"

#include <errno.h>
#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/bytes.h"
#include "rpc/net/tls_internal.h"

/* Limit on buffered ciphertext. A stream encrypts far less than this at once. */
#define OUT_MAX (64u * 1024 * 1024)

struct tls_session {
    gnutls_session_t gnutls;
    struct tls_keys *keys;
    struct slice in; /* Input to tls_read() that GnuTLS has not consumed yet. */
    struct buffer out;
    bool ready;
    bool corked;
    enum tls_role role;
    char *peer_name;
    unsigned char purpose[32];
    gnutls_typed_vdata_st wanted[2]; /* Requirements on the peer's certificate. */
    unsigned wanted_count;
};

/* ---- In-memory transport for GnuTLS ---- */

static ssize_t on_push(gnutls_transport_ptr_t pointer, const void *data, size_t size)
{
    struct tls_session *session = pointer;
    buffer_put(&session->out, data, size);
    if (!session->out.failed) return (ssize_t)size;
    gnutls_transport_set_errno(session->gnutls, ENOMEM);
    return -1;
}

static ssize_t on_pull(gnutls_transport_ptr_t pointer, void *data, size_t size)
{
    struct tls_session *session = pointer;
    if (session->in.size == 0) {
        gnutls_transport_set_errno(session->gnutls, EAGAIN);
        return -1;
    }
    if (size > session->in.size) size = session->in.size;
    memcpy(data, session->in.data, size);
    session->in = slice_of(session->in.data + size, session->in.size - size);
    return (ssize_t)size;
}

static int on_pull_timeout(gnutls_transport_ptr_t pointer, unsigned ms)
{
    const struct tls_session *session = pointer;
    (void)ms; /* No input can arrive during this call. */
    return session->in.size > 0;
}

/* ---- Sessions ---- */

static bool is_client(enum tls_role role)
{
    return role == TLS_CLIENT || role == TLS_CLIENT_OF_ANY;
}

/* Sets the key purpose and the name that the peer's certificate must have. */
static void set_wanted(struct tls_session *session, enum tls_role role)
{
    const char *purpose = is_client(role) ? GNUTLS_KP_TLS_WWW_SERVER : GNUTLS_KP_TLS_WWW_CLIENT;
    (void)snprintf((char *)session->purpose, sizeof session->purpose, "%s", purpose);
    session->wanted[0] = (gnutls_typed_vdata_st){
        .type = GNUTLS_DT_KEY_PURPOSE_OID,
        .data = session->purpose,
    };
    session->wanted_count = 1;
    if (session->peer_name == NULL || role == TLS_CLIENT_OF_ANY) return;
    session->wanted[session->wanted_count++] = (gnutls_typed_vdata_st){
        .type = GNUTLS_DT_DNS_HOSTNAME,
        .data = (unsigned char *)session->peer_name,
    };
}

/* Sets the protocol versions and credentials of @gnutls. Returns a new reference to the
 * credentials, or NULL on failure. */
static struct tls_keys *acquire_keys(const struct tls *tls, gnutls_session_t gnutls)
{
    if (gnutls_priority_set(gnutls, tls->priorities) != 0 ||
        gnutls_credentials_set(gnutls, GNUTLS_CRD_CERTIFICATE, tls->keys->credentials) != 0) {
        return NULL;
    }
    (void)atomic_fetch_add(&tls->keys->uses, 1);
    return tls->keys;
}

struct tls_keys *tls_keys_acquire(const struct tls *tls, struct gnutls_session_int *gnutls)
{
    gnutls_certificate_server_set_request(gnutls, GNUTLS_CERT_REQUEST);
    return acquire_keys(tls, gnutls);
}

static ssize_t on_source_pull(gnutls_transport_ptr_t pointer, void *data, size_t size)
{
    struct tls_source *source = pointer;
    ssize_t n = recv(source->fd, data, size, 0);
    int number = errno;
    if (n < 0 && number == EAGAIN && !source->is_ready) source->on_wait(source);
    errno = number; /* GnuTLS reads errno. */
    return n;
}

static int on_source_timeout(gnutls_transport_ptr_t pointer, unsigned ms)
{
    const struct tls_source *source = pointer;
    struct pollfd poll_fd = {.fd = source->fd, .events = POLLIN};
    (void)ms; /* Never block. */
    return poll(&poll_fd, 1, 0);
}

/* NOLINTNEXTLINE(readability-function-size): GnuTLS's signature */
static int on_finished(gnutls_session_t gnutls, unsigned type, unsigned when, unsigned incoming,
                       const gnutls_datum_t *message)
{
    gnutls_transport_ptr_t source = NULL;
    gnutls_transport_ptr_t sink = NULL;
    (void)type;
    (void)when;
    (void)message;
    gnutls_transport_get_ptr2(gnutls, &source, &sink);
    if (incoming != 0) ((struct tls_source *)source)->is_ready = true;
    return 0;
}

void tls_read_from(struct gnutls_session_int *gnutls, struct tls_source *source)
{
    gnutls_transport_ptr_t old_source = NULL;
    gnutls_transport_ptr_t sink = NULL;
    gnutls_transport_get_ptr2(gnutls, &old_source, &sink);
    /* Replace only the input side of the transport. GnuTLS keeps writing to the same
     * destination. */
    gnutls_transport_set_ptr2(gnutls, source, sink);
    gnutls_transport_set_pull_function(gnutls, on_source_pull);
    gnutls_transport_set_pull_timeout_function(gnutls, on_source_timeout);
    gnutls_handshake_set_hook_function(gnutls, GNUTLS_HANDSHAKE_FINISHED, GNUTLS_HOOK_POST,
                                       on_finished);
}

static int set_up(struct tls_session *session, const struct tls *tls, enum tls_role role)
{
    unsigned side = is_client(role) ? GNUTLS_CLIENT : GNUTLS_SERVER;
    int code = gnutls_init(&session->gnutls, side | GNUTLS_NONBLOCK | GNUTLS_NO_SIGNAL);
    if (code != 0) {
        session->gnutls = NULL;
        return code;
    }
    session->keys = acquire_keys(tls, session->gnutls);
    if (session->keys == NULL) return GNUTLS_E_MEMORY_ERROR;
    if (!is_client(role)) {
        gnutls_certificate_server_set_request(
            session->gnutls, role == TLS_SERVER ? GNUTLS_CERT_REQUEST : GNUTLS_CERT_REQUIRE);
    }
    /* An optional client certificate is verified after the handshake. */
    if (role != TLS_SERVER) {
        set_wanted(session, role);
        gnutls_session_set_verify_cert2(session->gnutls, session->wanted, session->wanted_count, 0);
    }
    gnutls_transport_set_ptr(session->gnutls, session);
    gnutls_transport_set_push_function(session->gnutls, on_push);
    gnutls_transport_set_pull_function(session->gnutls, on_pull);
    gnutls_transport_set_pull_timeout_function(session->gnutls, on_pull_timeout);
    return 0;
}

struct tls_session *tls_session_new(const struct tls *tls, enum tls_role role,
                                    const char *peer_name)
{
    struct tls_session *session = calloc(1, sizeof *session);
    if (session == NULL) return NULL;
    KTH_ASSERT(peer_name != NULL || role != TLS_CLIENT_OF_ANY);
    session->role = role;
    buffer_init(&session->out, OUT_MAX);
    if (peer_name != NULL) {
        session->peer_name = strdup(peer_name);
        if (session->peer_name == NULL) {
            tls_session_free(session);
            return NULL;
        }
    }
    if (set_up(session, tls, role) != 0) {
        tls_session_free(session);
        return NULL;
    }
    return session;
}

struct tls_session *tls_client_session_new(struct tls *tls, const char *host,
                                           struct error *stale_out)
{
    (void)pthread_mutex_lock(&tls->lock);
    (void)tls_refresh(tls);
    *stale_out = tls->rejection;
    struct tls_session *session = tls_session_new(tls, TLS_CLIENT_OF_ANY, host);
    (void)pthread_mutex_unlock(&tls->lock);
    return session;
}

void tls_session_free(struct tls_session *session)
{
    if (session == NULL) return;
    if (session->gnutls != NULL) gnutls_deinit(session->gnutls);
    tls_keys_release(session->keys);
    buffer_release(&session->out);
    free(session->peer_name);
    free(session);
}

/* Handles a failed handshake or record: queues an alert for the peer, describes the failure in
 * @err, and returns KTH_ERR_REFUSED. */
static enum kth_status fail_session(struct tls_session *session, int code, struct error *err)
{
    (void)gnutls_alert_send_appropriate(session->gnutls, code);
    if (code == GNUTLS_E_CERTIFICATE_VERIFICATION_ERROR) {
        gnutls_datum_t description = {NULL, 0};
        unsigned status = gnutls_session_get_verify_cert_status(session->gnutls);
        if (gnutls_certificate_verification_status_print(status, GNUTLS_CRT_X509, &description,
                                                         0) == 0) {
            (void)error_set(err, KTH_ERR_REFUSED, "TLS: %.200s", (const char *)description.data);
            gnutls_free(description.data);
            return KTH_ERR_REFUSED;
        }
    }
    if (code == GNUTLS_E_FATAL_ALERT_RECEIVED) {
        return error_set(err, KTH_ERR_REFUSED, "TLS: the peer rejected the connection: %s",
                         gnutls_alert_get_name(gnutls_alert_get(session->gnutls)));
    }
    return tls_error(err, KTH_ERR_REFUSED, "TLS", code);
}

static bool is_fatal(int code)
{
    return code < 0 && gnutls_error_is_fatal(code) != 0;
}

static enum kth_status run_handshake(struct tls_session *session, struct error *err)
{
    int code = 0;
    bool shown = false;
    do {
        code = gnutls_handshake(session->gnutls);
    } while (code < 0 && code != GNUTLS_E_AGAIN && !is_fatal(code));
    /* A required certificate was already verified during the handshake. */
    if (code == 0 && session->wanted_count == 0) code = tls_check_client(session->gnutls, &shown);
    if (is_fatal(code)) return fail_session(session, code, err);
    if (code == 0 && session->role == TLS_CLIENT_OF_ANY &&
        tls_check_server_name(session->gnutls, session->peer_name, err) != KTH_OK) {
        (void)gnutls_alert_send(session->gnutls, GNUTLS_AL_FATAL, GNUTLS_A_BAD_CERTIFICATE);
        return KTH_ERR_REFUSED;
    }
    session->ready = code == 0;
    return KTH_OK;
}

enum kth_status tls_read(struct tls_session *session, struct slice data, uint8_t *plain,
                         size_t *plain_size_out, struct error *err)
{
    size_t capacity = data.size + TLS_PLAIN_EXTRA;
    size_t got = 0;
    session->in = data;
    *plain_size_out = 0;
    if (!session->ready) {
        enum kth_status status = run_handshake(session, err);
        if (status != KTH_OK || !session->ready) return status;
    }
    while (got < capacity) {
        size_t left = session->in.size;
        ssize_t count = gnutls_record_recv(session->gnutls, plain + got, capacity - got);
        /* GnuTLS also returns GNUTLS_E_AGAIN after a record without data, such as a key update
         * or a ticket. More records may follow, so stop only when no input is left or none was
         * consumed. */
        if (count == GNUTLS_E_AGAIN && (session->in.size == 0 || session->in.size == left)) break;
        if (count == 0) {
            *plain_size_out = got;
            return error_set(err, KTH_ERR_CLOSED, "connection closed by peer");
        }
        if (count < 0 && is_fatal((int)count)) return fail_session(session, (int)count, err);
        if (count > 0) got += (size_t)count;
    }
    if (session->in.size > 0) {
        return error_set(err, KTH_ERR_FORMAT, "TLS: the decrypted data does not fit in the buffer");
    }
    *plain_size_out = got;
    return KTH_OK;
}

bool tls_is_ready(const struct tls_session *session)
{
    return session->ready;
}

enum kth_status tls_write(struct tls_session *session, const void *data, size_t size, bool more)
{
    const uint8_t *at = data;
    KTH_ASSERT(session->ready);
    if (more && !session->corked) {
        gnutls_record_cork(session->gnutls);
        session->corked = true;
    }
    while (size > 0) {
        ssize_t count = gnutls_record_send(session->gnutls, at, size);
        if (count < 0) return KTH_ERR_NOMEM; /* on_push() fails only when out of memory. */
        at += count;
        size -= (size_t)count;
    }
    if (!more && session->corked) {
        session->corked = false;
        if (gnutls_record_uncork(session->gnutls, 0) < 0) return KTH_ERR_NOMEM;
    }
    return session->out.failed ? KTH_ERR_NOMEM : KTH_OK;
}

void tls_end(struct tls_session *session)
{
    if (session->ready) (void)gnutls_bye(session->gnutls, GNUTLS_SHUT_WR);
}

uint8_t *tls_take(struct tls_session *session, size_t *size_out)
{
    if (session->out.size == 0 || session->out.failed) return NULL;
    return buffer_take(&session->out, size_out);
}

/* Returns true if the DER-encoded @certificate is valid for @name. */
static bool certificate_has_name(const gnutls_datum_t *certificate, const char *name)
{
    gnutls_x509_crt_t read = NULL;
    if (gnutls_x509_crt_init(&read) != 0) return false;
    bool has = gnutls_x509_crt_import(read, certificate, GNUTLS_X509_FMT_DER) == 0 &&
               gnutls_x509_crt_check_hostname(read, name) != 0;
    gnutls_x509_crt_deinit(read);
    return has;
}

bool tls_peer_has_name(const struct tls_session *session, const char *name)
{
    unsigned count = 0;
    const gnutls_datum_t *chain = gnutls_certificate_get_peers(session->gnutls, &count);
    return chain != NULL && count > 0 && certificate_has_name(&chain[0], name);
}

bool tls_peer_user(const struct tls_session *session, char name_out[TLS_USER_SIZE])
{
    return tls_client_user(session->gnutls, name_out);
}

bool tls_has_name(const struct tls *tls, const char *name)
{
    gnutls_datum_t own; /* Points into the credentials and must not be freed. */
    return tls->cert != NULL &&
           gnutls_certificate_get_crt_raw(tls->keys->credentials, 0, 0, &own) == 0 &&
           certificate_has_name(&own, name);
}
