/* lookup.h - Asynchronous DNS resolution on a separate thread.
 *
 * getaddrinfo() can block for as long as the name server takes, so it runs on a detached thread
 * while the caller polls a descriptor. The caller may drop a lookup at any time, and the thread
 * then cleans up after itself. A process runs at most LOOKUPS_MAX lookups at once. Once half of
 * them are in use, a name whose dropped lookup still hangs gets no further lookup, so that retries
 * cannot crowd out other names. An IP address needs no thread. Any thread may start a lookup, but
 * each lookup has one owner.
 *
 * A successful lookup updates the name's last known addresses, even if it was dropped. */
#ifndef KTH_RPC_NET_DNS_LOOKUP_H
#define KTH_RPC_NET_DNS_LOOKUP_H

#include <netdb.h>
#include <stdint.h>

#include "rpc/net/dns/last_known.h"

#define LOOKUPS_MAX    128u
#define LOOKUP_WAIT_MS 100u /* How long a caller waits before it uses the last known addresses. */

struct lookup;

/* Starts resolving @host, which is copied. On failure, returns NULL and sets @why_out to a static
 * message. */
struct lookup *lookup_start(const char *host, uint16_t port, const char **why_out);

/* Returns a descriptor that becomes readable when the lookup finishes. The lookup owns it. */
int lookup_fd(const struct lookup *lookup);

/* Returns false if the lookup is still running. Otherwise sets @code_out to 0 or a gai_strerror()
 * code. With 0, @addresses_out receives at least one address. */
bool lookup_take(const struct lookup *lookup, int *code_out, struct host_addresses *addresses_out);

/* Releases the lookup, whether or not it has finished. Accepts NULL. */
void lookup_drop(struct lookup *lookup);

/* Resolves a name in the background, so that it has last known addresses before it is needed. Does
 * nothing for an IP address. */
void lookup_prefetch(const struct address *name);

#endif
