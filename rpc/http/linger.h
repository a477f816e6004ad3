/* linger.h - closes a connection whose client is still sending.
 *
 * An answer that refuses an upload goes out before all of that has come. If the socket were closed then, the kernel
 * would reset the connection at the next byte, and the client would lose the answer before it has read it. So the
 * socket stays for a while, and what comes is thrown away unread: nothing of it can become a request. */
#ifndef KTH_RPC_HTTP_LINGER_H
#define KTH_RPC_HTTP_LINGER_H

#include "rpc/http/http_internal.h"

#define LINGER_PART 16u   /* such a part of the connections; beyond, the oldest is closed */
#define LINGER_MS   5000u /* each */

/* When libmicrohttpd is about to close @connection. Does nothing if the client has sent all, or is gone. */
void linger_begin(const struct http_connection *connection);

/* Closes those that had their time; @all: everyone. */
void linger_sweep(struct http *http, bool all);

#endif
