/* credentials.h - what a request shows to say who asks: a token in its head, or the two halves of one that a browser has.
 *
 * Browsers show a cookie to all ports of a host, and so to other programs there. So it holds one half of the token, and the
 * page the other, which browsers give to nothing but this port. Neither tells anything of the token. Together they are good at
 * each node behind the same name, end with the token, and are kept nowhere but in the browser. */
#ifndef KTH_RPC_API_PARSE_CREDENTIALS_H
#define KTH_RPC_API_PARSE_CREDENTIALS_H

#include <stdbool.h>

#include "rpc/client/values/token.h"
#include "rpc/net/secret.h"

enum credentials {
    CREDENTIALS_NONE,
    CREDENTIALS_HEADER,
    CREDENTIALS_COOKIE,
    CREDENTIALS_BAD, /* a header that holds no token */
};

/* Headers; NULL: there is none. */
struct credentials_head {
    /* Bearer TOKEN, or Basic with it as the password: goes before the others */
    const char *authorization;
    const char *cookie;
    const char *page;  /* CREDENTIALS_PAGE: the other half */
    bool is_encrypted; /* how the request came */
};
#define CREDENTIALS_PAGE "Kathikon-Session"

/* A cookie that holds a whole token is taken, too: releases up to 0.2.0 have set such. */
enum credentials credentials_read(const struct credentials_head *head, struct token *token_out);

#define CREDENTIALS_HALF_SIZE (2 * SECRET_RANDOM_MAX + 1u) /* of digits, with a zero behind them */
struct credentials_halves {
    char cookie[CREDENTIALS_HALF_SIZE];
    char page[CREDENTIALS_HALF_SIZE];
};

/* False: the system has no random bytes, or @token is longer than any. */
bool credentials_split(const struct token *token, struct credentials_halves *halves_out);

/* The half that the request shows in its cookie; empty: none. */
struct slice credentials_half(const struct credentials_head *head);

/* The header Set-Cookie that keeps @half for half an hour; an empty one: that removes it. */
#define CREDENTIALS_COOKIE_SIZE (CREDENTIALS_HALF_SIZE + 128u)
void credentials_cookie(struct slice half, bool is_encrypted, char text[CREDENTIALS_COOKIE_SIZE]);

#endif
