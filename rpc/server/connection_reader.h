/* connection_reader.h - Accepts client connections, reads their frames and enforces timeouts.
 *
 * This module creates and frees each struct connection, and passes complete frames to handlers.h.
 * connection.h sends the responses. Loop thread only. */
#ifndef KTH_RPC_SERVER_CONNECTION_READER_H
#define KTH_RPC_SERVER_CONNECTION_READER_H

#include "rpc/server/connection.h"

/* Takes ownership of @fd, a new connection to the client port. If @rejection is not KTH_OK, sends
 * that error and closes the connection. If allocation fails, returns false and the caller keeps
 * @fd. */
bool connection_accept(struct server *server, int fd, enum kth_status rejection);

/* Implements server_adopt(). If allocation fails, returns false and the caller keeps @fd. */
bool connection_adopt(struct server *server, int fd);

/* Handles the buffered input and resumes reading. */
void connection_resume(struct connection *connection);

#endif
