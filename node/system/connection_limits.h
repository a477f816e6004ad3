/* connection_limits.h - Derives the ports' connection limits from memory and open files. */
#ifndef KTH_NODE_SYSTEM_CONNECTION_LIMITS_H
#define KTH_NODE_SYSTEM_CONNECTION_LIMITS_H

#include <stdint.h>

/* File descriptors reserved for files and peers. Links to the leader share them only if the limit on
 * open files is too low for a separate reserve. */
#define FDS_RESERVED 256u

#define HTTP_CONNECTIONS_MIN 4096u
#define HTTP_CONNECTIONS_MAX 32768u
/* If descriptors remain, this many more sockets may wait for a TLS handshake. A storm would overflow
 * the kernel's backlog of a full node, and the kernel would then drop health probes. */
#define HTTP_SPARE_SOCKETS_MAX 16384u

struct connection_limits {
    uint64_t clients;
    uint64_t http; /* 0 if there is no HTTP port. */
};

/* Returns the number of HTTP connections for a machine with @memory_bytes. */
uint64_t connection_limits_http(uint64_t memory_bytes);

/* Returns the number of file descriptors that a node with @limits needs. */
uint64_t connection_limits_fds(struct connection_limits limits);

/* Returns @wanted, reduced to fit in @fds descriptors, which must be more than FDS_RESERVED. */
struct connection_limits connection_limits_fit(struct connection_limits wanted, uint64_t fds);

#endif
