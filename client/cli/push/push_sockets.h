/* push_sockets.h - Dead peer detection for the socket of one connection.
 *
 * TCP keepalive alone misses a host that never acknowledged the request. TCP_USER_TIMEOUT would also
 * drop a busy server that has yet to read a large request. So the worker reads TCP's own counters. */
#ifndef KTH_CLIENT_CLI_PUSH_PUSH_SOCKETS_H
#define KTH_CLIENT_CLI_PUSH_PUSH_SOCKETS_H

#include <stddef.h>
#include <stdint.h>

#define PUSH_SOCKETS_MAX 8u

/* A ring of the latest sockets. libcurl tries several addresses at once, and during a transfer it
 * reveals only the local port of the socket that connected. */
struct push_sockets {
    int descriptors[PUSH_SOCKETS_MAX];
    size_t count;
};

void push_sockets_add(struct push_sockets *sockets, int descriptor);

/* Returns the time since the last acknowledgment on the socket with @local_port, if the peer is
 * ignoring retransmissions or probes. Otherwise, returns 0. */
uint32_t push_sockets_silence_ms(const struct push_sockets *sockets, long local_port);

#endif
