/* stats.h - The HTTP port's usage of its limits. The HTTP thread writes these numbers, and any
 * thread may read them. */
#ifndef KTH_RPC_HTTP_STATS_H
#define KTH_RPC_HTTP_STATS_H

#include <stdint.h>

enum http_limit {
    HTTP_LIMIT_CONNECTIONS,
    HTTP_LIMIT_REQUESTS,
    HTTP_LIMIT_LONG_POLLS,
    HTTP_LIMIT_MEMORY,
    /* The application enforces the remaining limits. */
    HTTP_LIMIT_ACCESS_TOKENS,
    HTTP_LIMIT_POOLED_SESSIONS,
    HTTP_LIMITS,
};

struct http_stats {
    /* The server updates these five numbers whenever it checks its timeouts. */
    _Atomic uint32_t connections;
    _Atomic uint32_t connections_max;
    _Atomic uint32_t handshakes_waiting;
    _Atomic uint32_t long_polls;
    _Atomic uint32_t long_polls_max;
    _Atomic uint64_t reached[HTTP_LIMITS]; /* How often each limit has affected a client. */
};

#endif
