/* traffic.h - Reads the kernel's byte counters for a TCP socket. The counters include all traffic
 * since the socket was opened, even when TLS or a library does the reading and writing. */
#ifndef KTH_RPC_HTTP_TRAFFIC_H
#define KTH_RPC_HTTP_TRAFFIC_H

#include <stdint.h>

struct traffic {
    uint64_t received;
    uint64_t acked; /* Sent bytes that the peer has acknowledged. */
};

struct traffic traffic_of(int fd);

#endif
