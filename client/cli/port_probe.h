/* port_probe.h - Detects the protocol of a port that did not complete the client handshake. */
#ifndef KTH_CLIENT_CLI_PORT_PROBE_H
#define KTH_CLIENT_CLI_PORT_PROBE_H

#include <stdint.h>

enum port_protocol {
    PORT_SILENT,  /* Nothing is listening, or the probe timed out. */
    PORT_CLOSES,  /* Closes the connection without a response, as a peer port does. */
    PORT_CLIENTS, /* A client port without TLS. */
    PORT_TLS,
    PORT_HTTP,
};

/* Sends an HTTP request to the port, and returns the protocol that the port's reaction
 * indicates. */
enum port_protocol port_probe(const char *host, uint16_t port, uint32_t timeout_ms);

#endif
