/* target.h - what stands behind the method of a request: percent-encoding and the query string. Pure. */
#ifndef KTH_RPC_HTTP_TARGET_H
#define KTH_RPC_HTTP_TARGET_H

#include <stdbool.h>

#include "raft_fsm/base/buffer.h"

/* "/path?query", or the same behind "http://host:port", which a server has to take too. */
struct target {
    struct slice authority; /* "host:port"; mostly empty */
    bool is_https;          /* of the authority */
    const char *path;
    const char *query; /* NULL: none */
};

/* Splits @text where it lies. */
struct target target_split(char *text);

/* True if each % is followed by two hex digits, and no blank or control character is in it. */
bool target_is_valid(const struct target *target);

/* Appends @text with each %XX as the byte that it stands for. @text: a part of a sound target, such as one segment
 * of a path, which may decode to any bytes, '/' and zero among them. */
void percent_decode(struct slice text, struct buffer *to);

/* Appends the arguments of a sound query string, "a=1&b=x+y", for query_next(). */
void query_decode(struct slice query, struct buffer *to);

/* Gives the next argument of what query_decode() wrote; @at begins as 0. Without '=' the value is empty. False: there
 * is none. */
bool query_next(struct slice arguments, size_t *at, struct slice *name_out,
                struct slice *value_out);

#endif
