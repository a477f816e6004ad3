/* token.h - who a client says it is: the token in the hello of each connection.
 *
 * It is asked for anew each time (struct dial), so that a secret may be replaced while the program runs. Words about it
 * never hold a part of it. Any thread. */
#ifndef KTH_RPC_CLIENT_VALUES_TOKEN_H
#define KTH_RPC_CLIENT_VALUES_TOKEN_H

#include <stdbool.h>

#include "raft_fsm/base/bytes.h"
#include "rpc/net/error.h"
#include "rpc/wire/message.h"

struct token {
    size_t size; /* 0: none */
    char text[WIRE_TOKEN_MAX];
};

static inline struct slice token_slice(const struct token *token)
{
    return slice_of(token->text, token->size);
}

/* Takes what @text holds besides blanks and line ends around it. KTH_ERR_INVALID: that is no token, of which @err says no
 * more than @where it is from. */
enum kth_status token_parse(struct slice text, const char *where, struct token *token_out,
                            struct error *err) __attribute__((warn_unused_result));

/* The same for the file @path; what is no regular file could be read only once and is refused. */
enum kth_status token_read(const char *path, struct token *token_out, struct error *err)
    __attribute__((warn_unused_result));

/* The same for what @fd has to read, a pipe say, to its end. */
enum kth_status token_read_once(int fd, const char *where, struct token *token_out,
                                struct error *err) __attribute__((warn_unused_result));

/* Leaves nothing of it in memory. */
void token_wipe(struct token *token);

#endif
