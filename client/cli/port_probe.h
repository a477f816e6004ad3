/* port_probe.h - what speaks at a port that does not greet clients as a node does. */
#ifndef KTH_CLIENT_CLI_PORT_PROBE_H
#define KTH_CLIENT_CLI_PORT_PROBE_H

#include <stdint.h>

enum port_speaks {
    PORT_SILENT,  /* nobody listens, or nothing comes in time */
    PORT_CLOSES,  /* without a word, as the port for other nodes does */
    PORT_CLIENTS, /* as it should, without TLS */
    PORT_TLS,
    PORT_HTTP,
};

/* Asks in HTTP, to which each of them has an answer of its own. */
enum port_speaks port_ask(const char *host, uint16_t port, uint32_t timeout_ms);

#endif
