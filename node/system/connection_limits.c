#include "node/system/connection_limits.h"

#define MEMORY_PER_CONNECTION (256u * 1024)

/* Besides its clients' sockets, the HTTP port needs descriptors for closing sockets (3/32 of the
 * connections), daemons (1/64) and internal connections. A small port takes two descriptors per
 * connection. A large port takes an extra eighth and INTERNAL_FDS, because the number of access
 * tokens, which have the internal connections, stops growing. */
#define SMALL_PORT_FDS (2u * HTTP_CONNECTIONS_MIN)
#define INTERNAL_FDS   1536u

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

uint64_t connection_limits_http(uint64_t memory_bytes)
{
    uint64_t count = smaller(memory_bytes / MEMORY_PER_CONNECTION, HTTP_CONNECTIONS_MAX);
    return count < HTTP_CONNECTIONS_MIN ? HTTP_CONNECTIONS_MIN : count;
}

uint64_t connection_limits_fds(struct connection_limits limits)
{
    uint64_t http = limits.http + limits.http / 8 + INTERNAL_FDS;
    if (http < SMALL_PORT_FDS) http = SMALL_PORT_FDS;
    return FDS_RESERVED + limits.clients + (limits.http == 0 ? 0 : http);
}

struct connection_limits connection_limits_fit(struct connection_limits wanted, uint64_t fds)
{
    if (fds >= connection_limits_fds(wanted)) return wanted;
    uint64_t left = fds - FDS_RESERVED;
    /* The client port goes first, but leaves up to a quarter of the descriptors to the HTTP port. */
    uint64_t kept = wanted.http == 0 ? 0 : smaller(left / 4, SMALL_PORT_FDS);
    uint64_t clients = smaller(wanted.clients, left - kept);
    left -= clients;
    uint64_t http = left < SMALL_PORT_FDS ? left / 2 + 1 : (left - INTERNAL_FDS) / 9 * 8;
    return (struct connection_limits){.clients = clients, .http = smaller(wanted.http, http)};
}
