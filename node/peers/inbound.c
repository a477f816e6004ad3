#include "node/peers/peers_internal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raft_fsm/base/assert.h"

#define UNIDENTIFIED_BYTES_MAX (16u * 1024)
/* Size limit of the send queue. It is small because this node sends only hellos on inbound
 * connections. */
#define QUEUE_BYTES          (64u * 1024)
#define KEEPALIVE_S          15u
#define DUPLICATE_WARNING_MS 60000u

static_assert(sizeof(struct inbound) + PEER_HEADER_BYTES + PEER_HELLO_BYTES_MAX <
                  UNIDENTIFIED_BYTES_MAX,
              "an unidentified connection must stay small");

static void leave_unidentified_list(struct inbound *inbound)
{
    if (ring_is_empty(&inbound->unidentified)) return;
    KTH_ASSERT(inbound->peers->unidentified_count > 0);
    ring_remove(&inbound->unidentified);
    inbound->peers->unidentified_count--;
}

static void log_rejection(struct inbound *inbound, int level, const char *reason)
{
    struct peers *peers = inbound->peers;
    struct sockaddr_storage from;
    char text[ADDRESS_SHOW_MAX];
    stream_peer(&inbound->stream, &from);
    log_throttle_write(&peers->throttle, peers_now(peers),
                       inbound->member_id == 0 ? THROTTLE_UNIDENTIFIED : THROTTLE_MEMBER, level,
                       "event=peer_refused peer=%llu from=%s reason=\"%s\"",
                       (unsigned long long)inbound->member_id,
                       address_show((struct sockaddr *)&from, text), reason);
}

static void on_closed(struct stream *stream, const struct error *why)
{
    struct inbound *inbound = stream->options.context;
    struct peers *peers = inbound->peers;
    if (!peers->stopping && why->status != KTH_OK) {
        log_throttle_write(&peers->throttle, peers_now(peers), THROTTLE_DEBUG, PEER_LOG_DEBUG,
                           "event=peer_left peer=%llu heard=%s reason=\"%s\"",
                           (unsigned long long)inbound->member_id, inbound->received ? "yes" : "no",
                           why->text);
    }
    leave_unidentified_list(inbound);
    deadline_cancel(&inbound->deadline);
    frame_reader_release(&inbound->reader);
    ring_remove(&inbound->link);
    if (inbound->member_id != 0) peers_check_gone(peers, inbound->member_id);
    free(inbound);
    peers_closed_one(peers);
}

static void on_due(struct deadline *deadline)
{
    struct inbound *inbound = RING_OWNER(deadline, struct inbound, deadline);
    /* Warn only if the peer sent data and the connection is still open. A connection that sent
     * nothing is just a port check, and a rejected connection has already been logged. */
    bool should_warn = inbound->received && inbound->stream.state == STREAM_OPEN;
    log_rejection(inbound, should_warn ? PEER_LOG_WARNING : PEER_LOG_DEBUG,
                  "timed out waiting for the other node's handshake");
    inbound_close(inbound);
}

static bool send_hello(struct inbound *inbound, uint64_t to, enum net_channel channel)
{
    size_t size = 0;
    uint8_t *frame = peers_hello_encode(inbound->peers, to, channel, &size);
    return frame != NULL && stream_write(&inbound->stream, frame, size);
}

static void set_origin(struct inbound *inbound, const struct peer_hello *hello)
{
    struct sockaddr_storage from;
    char text[ADDRESS_SHOW_MAX];
    stream_peer(&inbound->stream, &from);
    (void)address_show((struct sockaddr *)&from, text);
    char *port = strrchr(text, ':');
    if (port != NULL) *port = '\0';
    (void)snprintf(inbound->origin, sizeof inbound->origin, "%s (client address %.*s)", text,
                   (int)hello->client_address.size, (const char *)hello->client_address.data);
}

/* Warns if two origins take turns at replacing each other's open connections. A node that has moved
 * replaces its old connection only once, so these must be two processes with one identity. */
static void check_duplicate(struct inbound *inbound, const struct inbound *older)
{
    struct peers *peers = inbound->peers;
    if (older->stream.state != STREAM_OPEN || strcmp(older->origin, inbound->origin) == 0) return;
    memcpy(inbound->replaced, older->origin, sizeof inbound->replaced);
    uint64_t now_ms = peers_now(peers);
    if (strcmp(older->replaced, inbound->origin) != 0 || now_ms < peers->duplicate_warn_ms) return;
    peers->duplicate_warn_ms = now_ms + DUPLICATE_WARNING_MS;
    log_throttle_write(&peers->throttle, now_ms, THROTTLE_MEMBER, PEER_LOG_WARNING,
                       "event=peer_duplicate peer=%llu text=\"two processes are running as this "
                       "node: stop the one that uses a copy of the data directory\" "
                       "first=\"%s\" second=\"%s\"",
                       (unsigned long long)inbound->member_id, inbound->origin, older->origin);
}

/* Closes any older connection from the same node on the same channel. A node that reconnects has
 * abandoned its old connection, even if this side has not noticed yet. */
static void replace_older(struct inbound *inbound)
{
    struct peers *peers = inbound->peers;
    struct ring *link = peers->inbound.next;
    while (link != &peers->inbound) {
        struct inbound *other = RING_OWNER(link, struct inbound, link);
        link = link->next;
        if (other == inbound || other->member_id != inbound->member_id) continue;
        if (other->channel != inbound->channel) continue;
        check_duplicate(inbound, other);
        inbound_close(other);
    }
}

static enum kth_status check_hello(struct inbound *inbound, const struct peer_hello *hello,
                                   struct error *err)
{
    struct peers *peers = inbound->peers;
    char name[TLS_NODE_NAME_MAX];
    tls_node_name(hello->from, name);
    if (peers->options.tls != NULL && !stream_peer_has_name(&inbound->stream, name)) {
        return error_set(err, KTH_ERR_REFUSED,
                         "the peer claims to be node %llu but does not have that node's "
                         "certificate: check the peer's node_id and TLS certificate",
                         (unsigned long long)hello->from);
    }
    if (hello->to != peers->options.self_id) {
        return error_set(
            err, KTH_ERR_REFUSED,
            "the other node expected node %llu at this address, but this is node %llu: check that "
            "each node id has the right address in the members setting or in kathikon cluster add",
            (unsigned long long)hello->to, (unsigned long long)peers->options.self_id);
    }
    return KTH_OK;
}

/* Handles the first hello on a connection. */
static enum kth_status handle_first_hello(struct inbound *inbound, struct slice frame,
                                          struct error *err)
{
    struct peers *peers = inbound->peers;
    struct peer_message message;
    const struct peer_hello *hello = &message.hello;
    enum kth_status status = peer_decode(frame.data, frame.size, 0, &message, err);
    if (status == KTH_OK) status = check_hello(inbound, hello, err);
    if (status != KTH_OK) return status;
    enum net_channel channel = (enum net_channel)hello->channel;
    (void)error_set(err, KTH_ERR_REFUSED, "this node rejected the other node's handshake");
    if (!peers->options.hello_check(peers->options.context, hello, err)) {
        bool is_probe = hello->to_instance == PEER_INSTANCE_LOST;
        log_rejection(inbound, is_probe ? PEER_LOG_DEBUG : PEER_LOG_WARNING, err->text);
        /* Reply with a hello anyway, so that the peer can see why it was rejected. */
        (void)send_hello(inbound, hello->from, channel);
        stream_end(&inbound->stream);
        return KTH_OK;
    }
    if (peers->stopping) return KTH_OK;
    inbound->member_id = hello->from;
    inbound->channel = channel;
    inbound->reader.hello_only = false;
    leave_unidentified_list(inbound);
    deadline_cancel(&inbound->deadline);
    set_origin(inbound, hello);
    replace_older(inbound);
    if (!send_hello(inbound, hello->from, channel)) {
        return error_set(err, KTH_ERR_NOMEM, "cannot send the handshake: out of memory");
    }
    for (unsigned i = 0; i < PEERS_CHANNELS; i++) {
        struct outbound *outbound = peers_outbound_find(peers, hello->from, (enum net_channel)i);
        if (outbound != NULL) outbound_retry_now(outbound);
    }
    return KTH_OK;
}

static enum kth_status handle_hello_update(struct inbound *inbound, struct slice frame,
                                           struct error *err)
{
    struct peers *peers = inbound->peers;
    struct peer_message message;
    enum kth_status status = peer_decode(frame.data, frame.size, inbound->member_id, &message, err);
    if (status != KTH_OK) return status;
    if (message.hello.to != peers->options.self_id || message.hello.channel != inbound->channel) {
        return error_set(err, KTH_ERR_FORMAT,
                         "the other node sent a handshake for a different node or channel than "
                         "this connection's");
    }
    (void)error_set(err, KTH_ERR_REFUSED, "this node rejected the other node's handshake");
    if (!peers->options.hello_check(peers->options.context, &message.hello, err)) {
        return KTH_ERR_REFUSED;
    }
    return KTH_OK;
}

static enum kth_status handle_frame(struct inbound *inbound, struct slice frame, struct error *err)
{
    struct peers *peers = inbound->peers;
    if (inbound->member_id == 0) return handle_first_hello(inbound, frame, err);
    if (get_u16(frame.data + 8) == PEER_FRAME_HELLO) {
        return handle_hello_update(inbound, frame, err);
    }
    if (!peers->options.on_frame(peers->options.context, inbound->member_id, inbound->channel,
                                 frame.data, frame.size)) {
        return error_set(err, KTH_ERR_FORMAT,
                         "the peer sent a malformed frame, so this node closed the connection");
    }
    return KTH_OK;
}

static void report_part(const struct inbound *inbound)
{
    const struct peers_options *options = &inbound->peers->options;
    if (options->on_frame_part == NULL || !frame_reader_has_large_part(&inbound->reader)) return;
    options->on_frame_part(options->context, inbound->member_id, inbound->channel);
}

static void on_read(struct stream *stream, const uint8_t *data, size_t size)
{
    struct inbound *inbound = stream->options.context;
    struct slice input = slice_of(data, size);
    struct error err = {.status = KTH_OK};
    inbound->received = true;
    while (stream->state == STREAM_OPEN) {
        struct slice frame;
        enum kth_status status = frame_reader_next(&inbound->reader, &input, &frame, &err);
        if (status == KTH_OK && frame.size == 0) {
            report_part(inbound);
            return;
        }
        if (status == KTH_OK) status = handle_frame(inbound, frame, &err);
        if (status != KTH_OK) {
            log_rejection(inbound, PEER_LOG_WARNING, err.text);
            inbound_close(inbound);
        }
    }
}

static const struct stream_events events = {
    .on_read = on_read,
    .on_closed = on_closed,
};

void inbound_accept(struct peers *peers, int fd)
{
    struct stream_options options = {
        .events = &events,
        .queue_bytes_max = QUEUE_BYTES,
        .drain_bytes = QUEUE_BYTES,
        .keepalive_s = KEEPALIVE_S,
        .tls = peers->options.tls,
        .tls_role = TLS_SERVER_MUTUAL,
    };
    struct inbound *inbound = calloc(1, sizeof(*inbound));
    if (inbound == NULL) {
        log_throttle_write(&peers->throttle, peers_now(peers), THROTTLE_UNIDENTIFIED,
                           PEER_LOG_WARNING, "event=peer_refused reason=\"out of memory\"");
        (void)close(fd);
        return;
    }
    if (peers->unidentified_count >= peers->options.connections_max) {
        /* Close the oldest connection that has not sent a hello. It is unlikely to come from a
         * member, because members send their hello immediately. */
        inbound_close(RING_OWNER(peers->unidentified_list.next, struct inbound, unidentified));
    }
    options.context = inbound;
    inbound->peers = peers;
    frame_reader_init(&inbound->reader, true);
    deadline_init(&inbound->deadline, on_due);
    ring_init(&inbound->link);
    ring_init(&inbound->unidentified);
    ring_add(&peers->inbound, &inbound->link);
    ring_add(&peers->unidentified_list, &inbound->unidentified);
    peers->unidentified_count++;
    peers->open_count++;
    deadline_arm(&peers->deadlines, &inbound->deadline, peers->options.hello_ms);
    stream_adopt(&inbound->stream, &peers->group, &options, fd);
}

void inbound_close(struct inbound *inbound)
{
    leave_unidentified_list(inbound);
    deadline_cancel(&inbound->deadline);
    stream_close(&inbound->stream);
}

void inbound_resend_hello(struct inbound *inbound)
{
    if (inbound->member_id == 0 || inbound->stream.state != STREAM_OPEN) return;
    (void)send_hello(inbound, inbound->member_id, inbound->channel);
}
