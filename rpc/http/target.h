/* target.h - Parses the request target: its path, query string and percent-encoding. */
#ifndef KTH_RPC_HTTP_TARGET_H
#define KTH_RPC_HTTP_TARGET_H

#include "raft_fsm/base/buffer.h"

/* A target is "/path?query", optionally prefixed with "http://host:port". Servers must accept both
 * forms. */
struct target {
    struct slice authority; /* "host:port"; usually empty. */
    bool is_https;          /* The scheme in front of the authority is https. */
    const char *path;
    const char *query; /* NULL if there is no query string. */
};

/* Splits @text in place and returns its parts. */
struct target target_split(char *text);

/* Returns true if every % is followed by two hex digits and the target contains no spaces or
 * control characters. */
bool target_is_valid(const struct target *target);

/* Percent-decodes @text and appends the result to @to. @text must be part of a valid target, such
 * as a path segment. The result may contain any bytes, including '/' and zero. */
void percent_decode(struct slice text, struct buffer *to);

/* Decodes a valid query string, such as "a=1&b=x+y", into the format that query_next() reads. */
void query_decode(struct slice query, struct buffer *to);

/* Reads the next parameter from the output of query_decode(). Start with *@at set to 0. A parameter
 * without '=' has an empty value. Returns false after the last parameter. */
bool query_next(struct slice arguments, size_t *at, struct slice *name_out,
                struct slice *value_out);

#endif
