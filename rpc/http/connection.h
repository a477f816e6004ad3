/* connection.h - the sockets of the server: how many there are, and how long each may take for what.
 *
 * Nothing is closed here: a connection that is cut has its socket shut, which libmicrohttpd notices. */
#ifndef KTH_RPC_HTTP_CONNECTION_H
#define KTH_RPC_HTTP_CONNECTION_H

#include "rpc/http/http_internal.h"

/* libmicrohttpd's callback: a connection begins, or is closed. @context: the http. */
void connection_on_change(void *context, struct MHD_Connection *base, void **place,
                          enum MHD_ConnectionNotificationCode code);

struct http_connection *connection_of(struct MHD_Connection *base);

/* A request has come, or is over. */
void connection_set_busy(struct http_connection *connection, struct exchange *exchange);
void connection_set_idle(struct http_connection *connection);

void connection_cut(struct http_connection *connection);

/* The same, and the client is told that it was no good end (RST). */
void connection_abort(struct http_connection *connection);

/* Ends who took too long, and answers requests that nobody did in time. */
void connections_sweep(struct http *http);

/* Answers that are not taken have half of the memory: cuts clients that take nothing, the largest answer first; and if all
 * of the memory is taken, others too. */
void connections_relieve(struct http *http);

/* Lets all held exchanges go on: with the server on its way out they end. */
void connections_go_on(struct http *http);

/* Cuts those that have nothing to say. */
void connections_cut_idle(struct http *http);

#endif
