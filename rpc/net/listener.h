/* listener.h - Opens the listening sockets of a port.
 *
 * This runs before any libuv handle exists, so a bad address can be returned as a plain error, with
 * no asynchronous cleanup.
 *
 * The backlog is SOMAXCONN, or net.core.somaxconn if that is lower (listen(2)). When the backlog is
 * full, the kernel drops new connection attempts. The client's kernel then retries after one
 * second, with increasing delays. */
#ifndef KTH_RPC_NET_LISTENER_H
#define KTH_RPC_NET_LISTENER_H

#include <stdint.h>
#include <sys/socket.h>

#include "rpc/net/address.h"
#include "rpc/net/error.h"

struct listeners {
    uint32_t count;
    int fds[ADDRESS_LIST_MAX];
    uint16_t port; /* Port of the first socket. */
};

/* Listens on all addresses in @list. If the first address has port 0, its socket gets any free
 * port. Later addresses with port 0 use the port of the first socket.
 *
 * A socket on [::] also accepts IPv4 clients. An address gets no separate socket if [::] or 0.0.0.0
 * already covers it. An address that this machine does not have is skipped, provided that another
 * address of the same host name works.
 *
 * Returns KTH_ERR_BUSY if a port is in use, KTH_ERR_NOT_FOUND if this machine has none of a host
 * name's addresses, and KTH_ERR_IO for other failures. No socket stays open after an error. */
enum kth_status listeners_open(const struct address_list *list, struct listeners *listeners_out,
                               struct error *err);
void listeners_close(struct listeners *listeners);

#endif
