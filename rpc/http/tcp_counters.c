#include "rpc/http/tcp_counters.h"

#include <linux/tcp.h> /* glibc's netinet/tcp.h lacks these fields and conflicts with it. */
#include <netinet/in.h>
#include <sys/socket.h>

#define CLOSE_WAIT 8 /* TCP_CLOSE_WAIT in netinet/tcp.h. */

struct tcp_counters tcp_counters_read(int fd)
{
    struct tcp_info info = {0};
    socklen_t size = sizeof(info);
    (void)getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size);
    return (struct tcp_counters){.received = info.tcpi_bytes_received,
                                 .acked = info.tcpi_bytes_acked,
                                 .is_half_closed = info.tcpi_state == CLOSE_WAIT};
}
