#include "client/cli/sandbox/ports.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static struct sockaddr_in loopback(uint16_t port)
{
    return (struct sockaddr_in){
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
}

uint16_t port_reserve(void)
{
    struct sockaddr_in address = loopback(0);
    socklen_t size = sizeof(address);
    int on = 1;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool is_bound = fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) == 0 &&
                    bind(fd, (struct sockaddr *)&address, size) == 0 &&
                    getsockname(fd, (struct sockaddr *)&address, &size) == 0;
    return is_bound ? ntohs(address.sin_port) : 0;
}

bool port_listen(const char *host, uint16_t port, struct listeners *listeners_out,
                 struct error *err)
{
    char text[2 * ADDRESS_TEXT_MAX];
    struct address_list list;
    if (host == NULL) host = PORTS_HOST;
    bool needs_brackets = host[0] != '[' && strchr(host, ':') != strrchr(host, ':');
    (void)snprintf(text, sizeof(text), PORTS_HOST ":%hu %s%s%s:%hu", port,
                   needs_brackets ? "[" : "", host, needs_brackets ? "]" : "", port);
    return address_resolve(text, &list, err) == KTH_OK &&
           listeners_open(&list, listeners_out, err) == KTH_OK;
}

int port_connect(uint16_t port, int flags)
{
    struct sockaddr_in address = loopback(port);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | flags, 0);
    if (fd < 0) return -1;
    if (connect(fd, (struct sockaddr *)&address, sizeof(address)) == 0) return fd;
    if (errno == EINPROGRESS) return fd;
    (void)close(fd);
    return -1;
}
