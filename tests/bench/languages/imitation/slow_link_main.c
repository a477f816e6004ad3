/* A TCP proxy that delays all bytes by DELAY_NS in each direction. It runs until it is killed.
 *
 * The arguments are pairs: an inherited listening socket, and the loopback port that it leads to.
 * Sending blocks, so a receiver that stops reading eventually holds back all senders. */
#include <arpa/inet.h>
#include <err.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/queue.h>
#include <unistd.h>

#include "tests/bench/languages/imitation/clock.h"

#define DELAY_NS    500000
#define SOCKETS_MAX 1024
#define EVENTS_MAX  64

/* Bytes in transit from a socket. An empty chunk is the end of that socket's input. */
struct chunk {
    STAILQ_ENTRY(chunk) link;
    int64_t due_ns;
    int source;
    size_t size;
    char bytes[];
};

static struct {
    int other;
    uint16_t port; /* Only a listening socket has a port. */
    bool has_ended;
} sockets[SOCKETS_MAX];
/* The delay is constant, so the chunks are due in this order. */
static STAILQ_HEAD(, chunk) chunks = STAILQ_HEAD_INITIALIZER(chunks);
static int poller;

static void watch(int fd, uint16_t port, int other)
{
    if (fd < 0 || fd >= SOCKETS_MAX) errx(1, "cannot serve more than %d sockets", SOCKETS_MAX);
    sockets[fd].port = port;
    sockets[fd].other = other;
    sockets[fd].has_ended = false;
    struct epoll_event event = {.events = EPOLLIN, .data.fd = fd};
    if (setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)) != 0 ||
        epoll_ctl(poller, EPOLL_CTL_ADD, fd, &event) != 0) {
        err(1, "cannot watch socket %d", fd);
    }
}

static void connect_client(int listener)
{
    int client = accept(listener, NULL, NULL), server = socket(AF_INET, SOCK_STREAM, 0);
    if (client < 0 || server < 0) err(1, "cannot accept a connection");
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons(sockets[listener].port),
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    if (connect(server, (struct sockaddr *)&address, sizeof(address)) != 0) {
        (void)close(client);
        (void)close(server);
        return;
    }
    watch(client, 0, server);
    watch(server, 0, client);
}

static void receive(int fd)
{
    static char bytes[1 << 16];
    ssize_t received = recv(fd, bytes, sizeof(bytes), 0);
    size_t size = received > 0 ? (size_t)received : 0;
    if (size == 0) (void)epoll_ctl(poller, EPOLL_CTL_DEL, fd, NULL);
    struct chunk *chunk = malloc(sizeof(*chunk) + size);
    if (chunk == NULL) err(1, "cannot hold %zu bytes", size);
    *chunk = (struct chunk){.due_ns = now_ns() + DELAY_NS, .source = fd, .size = size};
    memcpy(chunk->bytes, bytes, size);
    STAILQ_INSERT_TAIL(&chunks, chunk, link);
}

static void deliver(const struct chunk *chunk)
{
    int target = sockets[chunk->source].other;
    if (chunk->size > 0) { /* If the target has failed, its input ends too. */
        (void)send(target, chunk->bytes, chunk->size, MSG_NOSIGNAL);
    } else if (sockets[target].has_ended) {
        (void)close(target);
        (void)close(chunk->source);
    } else {
        sockets[chunk->source].has_ended = true;
        (void)shutdown(target, SHUT_WR);
    }
}

/* Delivers the due chunks. Returns the time until the next one is due, or a second. */
static int64_t deliver_due(void)
{
    while (!STAILQ_EMPTY(&chunks)) {
        struct chunk *chunk = STAILQ_FIRST(&chunks);
        int64_t wait_ns = chunk->due_ns - now_ns();
        if (wait_ns > 0) return wait_ns;
        STAILQ_REMOVE_HEAD(&chunks, link);
        deliver(chunk);
        free(chunk);
    }
    return NS_PER_S;
}

int main(int argc, char **argv)
{
    if (argc < 3 || argc % 2 == 0) errx(2, "usage: %s SOCKET PORT [SOCKET PORT]...", argv[0]);
    (void)prctl(PR_SET_TIMERSLACK, 1UL);
    poller = epoll_create1(0);
    for (int i = 1; i < argc; i += 2) {
        watch((int)strtol(argv[i], NULL, 10), (uint16_t)strtol(argv[i + 1], NULL, 10), -1);
    }
    for (;;) {
        struct epoll_event events[EVENTS_MAX];
        struct timespec timeout = timespec_of(deliver_due());
        int count = epoll_pwait2(poller, events, EVENTS_MAX, &timeout, NULL);
        if (count < 0 && errno != EINTR) err(1, "cannot wait for the sockets");
        for (int i = 0; i < count; i++) {
            int fd = events[i].data.fd;
            (sockets[fd].port != 0 ? connect_client : receive)(fd);
        }
    }
}
