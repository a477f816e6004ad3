#include "rpc/net/listener.h"

#include <errno.h>
#include <netinet/in.h>
#include <unistd.h>

#include "raft_fsm/base/assert.h"

#define PORT_TRIES_MAX 8u

static enum kth_status socket_error(struct error *err, const struct sockaddr *to, const char *what)
{
    char text[ADDRESS_SHOW_MAX];
    int code = errno;
    if (code == EAFNOSUPPORT && to->sa_family == AF_INET6) {
        return error_set(err, KTH_ERR_NOT_FOUND, "cannot listen on %s: this machine has no IPv6%s",
                         address_show(to, text),
                         address_is_any(to) ? "; use 0.0.0.0 to listen on all IPv4 addresses" : "");
    }
    (void)error_sys(err, code, "cannot %s %s", what, address_show(to, text));
    err->status = KTH_ERR_IO;
    if (code == EADDRINUSE) err->status = KTH_ERR_BUSY;
    if (code == EADDRNOTAVAIL) err->status = KTH_ERR_NOT_FOUND;
    return err->status;
}

static enum kth_status open_one(const struct sockaddr *to, int *fd_out, uint16_t *port_out,
                                struct error *err)
{
    enum kth_status status = KTH_OK;
    struct sockaddr_storage bound;
    socklen_t size = sizeof(bound);
    int on = 1;
    int v6_only = address_is_any(to) ? 0 : 1;
    int fd = socket(to->sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) return socket_error(err, to, "open a socket for");
    /* Lingering connections of a previous process must not block the port. */
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    if (to->sa_family == AF_INET6) {
        (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &v6_only, sizeof(v6_only));
    }
    if (bind(fd, to, address_size(to)) != 0 || listen(fd, SOMAXCONN) != 0) {
        status = socket_error(err, to, "listen on");
        goto done;
    }
    if (getsockname(fd, (struct sockaddr *)&bound, &size) != 0) {
        status = socket_error(err, to, "get the port of");
        goto done;
    }
    *port_out = address_port((struct sockaddr *)&bound);
    *fd_out = fd;
    fd = -1; /* The caller owns the socket now. */

done:
    if (fd >= 0) (void)close(fd);
    return status;
}

void listeners_close(struct listeners *listeners)
{
    for (uint32_t i = 0; i < listeners->count; i++) {
        (void)close(listeners->fds[i]);
    }
    listeners->count = 0;
}

static void set_port(struct sockaddr_storage *to, uint16_t port)
{
    struct sockaddr_in *v4 = (void *)to;
    struct sockaddr_in6 *v6 = (void *)to;
    if (to->ss_family == AF_INET) v4->sin_port = htons(port);
    if (to->ss_family == AF_INET6) v6->sin6_port = htons(port);
}

/* Returns true if a wildcard address in @list covers entry @at. Linux cannot bind one port to both
 * a wildcard and a specific address. */
static bool is_covered(const struct address_list *list, uint32_t at)
{
    const struct sockaddr *one = (const struct sockaddr *)&list->at[at];
    for (uint32_t i = 0; i < list->count; i++) {
        const struct sockaddr *all = (const struct sockaddr *)&list->at[i];
        if (i == at || !address_is_any(all) || address_port(all) != address_port(one)) continue;
        if (all->sa_family == AF_INET6 || one->sa_family == AF_INET) return true;
    }
    return false;
}

/* Opens sockets for all addresses of the host name that starts at *@at, and advances *@at past
 * them. */
static enum kth_status open_name(const struct address_list *list, uint32_t *at,
                                 struct listeners *listeners, struct error *err)
{
    const uint8_t name = list->names[*at];
    bool works = false;
    for (; *at < list->count && list->names[*at] == name; *at += 1) {
        struct sockaddr_storage to = list->at[*at];
        uint16_t port = 0;
        if (is_covered(list, *at)) {
            works = true;
            continue;
        }
        if (address_port((const struct sockaddr *)&to) == 0) set_port(&to, listeners->port);
        enum kth_status status =
            open_one((const struct sockaddr *)&to, &listeners->fds[listeners->count], &port, err);
        if (status == KTH_ERR_NOT_FOUND) continue;
        if (status != KTH_OK) return status;
        if (listeners->count == 0) listeners->port = port;
        listeners->count++;
        works = true;
    }
    return works ? KTH_OK : err->status;
}

static enum kth_status open_all(const struct address_list *list, struct listeners *listeners,
                                struct error *err)
{
    enum kth_status status = KTH_OK;
    for (uint32_t at = 0; status == KTH_OK && at < list->count;) {
        status = open_name(list, &at, listeners, err);
    }
    return status;
}

enum kth_status listeners_open(const struct address_list *list, struct listeners *listeners_out,
                               struct error *err)
{
    KTH_ASSERT(list->count > 0);
    KTH_ASSERT(list->count <= ADDRESS_LIST_MAX);
    bool any_port = address_port((const struct sockaddr *)&list->at[0]) == 0;
    for (uint32_t tries = 1;; tries++) {
        struct listeners listeners = {.count = 0};
        enum kth_status status = open_all(list, &listeners, err);
        if (status == KTH_OK) {
            *listeners_out = listeners;
            return KTH_OK;
        }
        listeners_close(&listeners);
        /* Retry, because a port that is free on the first address may be in use on another. */
        if (status != KTH_ERR_BUSY || !any_port || tries == PORT_TRIES_MAX) return status;
    }
}
