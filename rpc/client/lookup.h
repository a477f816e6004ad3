/* lookup.h - the addresses of a host's name, asked for in a thread of its own.
 *
 * getaddrinfo() blocks for as long as a name server likes. Here it does so where nobody waits for it: the
 * asker polls a descriptor, and may drop the look-up at any time; its thread then ends by itself. At most
 * LOOKUPS_MAX of them are on their way in one process. Any thread; one owner for each look-up. */
#ifndef KTH_RPC_CLIENT_LOOKUP_H
#define KTH_RPC_CLIENT_LOOKUP_H

#include <netdb.h>
#include <stdbool.h>
#include <stdint.h>

#define LOOKUPS_MAX 32u

struct lookup;

/* NULL: it cannot begin, and @why_out says why (fixed text). @host is copied. */
struct lookup *lookup_start(const char *host, uint16_t port, const char **why_out);

/* Readable once it is over; belongs to the look-up. */
int lookup_fd(const struct lookup *lookup);

/* False: not over yet. @code_out: 0, or what gai_strerror() takes. The addresses are the caller's then,
 * for freeaddrinfo(). */
bool lookup_take(struct lookup *lookup, int *code_out, struct addrinfo **addresses_out);

/* NULL is fine. */
void lookup_drop(struct lookup *lookup);

#endif
