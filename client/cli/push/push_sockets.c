#include "client/cli/push/push_sockets.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/param.h>
#include <sys/socket.h>

#define UNANSWERED_MIN 2 /* The answer to the latest packet may be in flight. */

void push_sockets_add(struct push_sockets *sockets, int descriptor)
{
    sockets->descriptors[sockets->count++ % PUSH_SOCKETS_MAX] = descriptor;
}

/* Returns the local port of a socket, or -1 if the socket is closed. */
static long local_port_of(int descriptor)
{
    struct sockaddr_in6 address = {0}; /* An IPv4 address has its port in the same place. */
    socklen_t size = sizeof address;
    if (getsockname(descriptor, (struct sockaddr *)&address, &size) != 0) return -1;
    return ntohs(address.sin6_port);
}

uint32_t push_sockets_silence_ms(const struct push_sockets *sockets, long local_port)
{
    for (size_t i = 1; i <= MIN(sockets->count, PUSH_SOCKETS_MAX); i++) {
        int descriptor = sockets->descriptors[(sockets->count - i) % PUSH_SOCKETS_MAX];
        struct tcp_info tcp = {0};
        socklen_t size = sizeof tcp;
        if (local_port_of(descriptor) != local_port) continue;
        if (getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &tcp, &size) != 0) continue;
        int unanswered = tcp.tcpi_retransmits + tcp.tcpi_probes;
        return unanswered >= UNANSWERED_MIN ? tcp.tcpi_last_ack_recv : 0;
    }
    return 0;
}
