#include "node/peers/peers.h"

#include <stdlib.h>
#include <string.h>

#include "node/peers/peers_internal.h"
#include "raft_fsm/base/assert.h"
#include "rpc/net/status_uv.h"

/* ---- Remote nodes ---- */

static enum kth_status check_address(const struct peers_options *options,
                                     const struct peers_member *member, struct address *address_out,
                                     struct error *err)
{
    unsigned long long id = member->id;
    struct sockaddr_storage to;
    struct error why;
    if (address_parse(member->address, address_out, &why) != KTH_OK) {
        return error_set(err, why.status, "node %llu: %.200s", id, why.text);
    }
    if (address_out->port == 0) {
        return error_set(err, KTH_ERR_INVALID,
                         "node %llu: address '%.128s' has port 0; specify the node's peer port", id,
                         member->address);
    }
    if (!options->insecure && options->tls == NULL && address_numeric(address_out, &to) &&
        !address_is_loopback((struct sockaddr *)&to)) {
        return error_set(err, KTH_ERR_REFUSED,
                         "node %llu: %.64s is on another machine and the connection would not be "
                         "encrypted: set up TLS, or use --insecure on a trusted network",
                         id, member->address);
    }
    return KTH_OK;
}

/* Sets up the outbound connections to @member. The caller starts them with outbound_start(). */
static enum kth_status remote_add(struct peers *peers, const struct peers_member *member,
                                  struct error *err)
{
    struct address address;
    enum kth_status status = check_address(&peers->options, member, &address, err);
    if (status != KTH_OK) return status;
    struct remote *remote = calloc(1, sizeof(*remote));
    if (remote == NULL) return error_set(err, KTH_ERR_NOMEM, "out of memory");
    remote->id = member->id;
    for (unsigned i = 0; i < PEERS_CHANNELS; i++) {
        outbound_init(&remote->outbound[i], peers, remote, (enum net_channel)i, &address);
    }
    ring_add(&peers->remotes, &remote->link);
    return KTH_OK;
}

static void remote_remove(struct remote *remote)
{
    remote->removed = true;
    for (unsigned i = 0; i < PEERS_CHANNELS; i++) {
        outbound_stop(&remote->outbound[i]);
    }
    peers_remote_reap(remote);
}

static bool address_is(const struct remote *remote, const char *text)
{
    struct address address;
    struct error err;
    const struct address *now = &remote->outbound[0].address;
    return address_parse(text, &address, &err) == KTH_OK && address.port == now->port &&
           strcmp(address.host, now->host) == 0;
}

/* ---- The net.h interface ---- */

static void remote_start(struct peers *peers, uint64_t to, const char *address, bool is_probe)
{
    struct remote *remote = peers_remote_find(peers, to);
    struct peers_member member = {.id = to, .address = address};
    struct error err;
    if (peers->stopping) return;
    if (remote != NULL) {
        if (remote->is_probe == is_probe && address_is(remote, address)) return;
        remote_remove(remote);
    }
    if (remote_add(peers, &member, &err) != KTH_OK) {
        if (is_probe) return;
        log_throttle_write(&peers->throttle, peers_now(peers), THROTTLE_MEMBER, PEER_LOG_WARNING,
                           "event=peer_address_refused peer=%llu reason=\"%s\"",
                           (unsigned long long)to, err.text);
        return;
    }
    remote = peers_remote_find(peers, to);
    remote->is_probe = is_probe;
    outbound_start(&remote->outbound[NET_CHANNEL_RAFT]);
    if (!is_probe) outbound_start(&remote->outbound[NET_CHANNEL_BULK]);
}

static void net_dial(struct net *net, uint64_t to, const char *address)
{
    remote_start((struct peers *)net, to, address, false);
}

static void net_probe(struct net *net, uint64_t to, const char *address)
{
    remote_start((struct peers *)net, to, address, true);
}

static void net_hang_up(struct net *net, uint64_t to)
{
    struct peers *peers = (struct peers *)net;
    struct remote *remote = peers_remote_find(peers, to);
    if (peers->stopping) return;
    if (remote != NULL) remote_remove(remote);
    for (struct ring *link = peers->inbound.next; link != &peers->inbound; link = link->next) {
        struct inbound *inbound = RING_OWNER(link, struct inbound, link);
        if (inbound->member_id == to) inbound_close(inbound);
    }
}

static bool net_send(struct net *net, uint64_t to, enum net_channel channel, uint8_t *frame,
                     size_t size)
{
    struct outbound *outbound = peers_outbound_find((struct peers *)net, to, channel);
    KTH_ASSERT(frame != NULL);
    if (outbound != NULL) return outbound_send(outbound, frame, size);
    free(frame);
    return false;
}

static bool net_connected(struct net *net, uint64_t to, enum net_channel channel)
{
    struct outbound *outbound = peers_outbound_find((struct peers *)net, to, channel);
    return outbound != NULL && outbound_is_up(outbound);
}

static size_t net_queued_bytes(struct net *net, uint64_t to, enum net_channel channel)
{
    struct outbound *outbound = peers_outbound_find((struct peers *)net, to, channel);
    if (outbound == NULL || !outbound_is_up(outbound)) return 0;
    return stream_queued_bytes(&outbound->stream);
}

static const struct net_ops net_ops = {
    .dial = net_dial,
    .probe = net_probe,
    .hang_up = net_hang_up,
    .send = net_send,
    .connected = net_connected,
    .queued_bytes = net_queued_bytes,
};

/* ---- Startup ---- */

static void on_connection(void *context, int fd)
{
    inbound_accept(context, fd);
}

static enum kth_status open_port(const struct peers_options *options,
                                 struct listeners *listeners_out, struct error *err)
{
    struct address_list addresses;
    struct error why;
    enum kth_status status = address_resolve(options->listen, &addresses, &why);
    if (status == KTH_OK && !options->insecure && options->tls == NULL &&
        !address_list_is_loopback(&addresses)) {
        return error_set(
            err, KTH_ERR_REFUSED,
            "peer port: %.64s can be reached from other machines and connections would not be "
            "encrypted: set up TLS, listen on 127.0.0.1:%u, or use --insecure on a trusted network",
            options->listen, address_port((struct sockaddr *)&addresses.at[0]));
    }
    if (status == KTH_OK) status = listeners_open(&addresses, listeners_out, &why);
    if (status != KTH_OK) return error_set(err, status, "peer port: %.200s", why.text);
    return KTH_OK;
}

/* Creates the libuv handles. Call this after every step that can fail, because a handle closes
 * asynchronously and cannot simply be freed after an error. */
static void start_handles(struct peers *peers, const struct listeners *listeners)
{
    uv_loop_t *loop = peers->options.loop;
    stream_group_init(&peers->group, loop);
    deadlines_init(&peers->deadlines, loop, PEERS_TICK_MS);
    acceptor_open(&peers->acceptor, loop, listeners, on_connection, peers);
    peers->open_count = 1;
    struct ring *all = &peers->remotes;
    for (struct ring *link = all->next; link != all; link = link->next) {
        for (unsigned i = 0; i < PEERS_CHANNELS; i++) {
            outbound_start(&remote_of(link)->outbound[i]);
        }
    }
}

enum kth_status peers_start(const struct peers_options *options, struct peers **peers_out,
                            struct error *err)
{
    struct listeners listeners;
    KTH_ASSERT(options->loop != NULL);
    KTH_ASSERT(options->self_id != 0);
    struct peers *peers = calloc(1, sizeof(*peers));
    if (peers == NULL) return error_set(err, KTH_ERR_NOMEM, "out of memory");
    peers->net.ops = &net_ops;
    peers->options = *options;
    if (peers->options.connections_max == 0) {
        peers->options.connections_max = PEERS_UNIDENTIFIED_MAX;
    }
    if (peers->options.hello_ms == 0) peers->options.hello_ms = PEERS_HELLO_MS;
    peers->random = options->self_id;
    ring_init(&peers->remotes);
    ring_init(&peers->inbound);
    ring_init(&peers->unidentified_list);
    log_throttle_init(&peers->throttle, options->on_note, options->context);
    enum kth_status status = KTH_OK;
    for (uint32_t i = 0; i < options->member_count && status == KTH_OK; i++) {
        status = remote_add(peers, &options->members[i], err);
    }
    if (status == KTH_OK) status = open_port(&peers->options, &listeners, err);
    if (status != KTH_OK) {
        peers_free(peers);
        return status;
    }
    /* Do not keep these two pointers, because they point to the caller's memory. */
    peers->options.members = NULL;
    peers->options.listen = NULL;
    start_handles(peers, &listeners);
    *peers_out = peers;
    return KTH_OK;
}

struct net *peers_net(struct peers *peers)
{
    return &peers->net;
}

void peers_drop_waiting(struct peers *peers)
{
    acceptor_drop_waiting(&peers->acceptor);
}

uint16_t peers_port(const struct peers *peers)
{
    return peers->acceptor.listeners.port;
}

void peers_hello_changed(struct peers *peers)
{
    if (peers->stopping) return;
    struct ring *all = &peers->remotes;
    for (struct ring *link = all->next; link != all; link = link->next) {
        struct remote *remote = remote_of(link);
        if (!remote->removed) outbound_resend_hello(&remote->outbound[NET_CHANNEL_RAFT]);
    }
    for (struct ring *link = peers->inbound.next; link != &peers->inbound; link = link->next) {
        struct inbound *inbound = RING_OWNER(link, struct inbound, link);
        if (inbound->channel == NET_CHANNEL_RAFT) inbound_resend_hello(inbound);
    }
}

static void on_port_closed(void *context)
{
    peers_closed_one(context);
}

void peers_stop(struct peers *peers, void (*stopped)(void *context), void *context)
{
    KTH_ASSERT(!peers->stopping);
    KTH_ASSERT(stopped != NULL);
    peers->stopping = true;
    peers->stopped = stopped;
    peers->stopped_context = context;
    struct ring *all = &peers->remotes;
    for (struct ring *link = all->next; link != all; link = link->next) {
        for (unsigned i = 0; i < PEERS_CHANNELS; i++) {
            outbound_stop(&remote_of(link)->outbound[i]);
        }
    }
    for (struct ring *link = peers->inbound.next; link != &peers->inbound; link = link->next) {
        inbound_close(RING_OWNER(link, struct inbound, link));
    }
    acceptor_close(&peers->acceptor, on_port_closed);
}

void peers_flush(struct peers *peers)
{
    stream_group_flush(&peers->group);
}
