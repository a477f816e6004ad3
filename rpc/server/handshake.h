/* handshake.h - The connection handshake (hello, login, welcome) and the revocation of access.
 *
 * A failed login is retried once after login_retry_ms, and the client gets an error only if the
 * retry fails too. The delay limits the cost of a client that reconnects in a loop, and lets
 * this node apply a recent change to the users. Meanwhile the connection is paused and holds
 * only its hello.
 *
 * Only a few logins may wait at once. When one more arrives, the oldest is retried early, so
 * invalid tokens cannot use up the connection slots. Loop thread only. */
#ifndef KTH_RPC_SERVER_HANDSHAKE_H
#define KTH_RPC_SERVER_HANDSHAKE_H

#include "rpc/server/connection.h"

/* Handles a frame from a connection that has not logged in yet. */
void handshake_begin(struct connection *connection, const struct frame *frame);

/* Retries a failed login. The connection must have a retry pending. */
void handshake_retry(struct connection *connection);

/* Logs out the caller of a closed connection and discards any pending retry. */
void handshake_end(struct connection *connection);

/* Closes the connections whose access token was revoked or whose permissions changed, and drops
 * their requests. This runs before responses are flushed, so the change is enforced before it is
 * acknowledged. */
void handshake_review_access(struct server *server);

#endif
