/* tcp_counters.h - Reads the kernel's byte counters for a TCP socket. The counters include all
 * traffic since the socket was opened, even when TLS or a library does the reading and writing. */
#ifndef KTH_RPC_HTTP_TCP_COUNTERS_H
#define KTH_RPC_HTTP_TCP_COUNTERS_H

#include <stdint.h>

struct tcp_counters {
    uint64_t received;
    uint64_t acked;      /* Sent bytes that the peer has acknowledged. */
    bool is_half_closed; /* The peer has closed its sending side. */
};

struct tcp_counters tcp_counters_read(int fd);

#endif
