#include "rpc/api/parse/credentials.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "raft_fsm/base/buffer.h"
#include "rpc/client/values/cursor.h"
#include "rpc/json/json_read.h"
#include "rpc/net/secret.h"

#define COOKIE_S 1800u

/* Browsers accept a __Host- cookie only over TLS, and never from another host in the same
 * domain. */
static const char *cookie_name(bool is_encrypted)
{
    return is_encrypted ? "__Host-kathikon" : "kathikon";
}

static bool parse_token(struct slice text, struct token *token_out)
{
    struct error ignored;
    return token_parse(text, "", token_out, &ignored) == KTH_OK;
}

/* Parses Basic credentials, the base64 of "name:token". The name is ignored. */
static bool parse_basic(struct slice text, struct token *token_out)
{
    struct buffer plain;
    bool good = false;
    buffer_init(&plain, text.size + 1);
    if (buffer_reserve(&plain, text.size + 1) && base64_read(text, &plain)) {
        const uint8_t *colon = memchr(plain.data, ':', plain.size);
        size_t name_size = colon == NULL ? plain.size : (size_t)(colon + 1 - plain.data);
        good = parse_token(slice_of(plain.data + name_size, plain.size - name_size), token_out);
    }
    if (plain.data != NULL) secret_wipe(plain.data, plain.capacity);
    buffer_release(&plain);
    return good;
}

/* Returns the credentials after @scheme and its spaces, or NULL if the header uses another
 * scheme. */
static const char *after_scheme(const char *authorization, const char *scheme)
{
    size_t size = strlen(scheme);
    if (strncasecmp(authorization, scheme, size) != 0) return NULL;
    if (authorization[size] != ' ' && authorization[size] != '\0') return NULL;
    return authorization + size + strspn(authorization + size, " ");
}

/* Returns the value of cookie @name in a header such as "a=1; kathikon=...; b=2". */
static struct slice find_cookie(const char *cookies, const char *name)
{
    size_t name_size = strlen(name);
    while (*cookies != '\0') {
        size_t size = strcspn(cookies, ";");
        if (size > name_size && memcmp(cookies, name, name_size) == 0 &&
            cookies[name_size] == '=') {
            return slice_of(cookies + name_size + 1, size - name_size - 1);
        }
        cookies += size;
        cookies += strspn(cookies, "; ");
    }
    return slice_of(NULL, 0);
}

struct slice credentials_half(const struct credentials_head *head)
{
    struct slice half = head->cookie == NULL
                            ? slice_of(NULL, 0)
                            : find_cookie(head->cookie, cookie_name(head->is_encrypted));
    bool is_one = half.size % 2 == 0 && half.size < CREDENTIALS_HALF_SIZE;
    return is_one ? half : slice_of(NULL, 0);
}

/* Rebuilds an access token from the cookie's half and the page's half. Returns false if the result
 * is not a valid token. The cookie then probably belongs to another program, because all ports of a
 * host share cookies. */
static bool join_halves(struct slice half, const char *page, struct token *token_out)
{
    uint8_t one[SECRET_RANDOM_MAX];
    uint8_t other[SECRET_RANDOM_MAX];
    struct slice rest = slice_text(page == NULL ? "" : page);
    if (half.size == 0 || rest.size != half.size) return false;
    if (!cursor_read_into(half, one) || !cursor_read_into(rest, other)) return false;
    for (size_t i = 0; i < half.size / 2; i++) {
        one[i] ^= other[i];
    }
    bool good = parse_token(slice_of(one, half.size / 2), token_out);
    secret_wipe(one, sizeof one);
    return good;
}

bool credentials_split(const struct token *token, struct slice cookie,
                       struct credentials_halves *halves_out)
{
    uint8_t one[SECRET_RANDOM_MAX];
    uint8_t other[SECRET_RANDOM_MAX];
    if (token->size > sizeof one) return false;
    bool is_kept = cookie.size == 2 * token->size && cursor_read_into(cookie, one);
    if (!is_kept && !secret_random(one, token->size)) return false;
    for (size_t i = 0; i < token->size; i++) {
        other[i] = one[i] ^ (uint8_t)token->text[i];
    }
    memset(halves_out, 0, sizeof *halves_out);
    cursor_show(slice_of(one, token->size), halves_out->cookie);
    cursor_show(slice_of(other, token->size), halves_out->page);
    return true;
}

enum credentials credentials_read(const struct credentials_head *head, struct token *token_out)
{
    token_out->size = 0;
    if (head->authorization != NULL) {
        const char *bearer = after_scheme(head->authorization, "Bearer");
        const char *basic = after_scheme(head->authorization, "Basic");
        bool good = (bearer != NULL && parse_token(slice_text(bearer), token_out)) ||
                    (basic != NULL && parse_basic(slice_text(basic), token_out));
        return good ? CREDENTIALS_HEADER : CREDENTIALS_BAD;
    }
    bool is_in = join_halves(credentials_half(head), head->page, token_out);
    return is_in ? CREDENTIALS_COOKIE : CREDENTIALS_NONE;
}

void credentials_cookie(struct slice half, bool is_encrypted, char text[CREDENTIALS_COOKIE_SIZE])
{
    (void)snprintf(text, CREDENTIALS_COOKIE_SIZE,
                   "%s=%.*s; Path=/; Max-Age=%u; HttpOnly; SameSite=Strict%s",
                   cookie_name(is_encrypted), (int)half.size, (const char *)half.data,
                   half.size > 0 ? COOKIE_S : 0, is_encrypted ? "; Secure" : "");
}
