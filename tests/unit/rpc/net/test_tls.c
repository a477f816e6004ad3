/* test_tls.c - Tests the non-data TLS records that other libraries and long-lived connections
 * send. */
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gnutls/gnutls.h>

#include "rpc/net/tls.h"
#include "tests/support/test.h"

static char folder[] = "/tmp/kathikon-records-XXXXXX";

/* The other side: GnuTLS with nothing of ours around it. */
struct peer {
    gnutls_certificate_credentials_t credentials;
    gnutls_session_t gnutls;
    gnutls_datum_t tickets; /* a server's key for them */
    uint8_t out[64 * 1024]; /* what it has said and ours has not read */
    size_t out_size;
    const uint8_t *in;
    size_t in_size;
};

struct fixture {
    struct tls *tls;
    struct tls_session *ours;
    struct peer peer;
    uint8_t plain[64 * 1024 + TLS_PLAIN_EXTRA];
    size_t plain_size;
};

static ssize_t push(gnutls_transport_ptr_t pointer, const void *data, size_t size)
{
    struct peer *peer = pointer;
    assert_true(size <= sizeof peer->out - peer->out_size);
    memcpy(peer->out + peer->out_size, data, size);
    peer->out_size += size;
    return (ssize_t)size;
}

static ssize_t pull(gnutls_transport_ptr_t pointer, void *data, size_t size)
{
    struct peer *peer = pointer;
    if (peer->in_size == 0) {
        gnutls_transport_set_errno(peer->gnutls, EAGAIN);
        return -1;
    }
    if (size > peer->in_size) size = peer->in_size;
    memcpy(data, peer->in, size);
    peer->in += size;
    peer->in_size -= size;
    return (ssize_t)size;
}

static void run(const char *command, const char *arguments)
{
    char line[200];
    (void)snprintf(line, sizeof line, "%s %s %s >/dev/null", command, folder, arguments);
    assert_int_equal(system(line), 0); /* NOLINT(cert-env33-c): the script that operators use */
}

static int make_all(void **state)
{
    (void)state;
    assert_non_null(mkdtemp(folder));
    run("deploy/tls/make-certs", "ca");
    run("deploy/tls/make-certs", "node 1 localhost");
    return 0;
}

static int remove_all(void **state)
{
    (void)state;
    run("rm -r", "");
    return 0;
}

static void name(char path[64], const char *file)
{
    (void)snprintf(path, 64, "%s/%s", folder, file);
}

static void peer_open(struct peer *peer, unsigned side)
{
    char cert[64];
    char key[64];
    name(cert, "node-1.crt");
    name(key, "node-1.key");
    assert_int_equal(gnutls_certificate_allocate_credentials(&peer->credentials), 0);
    assert_int_equal(
        gnutls_certificate_set_x509_key_file(peer->credentials, cert, key, GNUTLS_X509_FMT_PEM), 0);
    assert_int_equal(gnutls_init(&peer->gnutls, side | GNUTLS_NONBLOCK), 0);
    assert_int_equal(gnutls_set_default_priority(peer->gnutls), 0);
    assert_int_equal(
        gnutls_credentials_set(peer->gnutls, GNUTLS_CRD_CERTIFICATE, peer->credentials), 0);
    if ((side & GNUTLS_SERVER) != 0) {
        assert_int_equal(gnutls_session_ticket_key_generate(&peer->tickets), 0);
        assert_int_equal(gnutls_session_ticket_enable_server(peer->gnutls, &peer->tickets), 0);
    }
    gnutls_transport_set_ptr(peer->gnutls, peer);
    gnutls_transport_set_push_function(peer->gnutls, push);
    gnutls_transport_set_pull_function(peer->gnutls, pull);
}

/* Ours reads all that the peer has said, at once. */
static enum kth_status ours_reads(struct fixture *fixture)
{
    struct error err;
    struct slice data = slice_of(fixture->peer.out, fixture->peer.out_size);
    fixture->peer.out_size = 0;
    return tls_read(fixture->ours, data, fixture->plain, &fixture->plain_size, &err);
}

/* The peer reads what ours has said, and returns what gnutls_record_recv() or the handshake did. */
static ssize_t peer_reads(struct fixture *fixture, char *text, size_t size)
{
    struct peer *peer = &fixture->peer;
    size_t taken_size = 0;
    uint8_t *taken = tls_take(fixture->ours, &taken_size);
    ssize_t got = 0;
    peer->in = taken;
    peer->in_size = taken_size;
    do {
        got = text == NULL ? gnutls_handshake(peer->gnutls)
                           : gnutls_record_recv(peer->gnutls, text, size);
    } while (got == GNUTLS_E_AGAIN && peer->in_size > 0);
    free(taken);
    return got;
}

static struct fixture *open_as(enum tls_role role)
{
    struct fixture *fixture = calloc(1, sizeof *fixture);
    char ca[64];
    char cert[64];
    char key[64];
    struct error err;
    assert_non_null(fixture);
    name(ca, "ca.crt");
    name(cert, "node-1.crt");
    name(key, "node-1.key");
    struct tls_files files = {.ca = ca, .cert = cert, .key = key};
    assert_int_equal(tls_new(&files, &fixture->tls, &err), KTH_OK);
    fixture->ours = tls_session_new(fixture->tls, role, NULL);
    assert_non_null(fixture->ours);
    peer_open(&fixture->peer, role == TLS_CLIENT ? GNUTLS_SERVER : GNUTLS_CLIENT);
    if (role == TLS_CLIENT) assert_int_equal(ours_reads(fixture), KTH_OK); /* says hello */
    ssize_t code = GNUTLS_E_AGAIN;
    for (int i = 0; i < 10 && code != 0; i++) {
        code = peer_reads(fixture, NULL, 0);
        if (code != 0 || role != TLS_CLIENT) assert_int_equal(ours_reads(fixture), KTH_OK);
    }
    assert_int_equal(code, 0);
    return fixture;
}

static void close_all(struct fixture *fixture)
{
    tls_session_free(fixture->ours);
    tls_free(fixture->tls);
    gnutls_deinit(fixture->peer.gnutls);
    gnutls_free(fixture->peer.tickets.data);
    gnutls_certificate_free_credentials(fixture->peer.credentials);
    free(fixture);
}

static void say(struct fixture *fixture, const char *text)
{
    assert_int_equal(gnutls_record_send(fixture->peer.gnutls, text, strlen(text)), strlen(text));
}

static void heard(const struct fixture *fixture, const char *text)
{
    assert_int_equal(fixture->plain_size, strlen(text));
    assert_memory_equal(fixture->plain, text, strlen(text));
}

TEST(new_keys_among_the_data_lose_nothing)
{
    struct fixture *fixture = open_as(TLS_SERVER);
    char answer[16];
    say(fixture, "before ");
    assert_int_equal(gnutls_session_key_update(fixture->peer.gnutls, GNUTLS_KU_PEER), 0);
    say(fixture, "after");
    assert_int_equal(ours_reads(fixture), KTH_OK);
    heard(fixture, "before after");
    assert_int_equal(tls_write(fixture->ours, "yes", 3, false), KTH_OK); /* with new keys, too */
    assert_int_equal(peer_reads(fixture, answer, sizeof answer), 3);
    say(fixture, "on");
    assert_int_equal(ours_reads(fixture), KTH_OK);
    heard(fixture, "on");
    close_all(fixture);
}

TEST(several_tickets_come_with_the_first_answer)
{
    struct fixture *fixture = open_as(TLS_CLIENT);
    assert_int_equal(gnutls_session_ticket_send(fixture->peer.gnutls, 2, 0), 0);
    say(fixture, "welcome");
    assert_int_equal(ours_reads(fixture), KTH_OK);
    heard(fixture, "welcome");
    close_all(fixture);
}

static void *open_sessions(void *tls)
{
    for (int i = 0; i < 200; i++) {
        tls_session_free(tls_session_new(tls, TLS_CLIENT, NULL));
    }
    return NULL;
}

/* ThreadSanitizer reports a data race here if the reference count is not atomic. */
TEST(threads_can_share_the_certificates)
{
    struct tls *tls = NULL;
    struct error err;
    pthread_t thread;
    char ca[64];
    name(ca, "ca.crt");
    assert_int_equal(tls_new(&(struct tls_files){.ca = ca}, &tls, &err), KTH_OK);
    assert_int_equal(pthread_create(&thread, NULL, open_sessions, tls), 0);
    (void)open_sessions(tls);
    assert_int_equal(pthread_join(thread, NULL), 0);
    tls_free(tls);
}

TEST(a_file_that_cannot_be_read_is_named_with_the_cause)
{
    struct tls *tls = NULL;
    struct error err;
    char ca[64];
    char cert[64];
    name(ca, "ca.crt");
    name(cert, "node-1.crt");
    struct tls_files files = {.ca = ca, .cert = cert, .key = "/no/such.key"};
    assert_int_equal(tls_new(&files, &tls, &err), KTH_ERR_INVALID);
    assert_non_null(strstr(err.text, "cannot read '/no/such.key'"));
    assert_non_null(strstr(err.text, "o such file"));
}

ALL_TESTS_WITH(make_all, remove_all)
