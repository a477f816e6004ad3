/* token.h - Parses and reads the access token that a client sends in each connection's hello.
 *
 * The token is fetched again for every connection (see struct dial), so it can be rotated while the
 * program runs. Error messages never contain any part of a token. Thread-safe. */
#ifndef KTH_RPC_CLIENT_VALUES_TOKEN_H
#define KTH_RPC_CLIENT_VALUES_TOKEN_H

#include "raft_fsm/base/bytes.h"
#include "rpc/net/error.h"
#include "rpc/wire/message.h"

struct token {
    size_t size; /* 0: no token. */
    char text[WIRE_TOKEN_MAX];
};

static inline struct slice token_slice(const struct token *token)
{
    return slice_of(token->text, token->size);
}

/* Parses a token from @text, which is read like any setting. Returns KTH_ERR_INVALID if @text does
 * not contain a token. The error message names the source, @where, and never quotes @text. */
enum kth_status token_parse(struct slice text, const char *where, struct token *token_out,
                            struct error *err) __attribute__((warn_unused_result));

/* Reads a token from @path. Rejects anything but a regular file, because a pipe could be read only
 * once. */
enum kth_status token_read(const char *path, struct token *token_out, struct error *err)
    __attribute__((warn_unused_result));

/* Reads a token from @fd, which may be a pipe, up to the end of the input. */
enum kth_status token_read_once(int fd, const char *where, struct token *token_out,
                                struct error *err) __attribute__((warn_unused_result));

/* Erases the token from memory. */
void token_wipe(struct token *token);

#endif
