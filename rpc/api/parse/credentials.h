/* credentials.h - Extracts the access token from an Authorization header or a browser session.
 *
 * Browsers send a cookie to every port of a host, so other programs on the host can read it. The
 * cookie therefore holds only one half of the token. The dashboard page holds the other half, in
 * browser storage that only this origin can read. Neither half alone reveals anything about the
 * token. Nodes store nothing about the session, so it works on every node behind the same origin
 * and ends when the token expires. */
#ifndef KTH_RPC_API_PARSE_CREDENTIALS_H
#define KTH_RPC_API_PARSE_CREDENTIALS_H

#include "rpc/client/values/token.h"
#include "rpc/net/secret.h"

enum credentials {
    CREDENTIALS_NONE,
    CREDENTIALS_HEADER,
    CREDENTIALS_COOKIE,
    CREDENTIALS_BAD, /* The Authorization header holds no valid token. */
};

/* The relevant request headers. A missing header is NULL. */
struct credentials_head {
    /* "Bearer TOKEN", or Basic with the token as the password. Takes precedence over the cookie. */
    const char *authorization;
    const char *cookie;
    const char *page;  /* The CREDENTIALS_PAGE header, with the dashboard's half of the token. */
    bool is_encrypted; /* The request arrived over TLS. */
};
#define CREDENTIALS_PAGE "Kathikon-Session"

/* Extracts the access token and returns where it was found. */
enum credentials credentials_read(const struct credentials_head *head, struct token *token_out);

#define CREDENTIALS_HALF_SIZE (2 * SECRET_RANDOM_MAX + 1u) /* Hex digits and a zero byte. */
struct credentials_halves {
    char cookie[CREDENTIALS_HALF_SIZE];
    char page[CREDENTIALS_HALF_SIZE];
};

/* Splits @token into two random-looking halves. Keeps the browser's @cookie half if it fits, because
 * the sessions on the host's other ports depend on it. Returns false if the system provides no random
 * bytes or @token is too long. */
bool credentials_split(const struct token *token, struct slice cookie,
                       struct credentials_halves *halves_out);

/* Returns the half of the access token that the request's cookie holds, or an empty slice if there
 * is none. */
struct slice credentials_half(const struct credentials_head *head);

/* credentials_cookie() formats a Set-Cookie value that stores @half for 30 minutes. An empty @half
 * deletes the cookie. */
#define CREDENTIALS_COOKIE_SIZE (CREDENTIALS_HALF_SIZE + 128u)
void credentials_cookie(struct slice half, bool is_encrypted, char text[CREDENTIALS_COOKIE_SIZE]);

#endif
