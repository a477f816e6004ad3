#include "tests/integration/harness/ports.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/integration/harness/process.h"

#define PORT_FIRST   20000u /* the demo takes some below */
#define BLOCKS       60u
#define BLOCK_PORTS  100u
#define BLOCK_STRIDE 200u /* a node opens its HTTP port 80 behind the one that it was given */
#define LOCKS        "/tmp/kathikon-port-blocks" /* the same for all users and builds */

/* The lock ends with the process: its descriptor is never closed, and not inherited. */
static bool block_lock(unsigned block)
{
    char path[64];
    (void)snprintf(path, sizeof(path), LOCKS "/%u", block);
    int fd = open(path, O_RDONLY | O_CLOEXEC); /* it may be another user's */
    if (fd < 0) fd = open(path, O_RDONLY | O_CREAT | O_CLOEXEC, 0644);
    if (fd < 0) return false;
    if (flock(fd, LOCK_EX | LOCK_NB) == 0) return true;
    (void)close(fd);
    return false;
}

static unsigned block_take(void)
{
    if (mkdir(LOCKS, 0777) == 0) (void)chmod(LOCKS, 01777);
    unsigned block = (unsigned)getpid() % BLOCKS;
    for (unsigned tried = 0; !block_lock(block); tried++) {
        PROCESS_CHECK(tried < BLOCKS);
        block = (block + 1) % BLOCKS;
    }
    return PORT_FIRST + block * BLOCK_STRIDE;
}

static bool is_free(uint16_t port)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    PROCESS_CHECK(fd >= 0);
    bool is = bind(fd, (struct sockaddr *)&address, sizeof(address)) == 0;
    (void)close(fd);
    return is;
}

void ports_find(uint16_t *ports, unsigned count)
{
    static unsigned first;
    static unsigned next;
    if (first == 0) first = block_take();
    for (unsigned found = 0, tried = 0; found < count; tried++) {
        PROCESS_CHECK(tried < BLOCK_PORTS);
        uint16_t port = (uint16_t)(first + next);
        next = (next + 1) % BLOCK_PORTS;
        if (is_free(port)) ports[found++] = port;
    }
}
