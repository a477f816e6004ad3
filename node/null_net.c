#include "node/null_net.h"

#include <stdlib.h>

/* These stubs ignore their parameters. */
#pragma GCC diagnostic ignored "-Wunused-parameter"

static void no_dial(struct net *net, uint64_t to, const char *address)
{
}

static void no_hang_up(struct net *net, uint64_t to)
{
}

static bool no_send(struct net *net, uint64_t to, enum net_channel channel, uint8_t *frame,
                    size_t size)
{
    free(frame);
    return false;
}

static bool no_connected(struct net *net, uint64_t to, enum net_channel channel)
{
    return false;
}

static size_t no_queued_bytes(struct net *net, uint64_t to, enum net_channel channel)
{
    return 0;
}

static const struct net_ops ops = {
    .dial = no_dial,
    .probe = no_dial,
    .hang_up = no_hang_up,
    .send = no_send,
    .connected = no_connected,
    .queued_bytes = no_queued_bytes,
};

struct net *null_net(void)
{
    static struct net none = {.ops = &ops};
    return &none;
}
