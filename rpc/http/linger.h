/* linger.h - Lingering close for connections whose client is still sending.
 *
 * The server can reject an upload before the whole body has arrived. If the server then closed the
 * socket, the kernel would reset the connection on the next incoming byte, and the client would
 * lose the unread response. The server therefore keeps the socket open briefly and discards all
 * input. Discarded bytes are never parsed as a request. */
#ifndef KTH_RPC_HTTP_LINGER_H
#define KTH_RPC_HTTP_LINGER_H

#include "rpc/http/http_internal.h"

/* Lingering sockets are limited to 1/16 of the connection limit. At that number, the oldest is
 * closed. */
#define LINGER_DIVISOR 16u
#define LINGER_MS      5000u /* How long each socket lingers. */

/* Starts a lingering close just before libmicrohttpd closes @connection. Does nothing if the client
 * has finished sending or has disconnected. */
void linger_begin(const struct http_connection *connection);

/* Closes the lingering sockets that have timed out, or all of them if @all is set. */
void linger_sweep(struct http *http, bool all);

#endif
