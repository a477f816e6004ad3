/* handshake.h - The connection handshake (hello, login, welcome) and the revocation of access.
 *
 * The server retries a failed login once after login_retry_ms, and the client gets an error only if
 * the retry fails too. The delay limits the cost of a client that reconnects in a loop. It also
 * gives this node time to apply a recent change to the users. During the delay, the connection is
 * paused and holds only its hello.
 *
 * Only a few failed logins may wait at once. At that limit, the oldest login is retried early, so
 * clients with invalid tokens cannot use up the connection slots. Loop thread only. */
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
