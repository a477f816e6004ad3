#include "tests/bench/cluster/pages.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/bench/histogram.h"

#define HTTP_PORT_AFTER 80u /* the client port */
#define LOOKS           100u
#define PAUSE_MS        20u

/* What the pages ask for (client/dashboard), one after the other; a browser asks for some at the same time. */
static const char *const now_asks[] = {"/v1/cluster?stale=true",
                                       "/metrics?brief=true",
                                       "/v1/tasks?period_ms=300000&stale=true",
                                       "/v1/queues?whole=true&stale=true",
                                       "/v1/history?stale=true",
                                       NULL};
static const char *const jobs_asks[] = {"/v1/cluster?stale=true",
                                        "/v1/jobs?stale=true&limit=50&state=available", NULL};

static void ask(uint16_t port, const char *path)
{
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(port)};
    char text[4096];
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    PROCESS_CHECK(fd >= 0 && connect(fd, (struct sockaddr *)&to, sizeof(to)) == 0);
    int size = snprintf(text, sizeof(text),
                        "GET %s HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n", path);
    PROCESS_CHECK(write(fd, text, (size_t)size) == size);
    ssize_t got = read(fd, text, sizeof(text));
    if (got < 12 || strncmp(text, "HTTP/1.1 200", 12) != 0) process_fail("%s: no answer", path);
    while (got > 0) {
        got = read(fd, text, sizeof(text));
    }
    PROCESS_CHECK(got == 0);
    (void)close(fd);
}

static void look(const struct bench *bench, const char *name, const char *const *asks)
{
    static struct histogram took;
    char text[32];
    uint16_t port = (uint16_t)(bench->cluster.client_ports[bench->leader] + HTTP_PORT_AFTER);
    took = (struct histogram){.count = 0};
    for (unsigned i = 0; i < LOOKS; i++) {
        uint64_t begun_ns = now_ns();
        for (const char *const *path = asks; *path != NULL; path++) {
            ask(port, *path);
        }
        histogram_add(&took, now_ns() - begun_ns);
        pause_ms(PAUSE_MS);
    }
    (void)snprintf(text, sizeof(text), "page-%s-p50", name);
    figure(bench, text, histogram_us(&took, 0.5) / 1e3, "ms");
    (void)snprintf(text, sizeof(text), "page-%s-p99", name);
    figure(bench, text, histogram_us(&took, 0.99) / 1e3, "ms");
}

void pages(struct bench *bench)
{
    int ended[2];
    PROCESS_CHECK(pipe(ended) == 0);
    pid_t pid = fork();
    PROCESS_CHECK(pid >= 0);
    if (pid == 0) { /* all that 64 connections can, until the parent has seen enough */
        struct load_options load = {.port = bench->cluster.client_ports[bench->leader],
                                    .queue = bench->queue,
                                    .producers = 64,
                                    .args_bytes = bench->args_bytes,
                                    .milliseconds = 500};
        static struct load_result ignored;
        fd_set set;
        struct timeval now = {0};
        (void)close(ended[1]);
        do {
            load_run(&load, &ignored);
            FD_ZERO(&set);
            FD_SET(ended[0], &set);
        } while (select(ended[0] + 1, &set, NULL, NULL, &now) == 0);
        _exit(0);
    }
    (void)close(ended[0]);
    pause_ms(500);
    look(bench, "now", now_asks);
    look(bench, "jobs", jobs_asks);
    (void)close(ended[1]);
    int status = 0;
    PROCESS_CHECK(waitpid(pid, &status, 0) == pid && status == 0);
}
