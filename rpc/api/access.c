#include "rpc/api/access.h"

const char *access_check(const struct http_access *access, enum route_body body, bool is_client,
                         bool is_local)
{
    if (body == ROUTE_PROBE) return NULL;
    if (access->clients_only && access->encrypted && !is_client) {
        return "tls_clients = yes: show a client's certificate of the cluster's authority";
    }
    if (body <= ROUTE_METRICS) return NULL;
    if (access->clients_only && !access->encrypted) {
        return "tls_clients = yes, and this port is not encrypted: it answers metrics and probes "
               "alone, unless http_tls = yes";
    }
    if (!access->local_only || is_local) return NULL;
    return "listen_client is on the node's own machine alone, so other machines get metrics and "
           "probes and nothing else";
}
