/* exchange.h - one HTTP request and its answer.
 *
 * An exchange begins with http_events.on_request, when the head of a request is there and found sound. Its
 * owner answers it, takes its body, or does neither: then it waits until one of these is done, while other
 * requests go on. It ends with on_over, exactly once, answered or not; after that it may not be touched.
 *
 * Everything that is asked of an exchange (path, headers, arguments) is valid until on_over. Whatever is
 * called here may be called from any callback of the exchange or from a later turn of the loop; callbacks come
 * from the loop, never from inside these functions. Loop thread only. */
#ifndef KTH_RPC_HTTP_EXCHANGE_H
#define KTH_RPC_HTTP_EXCHANGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/base/bytes.h"
#include "rpc/http/origin.h"
#include "rpc/net/address.h"

struct exchange;

/* The owner's own. */
void *exchange_data(const struct exchange *exchange);
void exchange_set_data(struct exchange *exchange, void *data);

/* ---- The head of the request ---- */

const char *exchange_method(const struct exchange *exchange); /* "GET"; case matters */

/* As it came, percent-encoded, without the query: split it, then decode each segment (target.h). */
const char *exchange_path(const struct exchange *exchange);

/* The first of that name, in any case; NULL: none. */
const char *exchange_header(const struct exchange *exchange, const char *name);

/* The first argument of that name in the query string, decoded; it may hold zero bytes. False: none. */
bool exchange_argument(const struct exchange *exchange, const char *name, struct slice *value_out);

/* All arguments in their order: @at begins as 0. False: there is no further one. */
bool exchange_next_argument(const struct exchange *exchange, size_t *at, struct slice *name_out,
                            struct slice *value_out);

/* What origin_check() wants to know of it. */
struct origin exchange_origin(const struct exchange *exchange);

/* Writes where the client is, as address_show(). */
const char *exchange_client(const struct exchange *exchange, char text[ADDRESS_SHOW_MAX]);

/* The address of this machine that the client connected to. */
const struct sockaddr *exchange_address(const struct exchange *exchange);

bool exchange_is_encrypted(const struct exchange *exchange);

/* True if the client showed a certificate of the cluster's authority. */
bool exchange_client_is_known(const struct exchange *exchange);

/* The one common name of that certificate. False: it has none or several, or he showed none. */
bool exchange_client_user(const struct exchange *exchange, char name_out[TLS_USER_SIZE]);

/* ---- Its body: one of the two. It is thrown away if the answer comes first ---- */

/* Gathers the whole body, then calls @on_body once, with nothing if there is none. @body is valid until the
 * exchange is over. A body of more than @bytes_max is answered 413 by the server; @on_body is not called. */
void exchange_take_body(struct exchange *exchange, size_t bytes_max,
                        void (*on_body)(struct exchange *exchange, struct slice body));

/* Hands over the body piece by piece, of any length; an empty piece is its end. When @on_piece returns false,
 * which takes the piece all the same, no more is read from the client until exchange_resume(). */
void exchange_stream_body(struct exchange *exchange,
                          bool (*on_piece)(struct exchange *exchange, struct slice piece));

/* Goes on with a body or an answer that was held. Does nothing if none is. */
void exchange_resume(struct exchange *exchange);

/* ---- The answer: once ---- */

/* Adds a header to the answer that follows. Control characters in @value become blanks, so that text of users
 * cannot end the header. What every answer has (http.h) is added by the server. */
void exchange_add_header(struct exchange *exchange, const char *name, const char *value);

/* Answers with @body, which is taken over and empty afterwards; NULL or failed: see below. @type: of its content,
 * NULL if there is none. If the body of the request is still coming the rest of it is thrown away first.
 * A @body that failed for want of memory or room is answered 500 in its stead. */
void exchange_answer(struct exchange *exchange, unsigned status, const char *type,
                     struct buffer *body);

enum exchange_more {
    EXCHANGE_MORE, /* there is more at once: asked again when the client has taken this */
    EXCHANGE_WAIT, /* nothing further now: asked again after exchange_resume() */
    EXCHANGE_END,  /* that was all */
    EXCHANGE_CUT,  /* it failed: the connection is cut, so that nobody takes it for whole */
};

/* For @more: all of @from, whose memory goes along. */
void exchange_put(struct buffer *to, struct buffer *from);

/* Declares the size of the stream that follows. Without it, an HTTP/1.0 client cannot tell a cut connection from the end. */
void exchange_set_length(struct exchange *exchange, uint64_t bytes);

/* An answer that comes bit by bit. @more appends to @to, some ten KiB at a time, and is called when the client
 * can take more. */
void exchange_answer_stream(struct exchange *exchange, unsigned status, const char *type,
                            enum exchange_more (*more)(struct exchange *exchange,
                                                       struct buffer *to));

/* It may stay for long, as one that waits for something to happen does. False: http_limits.waiting others do, and it is
 * to be refused. */
bool exchange_wait(struct exchange *exchange);

/* While it is not answered: after @ms, counted from now, @on_late is called, which answers; NULL: the server
 * answers 504. Each exchange begins with http_limits.wait_ms. */
void exchange_set_deadline(struct exchange *exchange, uint32_t ms,
                           void (*on_late)(struct exchange *exchange));

#endif
