#include "rpc/http/origin.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "rpc/net/address.h"

#define HOST_MAX 254u /* The longest DNS name, including the trailing dot. */

/* A parsed "name:port", "192.0.2.1:port" or "[v6]:port". The port is optional. */
struct authority {
    char host[HOST_MAX + 1]; /* Without brackets or a trailing dot. */
    char port[6];            /* Empty if there is no port. */
    bool is_v6;
};

static bool is_number(const char *text)
{
    size_t size = strspn(text, "0123456789");
    return size < sizeof(((struct authority *)NULL)->port) && text[size] == '\0';
}

/* Parses a host with an optional port. Returns false if @text is malformed. */
static bool authority_parse(const char *text, struct authority *authority_out)
{
    struct authority authority = {.is_v6 = *text == '['};
    const char *from = authority.is_v6 ? text + 1 : text;
    size_t size = strcspn(from, authority.is_v6 ? "]" : ":");
    const char *rest = from + size;
    if (authority.is_v6 && *rest++ != ']') return false;
    if (size == 0 || size > HOST_MAX) return false;
    if (*rest == ':') {
        if (!is_number(rest + 1)) return false;
        (void)snprintf(authority.port, sizeof(authority.port), "%s", rest + 1);
    } else if (*rest != '\0') {
        return false;
    }
    if (from[size - 1] == '.') size--; /* "localhost." is the same name as "localhost". */
    memcpy(authority.host, from, size);
    *authority_out = authority;
    return size > 0;
}

/* Returns true if @host is an IP address and equals @address. */
static bool is_address(const struct authority *host, const struct sockaddr_storage *address)
{
    struct sockaddr_in v4 = {.sin_family = AF_INET};
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6};
    const struct sockaddr *own = (const struct sockaddr *)address;
    if (host->is_v6) {
        return inet_pton(AF_INET6, host->host, &v6.sin6_addr) == 1 &&
               address_same_host((const struct sockaddr *)&v6, own);
    }
    return inet_pton(AF_INET, host->host, &v4.sin_addr) == 1 &&
           address_same_host((const struct sockaddr *)&v4, own);
}

/* Parses one entry of http_hosts. An entry is "name", "name:port", an IP address with or without
 * brackets, or a URL. Returns false if the entry is malformed. */
static bool parse_hosts_entry(const char *text, size_t size, struct authority *authority_out)
{
    char copy[HOST_MAX + 16];
    size_t scheme = strncasecmp(text, "http://", 7) == 0    ? 7
                    : strncasecmp(text, "https://", 8) == 0 ? 8
                                                            : 0;
    if (scheme >= size) return false;
    (void)snprintf(copy, sizeof(copy), "%.*s", (int)(size - scheme), text + scheme);
    copy[strcspn(copy, "/")] = '\0';
    bool is_bare_v6 = copy[0] != '[' && strchr(copy, ':') != strrchr(copy, ':');
    if (!is_bare_v6) return authority_parse(copy, authority_out);
    *authority_out = (struct authority){.is_v6 = true};
    (void)snprintf(authority_out->host, sizeof(authority_out->host), "%.*s", (int)HOST_MAX, copy);
    return true;
}

/* Compares two ports, treating an empty port as @default_port. */
static bool is_port(const char *given, const char *wanted, const char *default_port)
{
    return strcmp(*given == '\0' ? default_port : given, *wanted == '\0' ? default_port : wanted) ==
           0;
}

/* Returns true if @list contains @host. Ports are compared only if @default_port is not NULL. A
 * missing port then counts as @default_port. */
static bool is_listed(const struct authority *host, const char *default_port, const char *list)
{
    static const char between[] = ", \t";
    struct authority listed;
    if (list == NULL) return false;
    for (const char *at = list + strspn(list, between); *at != '\0'; at += strspn(at, between)) {
        size_t size = strcspn(at, between);
        bool is_it =
            parse_hosts_entry(at, size, &listed) && strcasecmp(listed.host, host->host) == 0;
        if (is_it && (default_port == NULL || is_port(host->port, listed.port, default_port))) {
            return true;
        }
        at += size;
    }
    return false;
}

static bool is_ours(const struct origin *origin, const struct authority *host, const char *hosts)
{
    if (strcasecmp(host->host, "localhost") == 0) return true;
    /* A proxy or a tunnel on the client's machine passes these on. DNS cannot rebind an address. */
    if (strcmp(host->host, host->is_v6 ? "::1" : "127.0.0.1") == 0) return true;
    if (is_address(host, &origin->address)) return true;
    if (is_listed(host, NULL, hosts)) return true;
    return origin->tls != NULL && tls_has_name(origin->tls, host->host);
}

/* Returns true if the Origin header ("https://host:port") names @host or a listed host. Listed
 * hosts are accepted because a proxy may rewrite the Host header. A node that uses TLS accepts only
 * https origins. */
static bool is_own_page(const struct origin *origin, const struct authority *host,
                        const char *hosts)
{
    struct authority page;
    const char *text = origin->origin;
    bool is_https = strncasecmp(text, "https://", 8) == 0;
    const char *default_port = is_https ? "443" : "80";
    if (!is_https && (origin->tls != NULL || strncasecmp(text, "http://", 7) != 0)) return false;
    if (!authority_parse(text + (is_https ? 8 : 7), &page)) return false;
    bool is_same =
        strcasecmp(page.host, host->host) == 0 && is_port(page.port, host->port, default_port);
    return is_same || is_listed(&page, default_port, hosts);
}

unsigned origin_check(const struct origin *origin, const char *hosts, char why[ORIGIN_MESSAGE_SIZE])
{
    struct authority host;
    if (origin->host == NULL || !authority_parse(origin->host, &host)) {
        (void)snprintf(why, ORIGIN_MESSAGE_SIZE, "the Host header is missing or invalid");
        return 421;
    }
    if (!is_ours(origin, &host, hosts)) {
        (void)snprintf(
            why, ORIGIN_MESSAGE_SIZE,
            "'%.120s' is not a known host name of this node. To accept it, add it to the "
            "http_hosts setting",
            host.host);
        return 421;
    }
    if (strcmp(origin->method, "GET") == 0 || strcmp(origin->method, "HEAD") == 0) return 0;
    bool is_allowed = true;
    if (origin->site != NULL) {
        is_allowed = strcmp(origin->site, "same-origin") == 0 || strcmp(origin->site, "none") == 0;
    } else if (origin->origin != NULL) {
        is_allowed = is_own_page(origin, &host, hosts);
    }
    if (is_allowed) return 0;
    const char *from = strstr(origin->origin == NULL ? "" : origin->origin, "://");
    (void)snprintf(why, ORIGIN_MESSAGE_SIZE, "the request came from another site%s%.120s%s",
                   from == NULL ? "" : ": ", from == NULL ? "" : from + 3,
                   from == NULL ? ""
                                : ". If that site is a proxy for this node, add its name to the "
                                  "http_hosts setting");
    return 403;
}
