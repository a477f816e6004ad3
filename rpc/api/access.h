/* access.h - Decides which clients may use the HTTP port. The HTTP port must not bypass the
 * restrictions of the client port, which may listen only on loopback or require client
 * certificates. */
#ifndef KTH_RPC_API_ACCESS_H
#define KTH_RPC_API_ACCESS_H

#include "rpc/api/routes.h"

struct http_access {
    bool clients_only; /* Client certificates are required (tls_clients). */
    bool local_only;   /* The client port listens only on loopback. */
    bool encrypted;    /* The HTTP port uses TLS. */
};

/* Checks whether a client may use a route of kind @body. Returns NULL if access is allowed, and an
 * error message otherwise. @is_client means that the client presented a trusted certificate.
 * @is_local means that the client connected to a loopback address. */
const char *access_check(const struct http_access *access, enum route_body body, bool is_client,
                         bool is_local);

/* Returns true if a client's certificate can decide the outcome of a request for a route of kind
 * @body, either because the port requires a certificate or because it identifies the user. */
bool access_uses_certificate(bool clients_only, enum route_body body, bool has_authorization);

#endif
