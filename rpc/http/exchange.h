/* exchange.h - One HTTP request and its response.
 *
 * An exchange starts with http_events.on_request, once the request head has been received and
 * validated. The application can then respond, read the body, or defer both. A deferred exchange is
 * suspended and does not block other requests. Every exchange ends with exactly one call to
 * on_end, with or without a response, and must not be used afterwards.
 *
 * The path, headers and query parameters stay valid until on_end. These functions may be called
 * from any callback of the exchange or from a later event-loop iteration. Callbacks run from the
 * event loop, never from inside these functions. Use this module only on the event-loop thread. */
#ifndef KTH_RPC_HTTP_EXCHANGE_H
#define KTH_RPC_HTTP_EXCHANGE_H

#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/bytes.h"
#include "rpc/http/origin.h"
#include "rpc/http/stats.h"
#include "rpc/net/address.h"

struct exchange;

/* Gets and sets the application's pointer for this exchange. */
void *exchange_data(const struct exchange *exchange);
void exchange_set_data(struct exchange *exchange, void *data);

/* ---- Request head ---- */

const char *exchange_method(const struct exchange *exchange); /* Such as "GET"; case-sensitive. */

/* Returns the percent-encoded path without the query string. Split the path first, then decode each
 * segment (target.h). */
const char *exchange_path(const struct exchange *exchange);

/* Returns the first header called @name, ignoring case, or NULL if there is none. */
const char *exchange_header(const struct exchange *exchange, const char *name);

/* Calls @visit with the value of each header called @name, in the order of the request. */
void exchange_each_header(const struct exchange *exchange, const char *name,
                          void (*visit)(void *context, const char *value), void *context);

/* Finds the first query parameter called @name. The decoded value may contain zero bytes. Returns
 * false if there is no such parameter. */
bool exchange_query_param(const struct exchange *exchange, const char *name,
                          struct slice *value_out);

/* Iterates over the query parameters in order. Start with *@at set to 0. Returns false after the
 * last parameter. */
bool exchange_next_query_param(const struct exchange *exchange, size_t *at, struct slice *name_out,
                               struct slice *value_out);

/* Returns the parts of the request that origin_check() needs. */
struct origin exchange_origin(const struct exchange *exchange);

/* Formats the client's address into @text with address_show(), and returns @text. */
const char *exchange_client(const struct exchange *exchange, char text[ADDRESS_SHOW_MAX]);

/* Returns the local address that the client connected to. */
const struct sockaddr *exchange_address(const struct exchange *exchange);

bool exchange_is_encrypted(const struct exchange *exchange);

/* Returns true if the client presented a certificate signed by the cluster's CA. */
bool exchange_client_is_trusted(const struct exchange *exchange);

/* Returns false if the client's certificate was valid for an earlier request, but no longer is.
 * The server then responds with 503 and closes the connection, so that the client retries with its
 * renewed certificate. Call this for requests that depend on the certificate. */
bool exchange_check_expiry(struct exchange *exchange);

/* Copies the common name of the client's certificate. Returns false if there is no trusted
 * certificate, or if the certificate does not have exactly one common name. */
bool exchange_client_user(const struct exchange *exchange, char name_out[TLS_USER_SIZE]);

/* ---- Request body: buffered or streamed, and discarded after an early response ---- */

/* Buffers the whole body, then calls @on_body once. @body is empty if the request has no body, and
 * stays valid until the exchange ends. If the body exceeds @bytes_max, the server responds with 413
 * and does not call @on_body. */
void exchange_read_body(struct exchange *exchange, size_t bytes_max,
                        void (*on_body)(struct exchange *exchange, struct slice body));

/* Streams a body of any length to @on_piece in chunks. An empty chunk marks the end. If @on_piece
 * returns false, the chunk still counts as consumed, but the server stops reading until
 * exchange_resume(). */
void exchange_stream_body(struct exchange *exchange,
                          bool (*on_piece)(struct exchange *exchange, struct slice piece));

/* Resumes a paused request body or response stream. Does nothing if neither is paused. */
void exchange_resume(struct exchange *exchange);

/* ---- Response: at most one per exchange ---- */

/* Adds a response header. Control characters in @value are replaced with spaces to prevent header
 * injection. The server adds the default headers itself. */
void exchange_add_header(struct exchange *exchange, const char *name, const char *value);

/* Sends a response. Takes ownership of the contents of @body and leaves the buffer empty. @body may
 * be NULL. @type is the content type, or NULL for none. If the request body is still arriving, the
 * rest of it is discarded first. If @body is marked as failed (out of memory or too large), the
 * server sends 500 instead. */
void exchange_respond(struct exchange *exchange, unsigned status, const char *type,
                      struct buffer *body);

enum exchange_more {
    EXCHANGE_MORE, /* Call again as soon as the client has read this data. */
    EXCHANGE_WAIT, /* No more data for now; call again after exchange_resume(). */
    EXCHANGE_END,  /* The response is complete. */
    EXCHANGE_CUT,  /* Failure: reset the connection so the client sees the truncation. */
};

/* Moves the contents of @from to @to without copying. Intended for the @more callback. */
void exchange_move_buffer(struct buffer *to, struct buffer *from);

/* Declares the size of the stream that follows. Without a length, an HTTP/1.0 client cannot tell a
 * broken connection from the end of the stream. */
void exchange_set_length(struct exchange *exchange, uint64_t bytes);

/* Starts a streamed response. The server calls @more whenever the client can accept more data.
 * @more should append a few tens of KiB to @to per call. */
void exchange_respond_stream(struct exchange *exchange, unsigned status, const char *type,
                             enum exchange_more (*more)(struct exchange *exchange,
                                                        struct buffer *to));

/* Makes the server look for a hangup before it sends a deferred response, so that fewer responses
 * to disconnected clients count as succeeded. Call this no later than in the body's callback. */
void exchange_check_hangup(struct exchange *exchange);

/* Returns true if the whole response was written to the socket, and its status is 2xx. Call this
 * from on_end. */
bool exchange_has_succeeded(const struct exchange *exchange);

/* ---- Memory for responses ---- */

/* Returns the bytes that are left for new responses, which is 0 once unsent responses take three
 * quarters of the memory limit. Check this before building a large response. The server frees the
 * memory of a disconnected client only in a later event-loop iteration, so disconnecting clients
 * cannot stop a burst of responses. */
uint64_t exchange_response_capacity(const struct exchange *exchange);

/* Returns true if the memory limit allows the exchange to allocate @bytes more. */
bool exchange_has_memory(const struct exchange *exchange, uint64_t bytes);

/* Counts @draft, in which the application builds its response, toward the memory limit. Call this
 * again whenever @draft has grown. @draft must stay valid until on_end. */
void exchange_count_draft(struct exchange *exchange, const struct buffer *draft);

/* Records in the server's statistics that @limit has affected this request. */
void exchange_count_limit(const struct exchange *exchange, enum http_limit limit);

/* ---- Waiting ---- */

/* Reserves a slot for a long-lived request, such as a long poll. Returns false if all
 * http_limits.waiting slots are in use, in which case the request must not wait. */
bool exchange_reserve_wait_slot(struct exchange *exchange);

/* Sets the response deadline to @ms from now. If there is no response by then, the server calls
 * @on_late, which should respond or set a new deadline. If @on_late is NULL, the server responds with 504. The default
 * deadline is http_limits.wait_ms. */
void exchange_set_deadline(struct exchange *exchange, uint32_t ms,
                           void (*on_late)(struct exchange *exchange));

#endif
