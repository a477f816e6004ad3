/* origin.h - Protects against cross-site request forgery (CSRF) and DNS rebinding.
 *
 * Any web page can make a browser send a request to 127.0.0.1, with the user's cookies and
 * certificates attached. The server recognizes such requests by three headers that a page cannot
 * set: Host, Origin and Sec-Fetch-Site.
 *
 * - Host must name this node. Accepted names are the address that the client connected to,
 *   `localhost` and its addresses, the names in the node's certificate, and the listed names.
 *   Without this check, a page whose domain resolves to this node (DNS rebinding) could read
 *   everything. The port is ignored, because proxies and port forwarding change it.
 * - A request other than GET or HEAD must come from a page on the same host, from a page on a
 *   listed host, or from a client that is not a browser.
 *
 * Clients other than browsers send neither Origin nor Sec-Fetch-Site, so they pass the second
 * check. This module has no state and is thread-safe. */
#ifndef KTH_RPC_HTTP_ORIGIN_H
#define KTH_RPC_HTTP_ORIGIN_H

#include <sys/socket.h>

#include "rpc/net/tls.h"

struct origin {
    const char *method;
    const char *host; /* The Host, Origin and Sec-Fetch-Site headers; NULL if absent. */
    const char *origin;
    const char *site;
    struct sockaddr_storage address; /* The local address that the client connected to. */
    const struct tls *tls;           /* Provides the certificate's names; NULL for plain HTTP. */
};

#define ORIGIN_MESSAGE_SIZE 256u

/* Checks where a request comes from. Returns 0 if the request is allowed. Otherwise returns the
 * HTTP status, 421 or 403, and writes an error message to @why.
 *
 * @hosts is the http_hosts setting: names and addresses separated by commas or whitespace. It
 * may be NULL or empty. An entry needs a ":port" suffix if its pages are served on a non-default
 * port. */
unsigned origin_check(const struct origin *origin, const char *hosts,
                      char why[ORIGIN_MESSAGE_SIZE]);

#endif
