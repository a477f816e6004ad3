#include "client/cli/sandbox/configuration.h"

#include <ifaddrs.h>
#include <string.h>

#include "client/cli/sandbox/ports.h"

#define HOSTS_MAX 64u /* So many addresses fit in one setting. */

/* A node accepts the address that a request has reached as its Host header. Behind the proxy, that is
 * always the loopback address, so this lists the machine's other addresses. */
static void hosts_print(const char *host, FILE *file)
{
    struct ifaddrs *list = NULL;
    unsigned count = 0;
    (void)fprintf(file, "http_hosts = %s", host);
    if (getifaddrs(&list) != 0) list = NULL;
    for (const struct ifaddrs *at = list; at != NULL && count < HOSTS_MAX; at = at->ifa_next) {
        char text[ADDRESS_SHOW_MAX];
        if (at->ifa_addr == NULL || address_size(at->ifa_addr) == 0) continue;
        if (address_is_loopback(at->ifa_addr)) continue;
        const char *port = strrchr(address_show(at->ifa_addr, text), ':');
        (void)fprintf(file, " %.*s", (int)(port - text), text);
        count++;
    }
    if (list != NULL) freeifaddrs(list);
    (void)fputc('\n', file);
}

void sandbox_configuration_print(const struct sandbox *sandbox, const struct sandbox_node *node,
                                 FILE *file)
{
    const struct sandbox_options *options = &sandbox->options;
    const char *settings = options->settings;
    (void)fprintf(file, "node_id = %u\n", node->id);
    (void)fprintf(file, "listen_client = " PORTS_HOST ":%hu\n", node->ports[SANDBOX_CLIENT]);
    (void)fprintf(file, "listen_http = " PORTS_HOST ":%hu\nmembers =", node->ports[SANDBOX_HTTP]);
    for (unsigned i = 0; i < SANDBOX_NODES; i++) {
        (void)fprintf(file, " %u=" PORTS_HOST ":%hu", i + 1, sandbox->nodes[i].ports[SANDBOX_PEER]);
    }
    (void)fputc('\n', file);
    if (options->is_proxied) { /* Otherwise, a redirect to the leader would bypass the proxy. */
        (void)fprintf(file, "advertise_client = " PORTS_HOST ":%hu\n",
                      node->public_ports[SANDBOX_CLIENT]);
    }
    /* A node rejects a key that is set twice. The first two defaults shorten the startup, but a
     * test with faults should meet the election timeout of production. */
    if (strstr(settings, "segment_size") == NULL) (void)fputs("segment_size = 8M\n", file);
    if (strstr(settings, "election_timeout") == NULL && !options->is_proxied) {
        (void)fputs("election_timeout = 300\n", file);
    }
    if (strstr(settings, "http_hosts") == NULL && options->host != NULL) {
        hosts_print(options->host, file);
    }
    /* A sandbox needs no credentials, even if --host lets other machines reach it. */
    if (strstr(settings, "insecure") == NULL && options->host != NULL) {
        (void)fputs("insecure = yes\n", file);
    }
    (void)fprintf(file, "%s\n", settings);
}
