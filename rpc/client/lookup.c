#include "rpc/client/lookup.h"

#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raft_fsm/base/assert.h"
#include "rpc/client/endpoints.h"

#define STACK_BYTES (256u * 1024)

/* The state that the caller and the resolver thread share. It is freed when both have released
 * it. */
struct lookup {
    atomic_uint owners;
    atomic_bool over; /* Set after `code` and `addresses` are written. */
    int fd;
    int code;
    struct addrinfo *addresses;
    char host[ENDPOINT_HOST_MAX + 1];
    char port[8];
};

static atomic_uint running;

static void lookup_unref(struct lookup *lookup)
{
    if (atomic_fetch_sub(&lookup->owners, 1) != 1) return;
    if (lookup->addresses != NULL) freeaddrinfo(lookup->addresses);
    (void)close(lookup->fd);
    free(lookup);
}

static void *run(void *argument)
{
    struct lookup *lookup = argument;
    const struct addrinfo hints = {
        .ai_family = AF_UNSPEC,
        .ai_socktype = SOCK_STREAM,
        .ai_flags = AI_NUMERICSERV,
    };
    struct addrinfo *addresses = NULL;
    lookup->code = getaddrinfo(lookup->host, lookup->port, &hints, &addresses);
    lookup->addresses = lookup->code == 0 ? addresses : NULL;
    atomic_store(&lookup->over, true);
    (void)eventfd_write(lookup->fd, 1);
    (void)atomic_fetch_sub(&running, 1);
    lookup_unref(lookup);
    return NULL;
}

/* Starts the thread with all signals blocked, so that it never receives the application's
 * signals. */
static bool start_thread(struct lookup *lookup)
{
    pthread_attr_t attributes;
    pthread_t thread;
    sigset_t all;
    sigset_t before;
    if (pthread_attr_init(&attributes) != 0) return false;
    (void)sigfillset(&all);
    (void)pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
    (void)pthread_attr_setstacksize(&attributes, STACK_BYTES);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    int failed = pthread_create(&thread, &attributes, run, lookup);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    (void)pthread_attr_destroy(&attributes);
    return failed == 0;
}

struct lookup *lookup_start(const char *host, uint16_t port, const char **why_out)
{
    KTH_ASSERT(strlen(host) <= ENDPOINT_HOST_MAX);
    struct lookup *lookup = calloc(1, sizeof *lookup);
    if (lookup == NULL) {
        *why_out = "cannot resolve the host name: out of memory";
        return NULL;
    }
    atomic_init(&lookup->owners, 2);
    (void)snprintf(lookup->host, sizeof lookup->host, "%s", host);
    (void)snprintf(lookup->port, sizeof lookup->port, "%u", (unsigned)port);
    lookup->fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    if (lookup->fd < 0) {
        *why_out = "cannot resolve the host name: no file descriptor is available";
        free(lookup);
        return NULL;
    }
    if (atomic_fetch_add(&running, 1) < LOOKUPS_MAX) {
        if (start_thread(lookup)) return lookup;
        *why_out = "cannot resolve the host name: cannot start a thread";
    } else {
        *why_out =
            "cannot resolve the host name: 32 lookups are already waiting for the name servers";
    }
    (void)atomic_fetch_sub(&running, 1);
    (void)close(lookup->fd);
    free(lookup);
    return NULL;
}

int lookup_fd(const struct lookup *lookup)
{
    return lookup->fd;
}

bool lookup_take(struct lookup *lookup, int *code_out, struct addrinfo **addresses_out)
{
    if (!atomic_load(&lookup->over)) return false;
    *code_out = lookup->code;
    *addresses_out = lookup->addresses;
    lookup->addresses = NULL;
    return true;
}

void lookup_drop(struct lookup *lookup)
{
    if (lookup != NULL) lookup_unref(lookup);
}
