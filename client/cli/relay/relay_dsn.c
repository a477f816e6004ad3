#include "client/cli/relay/relay_dsn.h"

#include <string.h>

#include "rpc/json/user_input.h"

#define SCHEME_END "://"

/* Returns true if every port in a host list such as "host:5432,[::1]:5432" is numeric. */
static bool ports_are_numbers(const char *hosts, size_t size)
{
    bool in_brackets = false;
    for (size_t i = 0; i < size; i++) {
        if (hosts[i] == '[' || hosts[i] == ']') in_brackets = hosts[i] == '[';
        if (hosts[i] != ':' || in_brackets) continue;
        size_t digits = strspn(hosts + i + 1, "0123456789");
        i += digits;
        if (i + 1 < size && hosts[i + 1] != ',') return false;
    }
    return true;
}

/* Returns true if libpq will not mistake part of the password for a host or port. libpq treats the
 * text before the first '@' as user and password, unless a '/' comes first (see
 * conninfo_uri_parse_options() in fe-connect.c). */
static bool is_unambiguous(const char *address)
{
    size_t end = strcspn(address, "?");
    size_t user = strcspn(address, "@/");
    bool has_user = address[user] == '@';
    const char *hosts = has_user ? address + user + 1 : address;
    if (has_user && user > end) end = user + 1 + strcspn(hosts, "?");
    size_t left = end - (size_t)(hosts - address);
    return memchr(hosts, '@', left) == NULL && ports_are_numbers(hosts, strcspn(hosts, "/?"));
}

/* Removes a driver suffix such as "+psycopg2" from the scheme, which ends at @colon. Returns false
 * if the scheme is not PostgreSQL's. */
static bool scheme_normalize(char *text, char *colon)
{
    size_t name = strcspn(text, "+:");
    if (strncmp(text, "postgresql", name) != 0 || name < strlen("postgres")) return false;
    memmove(text + name, colon, strlen(colon) + 1);
    return true;
}

enum kth_status relay_dsn_parse(const char *from, char text_out[RELAY_DSN_MAX], struct error *err)
{
    char why[USER_INPUT_WHY_SIZE];
    struct slice plain;
    if (!user_input_setting(slice_text(from), &plain, why)) {
        return error_set(err, KTH_ERR_INVALID, "--from %s", why);
    }
    if (plain.size >= RELAY_DSN_MAX) {
        return error_set(err, KTH_ERR_INVALID, "--from is longer than %u bytes", RELAY_DSN_MAX - 1);
    }
    memcpy(text_out, plain.data, plain.size);
    text_out[plain.size] = '\0';
    char *colon = strstr(text_out, SCHEME_END);
    bool is_address = colon != NULL && strcspn(text_out, "= ") > (size_t)(colon - text_out);
    if (is_address && !scheme_normalize(text_out, colon)) {
        return error_set(err, KTH_ERR_INVALID, "--from is not a PostgreSQL URL: " RELAY_DSN_HINT);
    }
    if (is_address && !is_unambiguous(strstr(text_out, SCHEME_END) + strlen(SCHEME_END))) {
        return error_set(err, KTH_ERR_INVALID,
                         "the password in --from contains a reserved character; write %%40 "
                         "for @, %%2F for / and %%3A for :, or put the password in PGPASSFILE");
    }
    bool is_name = !is_address && strchr(text_out, '=') == NULL;
    if (is_name && strchr(text_out, ':') != NULL && strchr(text_out, '@') != NULL) {
        return error_set(err, KTH_ERR_INVALID, "--from has no scheme: " RELAY_DSN_HINT);
    }
    return KTH_OK;
}
