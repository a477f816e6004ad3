/* Nonblocking HTTP connections on loopback. A request takes one write and usually one read. */
#include "tests/bench/fleet/network.h"

#include <err.h>
#include <errno.h>
#include <gnutls/gnutls.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

#include "tests/support/prng.h"

#define STEP_US    2000
#define EVENTS_MAX 1024
#define SOURCES    250 /* One source address has too few ports for a fleet. */
#define TLS_OFFER  "NORMAL:-GROUP-ALL:+GROUP-X25519:+GROUP-SECP256R1"

struct stream {
    int fd;
    enum { HANDSHAKING, SENDING, RECEIVING, IDLE } state;
    bool is_reused;
    gnutls_session_t tls;
    size_t size;
    char text[2048]; /* The request, and then the response. */
};

static struct {
    int epoll;
    uint16_t ports[NODES];
    const char *cluster_id;
    gnutls_certificate_credentials_t credentials; /* NULL without TLS. */
    gnutls_priority_t priority;
    struct prng prng;
    int64_t now_ms;
    uint64_t connects;
} network;

static void read_clock(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    network.now_ms = now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

void network_init(const uint16_t ports[NODES], bool uses_tls, const char *cluster_id)
{
    memcpy(network.ports, ports, sizeof network.ports);
    network.cluster_id = cluster_id;
    network.epoll = epoll_create1(EPOLL_CLOEXEC);
    if (network.epoll < 0) err(1, "cannot create an epoll instance");
    if (uses_tls && (gnutls_certificate_allocate_credentials(&network.credentials) < 0 ||
                     gnutls_priority_init(&network.priority, TLS_OFFER, NULL) < 0)) {
        errx(1, "cannot set up TLS");
    }
    const char *certificate = getenv("KATHIKON_TLS_CERT");
    const char *key = getenv("KATHIKON_TLS_KEY");
    if (uses_tls && certificate != NULL && key != NULL &&
        gnutls_certificate_set_x509_key_file(network.credentials, certificate, key,
                                             GNUTLS_X509_FMT_PEM) < 0) {
        errx(1, "cannot load the client certificate %s", certificate);
    }
    prng_init(&network.prng, (uint64_t)getpid());
    read_clock();
}

int64_t network_now_ms(void)
{
    return network.now_ms;
}

int64_t network_random(int64_t limit)
{
    return (int64_t)prng_below(&network.prng, (uint64_t)limit);
}

uint64_t network_connects(void)
{
    return network.connects;
}

/* Prepares a full handshake. Verifying the certificate would cost only the load generator time. */
static void start_tls(struct stream *stream)
{
    if (gnutls_init(&stream->tls, GNUTLS_CLIENT | GNUTLS_NONBLOCK | GNUTLS_KEY_SHARE_TOP) < 0 ||
        gnutls_priority_set(stream->tls, network.priority) < 0 ||
        gnutls_credentials_set(stream->tls, GNUTLS_CRD_CERTIFICATE, network.credentials) < 0) {
        errx(1, "cannot create a TLS session");
    }
    gnutls_transport_set_int(stream->tls, stream->fd);
    stream->state = HANDSHAKING;
}

static struct stream *stream_open(struct connection *connection)
{
    struct stream *stream = calloc(1, sizeof *stream);
    if (stream == NULL) err(1, "cannot allocate a connection");
    int on = 1;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    uint32_t source = INADDR_LOOPBACK + 1 + (uint32_t)(network.connects++ % SOURCES);
    struct sockaddr_in from = {.sin_family = AF_INET, .sin_addr = {htonl(source)}};
    struct sockaddr_in to = {.sin_family = AF_INET,
                             .sin_addr = {htonl(INADDR_LOOPBACK)},
                             .sin_port = htons(network.ports[connection->node])};
    struct epoll_event event = {EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET, {.ptr = connection}};
    if (fd < 0 || setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0 ||
        setsockopt(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &on, sizeof on) != 0 ||
        bind(fd, (struct sockaddr *)&from, sizeof from) != 0 ||
        (connect(fd, (struct sockaddr *)&to, sizeof to) != 0 && errno != EINPROGRESS) ||
        epoll_ctl(network.epoll, EPOLL_CTL_ADD, fd, &event) != 0) {
        err(1, "cannot open a connection");
    }
    stream->fd = fd;
    stream->state = SENDING;
    if (network.credentials != NULL) start_tls(stream);
    return stream;
}

void connection_close(struct connection *connection)
{
    struct stream *stream = connection->stream;
    if (stream == NULL) return;
    if (stream->tls != NULL) gnutls_deinit(stream->tls);
    (void)close(stream->fd);
    free(stream);
    connection->stream = NULL;
}

/* Writes the request, which always fits in the socket's buffer. epoll reports any failure. */
static void write_request(struct stream *stream)
{
    ssize_t sent = stream->tls != NULL ? gnutls_record_send(stream->tls, stream->text, stream->size)
                                       : send(stream->fd, stream->text, stream->size, 0);
    stream->state = sent > 0 ? RECEIVING : SENDING;
    if (sent > 0) stream->size = 0;
}

void connection_send(struct connection *connection, const char *method_and_target, const char *body)
{
    if (connection->stream == NULL) connection->stream = stream_open(connection);
    struct stream *stream = connection->stream;
    stream->size = (size_t)snprintf(
        stream->text, sizeof stream->text,
        "%s HTTP/1.1\r\nHost: 127.0.0.1:%d\r\nAccept-Encoding: identity\r\n"
        "Content-Length: %zu\r\n%sKathikon-Cluster: %.64s\r\n\r\n%s",
        method_and_target, network.ports[connection->node], strlen(body),
        body[0] != '\0' ? "Content-Type: application/json\r\n" : "", network.cluster_id, body);
    stream->is_reused = stream->state == IDLE;
    if (stream->is_reused) write_request(stream);
}

/* Reads what has arrived, and returns whether the response is complete. */
static bool read_response(struct stream *stream)
{
    for (;;) {
        char *end = stream->text + stream->size;
        size_t left = sizeof stream->text - 1 - stream->size;
        if (left == 0) errx(1, "a response is too long: %s", stream->text);
        errno = 0;
        ssize_t size = stream->tls != NULL ? gnutls_record_recv(stream->tls, end, left)
                                           : recv(stream->fd, end, left, 0);
        if (size == GNUTLS_E_AGAIN && errno == 0) continue; /* The record was a session ticket. */
        if (size <= 0) return false;
        end[size] = '\0';
        stream->size += (size_t)size;
        const char *body = strstr(stream->text, "\r\n\r\n");
        if (body == NULL) continue;
        const char *length = strstr(stream->text, "Content-Length:");
        if (length == NULL) errx(1, "a response has no length: %s", stream->text);
        if (strlen(body + 4) >= strtoul(length + strlen("Content-Length:"), NULL, 10)) return true;
    }
}

static void on_event(struct connection *connection, uint32_t events)
{
    struct stream *stream = connection->stream;
    bool is_closed = (events & (EPOLLERR | EPOLLHUP | EPOLLRDHUP)) != 0;
    if (stream->state == RECEIVING && read_response(stream)) {
        char response[sizeof stream->text];
        memcpy(response, stream->text, stream->size + 1);
        stream->state = IDLE;
        if (is_closed || strstr(response, "Connection: close")) connection_close(connection);
        int status = (int)strtol(response + strlen("HTTP/1.1"), NULL, 10);
        connection->on_response(connection, status, response);
    } else if (is_closed) {
        bool was_idle = stream->state == IDLE;
        int status = stream->is_reused ? STATUS_STALE : STATUS_FAILED;
        connection_close(connection);
        if (!was_idle) connection->on_response(connection, status, "");
    } else if (stream->state == SENDING ||
               (stream->state == HANDSHAKING && gnutls_handshake(stream->tls) == 0)) {
        write_request(stream);
    }
}

/* Sleeps instead of waiting in epoll, so that the nodes do not pay for waking this process. */
void network_step(void)
{
    static struct epoll_event events[EVENTS_MAX];
    (void)usleep(STEP_US);
    for (int count = EVENTS_MAX; count == EVENTS_MAX;) {
        count = epoll_wait(network.epoll, events, EVENTS_MAX, 0);
        read_clock();
        /* No event is outdated, because a callback closes only its own connection. */
        for (int i = 0; i < count; i++)
            on_event(events[i].data.ptr, events[i].events);
    }
}
