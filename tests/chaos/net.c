#include "tests/chaos/net.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "raft_fsm/base/assert.h"
#include "tests/chaos/packet.h"
#include "tests/integration/harness/process.h"
#include "tests/support/prng.h"

#define MTU         9000 /* fewer packets than on a real network: less to do for this machine */
#define WAITING_MAX 16384u

struct waiting { /* a packet that comes later */
    uint64_t due_us;
    uint64_t order;
    unsigned to;
    size_t size;
    uint8_t *bytes;
};

struct link {
    struct net_trouble trouble;
    bool reset;
    uint64_t free_us; /* with a rate: when it can take the next packet */
};

struct net {
    unsigned places;
    int namespaces[NET_PLACES_MAX];
    int tuns[NET_PLACES_MAX];
    pthread_t thread;
    pthread_mutex_t lock; /* guards what follows */
    bool stop;
    struct link links[NET_PLACES_MAX][NET_PLACES_MAX];
    struct prng prng;
    struct waiting *heap; /* WAITING_MAX, the next one first */
    unsigned heap_count;
    uint64_t order;
    uint64_t resets;
};

/* ---- Making places ---- */

void net_host(unsigned place, char host[NET_HOST_TEXT])
{
    (void)snprintf(host, NET_HOST_TEXT, "10.77.0.%u", place + 1);
}

static bool interface_set(int fd, const char *name, int flags, const char *host)
{
    struct ifreq request = {.ifr_flags = 0};
    struct sockaddr_in address = {.sin_family = AF_INET};
    (void)snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", name);
    if (host != NULL) {
        address.sin_addr.s_addr = inet_addr(host);
        memcpy(&request.ifr_addr, &address, sizeof(address));
        if (ioctl(fd, SIOCSIFADDR, &request) != 0) return false;
        address.sin_addr.s_addr = inet_addr("255.255.255.0");
        memcpy(&request.ifr_netmask, &address, sizeof(address));
        if (ioctl(fd, SIOCSIFNETMASK, &request) != 0) return false;
        request.ifr_mtu = MTU;
        if (ioctl(fd, SIOCSIFMTU, &request) != 0) return false;
        request.ifr_qlen = 1000;
        if (ioctl(fd, SIOCSIFTXQLEN, &request) != 0) return false;
    }
    request.ifr_flags = (short)flags;
    return ioctl(fd, SIOCSIFFLAGS, &request) == 0;
}

/* An interface in the namespace that this thread is in; -1: none. */
static int tun_make(unsigned place)
{
    char host[NET_HOST_TEXT];
    struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI};
    int tun = open("/dev/net/tun", O_RDWR | O_CLOEXEC | O_NONBLOCK);
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    (void)snprintf(request.ifr_name, sizeof(request.ifr_name), "kth0");
    net_host(place, host);
    bool ok = tun >= 0 && fd >= 0 && ioctl(tun, TUNSETIFF, &request) == 0 &&
              interface_set(fd, "lo", IFF_UP, NULL) && interface_set(fd, "kth0", IFF_UP, host);
    if (fd >= 0) (void)close(fd);
    if (ok) return tun;
    if (tun >= 0) (void)close(tun);
    return -1;
}

/* In a thread of its own: an ordinary user who has left the machine's namespace cannot go back. NULL: none. */
static void *places_make(void *context)
{
    struct net *net = context;
    for (unsigned i = 0; i < net->places; i++) {
        if (unshare(CLONE_NEWNET) != 0) return NULL;
        net->namespaces[i] = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
        net->tuns[i] = tun_make(i);
        if (net->namespaces[i] < 0 || net->tuns[i] < 0) return NULL;
    }
    return net;
}

/* ---- Packets in flight ---- */

static bool before(const struct waiting *a, const struct waiting *b)
{
    return a->due_us < b->due_us || (a->due_us == b->due_us && a->order < b->order);
}

static void heap_add(struct net *net, const struct waiting *packet)
{
    unsigned at = net->heap_count++;
    while (at > 0 && before(packet, &net->heap[(at - 1) / 2])) {
        net->heap[at] = net->heap[(at - 1) / 2];
        at = (at - 1) / 2;
    }
    net->heap[at] = *packet;
}

static struct waiting heap_take(struct net *net)
{
    struct waiting first = net->heap[0];
    struct waiting last = net->heap[--net->heap_count];
    unsigned at = 0;
    for (;;) {
        unsigned child = 2 * at + 1;
        if (child >= net->heap_count) break;
        if (child + 1 < net->heap_count && before(&net->heap[child + 1], &net->heap[child])) {
            child++;
        }
        if (!before(&net->heap[child], &last)) break;
        net->heap[at] = net->heap[child];
        at = child;
    }
    net->heap[at] = last;
    return first;
}

static void hand_on(struct net *net, unsigned to, const uint8_t *bytes, size_t size)
{
    /* An interface that cannot take it loses it, as they do. */
    ssize_t written = write(net->tuns[to], bytes, size);
    (void)written;
}

static void hand_on_later(struct net *net, unsigned to, uint64_t due_us, const uint8_t *bytes,
                          size_t size)
{
    if (net->heap_count == WAITING_MAX) return;
    struct waiting packet = {
        .due_us = due_us, .order = ++net->order, .to = to, .size = size, .bytes = malloc(size)};
    KTH_ASSERT(packet.bytes != NULL);
    memcpy(packet.bytes, bytes, size);
    heap_add(net, &packet);
}

/* When a packet on this link arrives. */
static uint64_t arrival(struct net *net, struct link *link, size_t size, uint64_t now)
{
    const struct net_trouble *trouble = &link->trouble;
    uint64_t due = now + trouble->delay_ms * 1000ull;
    if (trouble->jitter_ms > 0) due += prng_below(&net->prng, trouble->jitter_ms * 1000ull);
    if (prng_percent(&net->prng, trouble->late_percent)) due += trouble->late_ms * 1000ull;
    if (trouble->bytes_per_s > 0) {
        if (link->free_us < now) link->free_us = now;
        link->free_us += size * 1000000ull / trouble->bytes_per_s;
        if (due < link->free_us) due = link->free_us;
    }
    return due;
}

static void route(struct net *net, unsigned from, uint8_t *bytes, size_t size)
{
    unsigned to;
    if (!packet_target(bytes, size, &to) || to == 0 || to > net->places) return;
    to--;
    struct link *link = &net->links[from][to];
    if (link->trouble.cut || prng_percent(&net->prng, link->trouble.loss_percent)) return;
    bool reset = link->reset || prng_percent(&net->prng, link->trouble.reset_percent);
    if (reset && packet_make_reset(bytes, &size)) {
        link->reset = false;
        net->resets++;
    }
    unsigned copies = prng_percent(&net->prng, link->trouble.double_percent) ? 2 : 1;
    uint64_t now = now_ns() / 1000;
    for (unsigned i = 0; i < copies; i++) {
        uint64_t due = arrival(net, link, size, now);
        if (due <= now) {
            hand_on(net, to, bytes, size);
        } else {
            hand_on_later(net, to, due, bytes, size);
        }
    }
}

static int until_next_ms(const struct net *net)
{
    if (net->heap_count == 0) return 100;
    uint64_t now = now_ns() / 1000;
    uint64_t due = net->heap[0].due_us;
    uint64_t ms = due <= now ? 0 : (due - now + 999) / 1000;
    return ms > 100 ? 100 : (int)ms;
}

static void *switch_run(void *argument)
{
    static uint8_t bytes[MTU + 100];
    struct net *net = argument;
    struct pollfd fds[NET_PLACES_MAX];
    for (unsigned i = 0; i < net->places; i++) {
        fds[i] = (struct pollfd){.fd = net->tuns[i], .events = POLLIN};
    }
    (void)pthread_mutex_lock(&net->lock);
    while (!net->stop) {
        int wait_ms = until_next_ms(net);
        (void)pthread_mutex_unlock(&net->lock);
        (void)poll(fds, net->places, wait_ms);
        (void)pthread_mutex_lock(&net->lock);
        while (net->heap_count > 0 && net->heap[0].due_us <= now_ns() / 1000) {
            struct waiting packet = heap_take(net);
            hand_on(net, packet.to, packet.bytes, packet.size);
            free(packet.bytes);
        }
        for (unsigned i = 0; i < net->places; i++) {
            for (unsigned turns = 0; turns < 64; turns++) {
                ssize_t size = read(net->tuns[i], bytes, sizeof(bytes));
                if (size <= 0) break;
                route(net, i, bytes, (size_t)size);
            }
        }
    }
    (void)pthread_mutex_unlock(&net->lock);
    return NULL;
}

/* ---- The whole ---- */

static void places_close(struct net *net)
{
    for (unsigned i = 0; i < net->places; i++) {
        if (net->tuns[i] >= 0) (void)close(net->tuns[i]);
        if (net->namespaces[i] >= 0) (void)close(net->namespaces[i]);
    }
}

struct net *net_new(unsigned places, uint64_t seed, const char **why_out)
{
    KTH_ASSERT(places <= NET_PLACES_MAX);
    struct net *net = calloc(1, sizeof(*net));
    KTH_ASSERT(net != NULL);
    net->places = places;
    for (unsigned i = 0; i < places; i++) {
        net->tuns[i] = net->namespaces[i] = -1;
    }
    *why_out = "no network namespace, or no /dev/net/tun";
    pthread_t maker;
    void *made = NULL;
    KTH_ASSERT(pthread_create(&maker, NULL, places_make, net) == 0);
    KTH_ASSERT(pthread_join(maker, &made) == 0);
    if (made == NULL || !net_enter(net, 0)) {
        places_close(net);
        free(net);
        return NULL;
    }
    prng_init(&net->prng, seed);
    net->heap = calloc(WAITING_MAX, sizeof(*net->heap));
    KTH_ASSERT(net->heap != NULL);
    KTH_ASSERT(pthread_mutex_init(&net->lock, NULL) == 0);
    KTH_ASSERT(pthread_create(&net->thread, NULL, switch_run, net) == 0);
    return net;
}

void net_free(struct net *net)
{
    if (net == NULL) return;
    (void)pthread_mutex_lock(&net->lock);
    net->stop = true;
    (void)pthread_mutex_unlock(&net->lock);
    (void)pthread_join(net->thread, NULL);
    while (net->heap_count > 0) {
        free(net->heap[--net->heap_count].bytes);
    }
    (void)pthread_mutex_destroy(&net->lock);
    places_close(net);
    free(net->heap);
    free(net);
}

bool net_enter(const struct net *net, unsigned place)
{
    return setns(net->namespaces[place], CLONE_NEWNET) == 0;
}

void net_link(struct net *net, unsigned from, unsigned to, const struct net_trouble *trouble)
{
    KTH_ASSERT(from < net->places && to < net->places);
    (void)pthread_mutex_lock(&net->lock);
    net->links[from][to].trouble = *trouble;
    (void)pthread_mutex_unlock(&net->lock);
}

void net_cut(struct net *net, unsigned from, unsigned to)
{
    net_link(net, from, to, &(struct net_trouble){.cut = true});
}

void net_heal(struct net *net)
{
    (void)pthread_mutex_lock(&net->lock);
    memset(net->links, 0, sizeof(net->links));
    (void)pthread_mutex_unlock(&net->lock);
}

void net_reset(struct net *net, unsigned from, unsigned to)
{
    (void)pthread_mutex_lock(&net->lock);
    net->links[from][to].reset = true;
    (void)pthread_mutex_unlock(&net->lock);
}

uint64_t net_resets(struct net *net)
{
    (void)pthread_mutex_lock(&net->lock);
    uint64_t resets = net->resets;
    (void)pthread_mutex_unlock(&net->lock);
    return resets;
}
