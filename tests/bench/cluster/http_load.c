#include "tests/bench/cluster/http_load.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raft_fsm/base/buffer.h"
#include "tests/integration/harness/process.h"

#define ANSWER_MAX  65536u
#define CONNECTIONS 256u

struct caller {
    int fd;
    struct buffer request;
    size_t sent; /* of the request */
    size_t got;
    char answer[ANSWER_MAX];
};

static void put(struct buffer *to, const char *text)
{
    buffer_put(to, text, strlen(text));
}

static void put_job(struct buffer *to, const struct http_load *load)
{
    put(to, "{\"worker\":\"bench\",\"queue\":\"");
    put(to, load->queue);
    put(to, "\",\"args\":\"");
    for (unsigned i = 2; i < load->args_bytes; i++) {
        buffer_put_u8(to, 'x');
    }
    put(to, "\"}");
}

/* The same bytes for each request: the server makes the ids. */
static void put_request(struct buffer *to, const struct http_load *load)
{
    struct buffer body;
    char head[256];
    buffer_init(&body, 1u << 30);
    put_job(&body, load);
    for (unsigned i = 1; i < load->lines; i++) {
        buffer_put_u8(&body, '\n');
        put_job(&body, load);
    }
    (void)snprintf(head, sizeof(head),
                   "POST /v1/jobs HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/%s\r\n"
                   "Content-Length: %zu\r\n\r\n",
                   load->lines > 0 ? "x-ndjson" : "json", body.size);
    put(to, head);
    buffer_put(to, body.data, body.size);
    PROCESS_CHECK(!to->failed && !body.failed);
    buffer_release(&body);
}

static int dial(uint16_t port)
{
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(port)};
    int on = 1;
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    PROCESS_CHECK(fd >= 0 && connect(fd, (struct sockaddr *)&to, sizeof(to)) == 0);
    PROCESS_CHECK(setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) == 0);
    return fd;
}

static void send_some(struct caller *caller)
{
    struct slice request = buffer_slice(&caller->request);
    while (caller->sent < request.size) {
        ssize_t n = send(caller->fd, request.data + caller->sent, request.size - caller->sent,
                         MSG_DONTWAIT | MSG_NOSIGNAL);
        if (n < 0 && errno == EAGAIN) return;
        PROCESS_CHECK(n > 0);
        caller->sent += (size_t)n;
    }
}

/* True once the whole answer is there, which must be a good one. */
static bool receive_some(struct caller *caller)
{
    ssize_t n =
        recv(caller->fd, caller->answer + caller->got, ANSWER_MAX - 1 - caller->got, MSG_DONTWAIT);
    if (n < 0 && errno == EAGAIN) return false;
    if (n <= 0) process_fail("the HTTP port closed a connection: %s", caller->answer);
    caller->got += (size_t)n;
    caller->answer[caller->got] = '\0';
    const char *body = strstr(caller->answer, "\r\n\r\n");
    const char *length = strcasestr(caller->answer, "\r\ncontent-length:");
    if (body == NULL || length == NULL) return false;
    size_t size = strtoul(length + strlen("\r\ncontent-length:"), NULL, 10);
    if (caller->got < (size_t)(body - caller->answer) + 4 + size) return false;
    if (caller->answer[9] != '2') process_fail("refused over HTTP: %s", caller->answer);
    caller->got = caller->sent = 0;
    return true;
}

/* Prepares the caller's next request. Returns the jobs that @response has acknowledged. */
static unsigned next_request(const struct http_load *load, struct caller *caller, unsigned index,
                             const char *response)
{
    if (load->script != NULL) {
        buffer_clear(&caller->request);
        return load->script(index, response, &caller->request);
    }
    if (response == NULL) put_request(&caller->request, load);
    return load->lines > 0 ? load->lines : 1;
}

double http_load_run(const struct http_load *load)
{
    static struct caller callers[CONNECTIONS];
    struct epoll_event events[CONNECTIONS];
    uint64_t jobs = 0;
    PROCESS_CHECK(load->connections <= CONNECTIONS);
    for (unsigned i = 0; i < load->connections; i++) {
        callers[i].sent = callers[i].got = 0;
        buffer_init(&callers[i].request, 1u << 30);
        (void)next_request(load, &callers[i], i, NULL);
    }
    int poll = epoll_create1(EPOLL_CLOEXEC);
    PROCESS_CHECK(poll >= 0);
    uint64_t begun = now_ns();
    uint64_t end = begun + load->milliseconds * 1000000ull;
    for (unsigned i = 0; i < load->connections; i++) {
        struct epoll_event event = {.events = EPOLLIN | EPOLLOUT | EPOLLET,
                                    .data.ptr = &callers[i]};
        callers[i].fd = dial(load->port);
        PROCESS_CHECK(epoll_ctl(poll, EPOLL_CTL_ADD, callers[i].fd, &event) == 0);
    }
    while (now_ns() < end) {
        int count = epoll_wait(poll, events, CONNECTIONS, 100);
        for (int i = 0; i < count; i++) {
            struct caller *caller = events[i].data.ptr;
            if (receive_some(caller)) {
                jobs += next_request(load, caller, (unsigned)(caller - callers), caller->answer);
            }
            send_some(caller);
        }
    }
    double seconds = (double)(now_ns() - begun) / 1e9;
    for (unsigned i = 0; i < load->connections; i++) {
        (void)close(callers[i].fd);
        buffer_release(&callers[i].request);
    }
    (void)close(poll);
    return (double)jobs / seconds;
}
