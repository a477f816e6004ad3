/* ports.h - Reserves loopback ports for one of many parallel tests.
 *
 * Searching for a free port is not enough, because another test could take a killed node's port
 * before the node restarts. Each program therefore locks a block of ports while it runs, as
 * shell/common.sh does. The blocks are below the ephemeral port range. */
#ifndef KTH_TESTS_INTEGRATION_HARNESS_PORTS_H
#define KTH_TESTS_INTEGRATION_HARNESS_PORTS_H

#include <stdint.h>

/* Fills @ports with @count ports on which nobody listens. One comes again only after all others of the block. */
void ports_find(uint16_t *ports, unsigned count);

#endif
