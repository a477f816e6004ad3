#include "rpc/api/access.h"

const char *access_check(const struct http_access *access, enum route_body body, bool is_client,
                         bool is_local)
{
    if (body == ROUTE_PROBE) return NULL;
    if (access->clients_only && access->encrypted && !is_client) {
        return "tls_clients = yes, so you must present a client certificate signed by the "
               "cluster's CA, and that certificate must not have expired";
    }
    if (body <= ROUTE_METRICS) return NULL;
    if (access->clients_only && !access->encrypted) {
        return "tls_clients = yes, but this port does not use TLS, so it serves only metrics and "
               "probes. Set http_tls = yes to enable the API";
    }
    if (!access->local_only || is_local) return NULL;
    return "clients on other machines can access only metrics and health probes, because this "
           "node's listen_client setting contains only loopback addresses";
}

bool access_uses_certificate(bool clients_only, enum route_body body, bool has_authorization)
{
    if (body == ROUTE_PROBE) return false;
    return clients_only || (body != ROUTE_OPEN && !has_authorization);
}
