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

/* Listens on all addresses in @list. Port 0 selects the port of the first socket, which itself gets
 * any free port. [::] also accepts IPv4 clients, and an address that [::] or 0.0.0.0 covers gets no
 * separate socket. An address that this machine lacks is skipped if another address of the same
 * host name works.
 *
 * Returns KTH_ERR_BUSY if a port is in use, KTH_ERR_NOT_FOUND if this machine has none of a host
 * name's addresses, and KTH_ERR_IO for other failures. No socket stays open after an error. */
enum kth_status listeners_open(const struct address_list *list, struct listeners *listeners_out,
                               struct error *err);
void listeners_close(struct listeners *listeners);

#endif
