/* A preload library that makes a node's HTTP thread SLOW_SCALE times slower, once the file
 * SLOW_SWITCH exists. The thread sleeps for each accept, handshake and response, so that a small
 * fleet on a small machine stands for a large fleet whose nodes have their own cores. */
#include <dlfcn.h>
#include <err.h>
#include <errno.h>
#include <gnutls/gnutls.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

/* The costs at full speed. */
#define ACCEPT_US      20
#define RESPONSE_US    40
#define HANDSHAKE_US   1000
#define CERTIFICATE_US 1000
/* A node with 15,000 connections and no lobby accepts 128 more in one iteration. */
#define BURST_US (INT64_C(128) * HANDSHAKE_US)

/* Starts the definition of a function that replaces @name, and can call it as REAL(name). */
#define WRAP(name, parameters)                 \
    int slow_##name parameters __asm__(#name); \
    int slow_##name parameters
#define REAL(name) (__extension__(typeof(slow_##name) *) dlsym(RTLD_NEXT, #name))

static int scale;
static const char *switch_path;
static thread_local bool is_http_thread, is_slow;
static thread_local int64_t debt_us;

static const char *setting(const char *name)
{
    const char *value = getenv(name); /* NOLINT(concurrency-mt-unsafe): nothing calls setenv() */
    if (value == NULL) errx(2, "%s is not set", name);
    return value;
}

static __attribute__((constructor)) void read_settings(void)
{
    scale = (int)strtol(setting("SLOW_SCALE"), NULL, 10);
    switch_path = setting("SLOW_SWITCH");
}

static int64_t now_us(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

/* Sleeps for the rest of the scaled cost. A sleep that lasts too long is credited to later work. */
static void charge(int64_t us)
{
    is_slow = is_slow || (is_http_thread && access(switch_path, F_OK) == 0);
    if (!is_slow) return;
    debt_us += us * (scale - 1);
    if (debt_us < 2000) return;
    int64_t start_us = now_us();
    (void)usleep((useconds_t)debt_us);
    debt_us -= now_us() - start_us;
}

/* A node derives its connection limit from the first result, and its spare sockets from the next. */
WRAP(getrlimit, (int resource, struct rlimit *limit))
{
    static int calls;
    if (resource != RLIMIT_NOFILE) return REAL(getrlimit)(resource, limit);
    const char *files = setting(calls++ == 0 ? "SLOW_FILES" : "SLOW_FILES_WITH_SPARE");
    limit->rlim_cur = limit->rlim_max = strtoul(files, NULL, 10);
    return 0;
}

WRAP(setrlimit, (int resource, const struct rlimit *limit))
{
    return resource == RLIMIT_NOFILE ? 0 : REAL(setrlimit)(resource, limit);
}

WRAP(listen, (int fd, int backlog))
{
    return REAL(listen)(fd, backlog / scale);
}

WRAP(accept4, (int listener, void *address, void *size, int flags))
{
    static thread_local int64_t burst_end_us; /* 0 between bursts. */
    if (burst_end_us == 0) burst_end_us = now_us() + BURST_US;
    errno = EAGAIN;
    int fd = now_us() < burst_end_us ? REAL(accept4)(listener, address, size, flags) : -1;
    if (fd < 0) burst_end_us = 0;
    if (fd >= 0) charge(ACCEPT_US);
    return fd;
}

WRAP(MHD_run, (void *daemon))
{
    is_http_thread = true;
    return REAL(MHD_run)(daemon);
}

WRAP(MHD_queue_response, (void *connection, unsigned status, void *response))
{
    charge(RESPONSE_US);
    return REAL(MHD_queue_response)(connection, status, response);
}

static bool has_hello(gnutls_session_t session)
{
    return (int)gnutls_handshake_get_last_in(session) >= (int)GNUTLS_HANDSHAKE_CLIENT_HELLO;
}

WRAP(gnutls_handshake, (gnutls_session_t session))
{
    bool had_hello = has_hello(session);
    int code = REAL(gnutls_handshake)(session);
    if (!had_hello && has_hello(session)) charge(HANDSHAKE_US);
    if (code == 0 && gnutls_certificate_get_peers(session, NULL) != NULL) charge(CERTIFICATE_US);
    return code;
}
