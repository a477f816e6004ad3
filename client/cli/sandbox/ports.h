/* ports.h - The sandbox's TCP ports. */
#ifndef KTH_CLIENT_CLI_SANDBOX_PORTS_H
#define KTH_CLIENT_CLI_SANDBOX_PORTS_H

#include "rpc/net/listener.h"

#define PORTS_HOST "127.0.0.1"

/* Binds a free loopback port until the process exits, without listening on it. Another socket can
 * still listen there, but the kernel does not assign the port to another program. Returns the port,
 * or 0 with errno set. */
uint16_t port_reserve(void);

/* Listens on @port of the loopback address, and also of @host unless that is NULL. Returns false on
 * failure. */
bool port_listen(const char *host, uint16_t port, struct listeners *listeners_out,
                 struct error *err);

/* Returns a socket that connects to the loopback @port, or -1. @flags is 0 or SOCK_NONBLOCK. */
int port_connect(uint16_t port, int flags);

#endif
