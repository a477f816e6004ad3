#include "node/peers/peers_internal.h"

#include <stdlib.h>
#include <unistd.h>

#include "raft_fsm/base/assert.h"

#define STRANGER_BYTES_MAX (16u * 1024)
#define QUEUE_BYTES        (64u * 1024) /* Only hellos are sent on inbound connections. */
#define KEEPALIVE_S        15u

_Static_assert(sizeof(struct accepted) + PEER_HEADER_BYTES + PEER_HELLO_BYTES_MAX <
                   STRANGER_BYTES_MAX,
               "an unidentified connection must stay small");

static void stop_being_stranger(struct accepted *accepted)
{
    if (ring_is_empty(&accepted->stranger)) return;
    KTH_ASSERT(accepted->peers->stranger_count > 0);
    ring_remove(&accepted->stranger);
    accepted->peers->stranger_count--;
}

static void note_end(struct accepted *accepted, int level, const char *reason)
{
    struct peers *peers = accepted->peers;
    struct sockaddr_storage from;
    char text[ADDRESS_SHOW_MAX];
    stream_peer(&accepted->stream, &from);
    log_throttle_write(&peers->notes, peers_now(peers),
                       accepted->member_id == 0 ? NOTE_STRANGER : NOTE_MEMBER, level,
                       "event=peer_refused peer=%llu from=%s reason=\"%s\"",
                       (unsigned long long)accepted->member_id,
                       address_show((struct sockaddr *)&from, text), reason);
}

static void on_closed(struct stream *stream, const struct error *why)
{
    struct accepted *accepted = stream->options.context;
    struct peers *peers = accepted->peers;
    if (!peers->stopping && why->status != KTH_OK) {
        log_throttle_write(&peers->notes, peers_now(peers), NOTE_DEBUG, NOTE_FINE,
                           "event=peer_left peer=%llu heard=%s reason=\"%s\"",
                           (unsigned long long)accepted->member_id, accepted->heard ? "yes" : "no",
                           why->text);
    }
    stop_being_stranger(accepted);
    deadline_cancel(&accepted->deadline);
    frame_reader_release(&accepted->reader);
    ring_remove(&accepted->link);
    free(accepted);
    peers_closed_one(peers);
}

static void on_due(struct deadline *deadline)
{
    struct accepted *accepted = RING_OWNER(deadline, struct accepted, deadline);
    /* A connection that sent nothing is a port probe, and a rejected connection has already been
     * logged. Neither deserves a warning. */
    bool news = accepted->heard && accepted->stream.state == STREAM_OPEN;
    note_end(accepted, news ? NOTE_WARNING : NOTE_FINE, "timed out waiting for the hello");
    accepted_close(accepted);
}

static bool send_hello(struct accepted *accepted, uint64_t to, enum net_channel channel)
{
    size_t size = 0;
    uint8_t *frame = peers_hello_encode(accepted->peers, to, channel, &size);
    return frame != NULL && stream_write(&accepted->stream, frame, size);
}

/* Closes any older connection from the same node on the same channel. A node that reconnects has
 * abandoned its old connection, even if this side has not noticed yet. */
static void replace_older(struct accepted *accepted)
{
    struct peers *peers = accepted->peers;
    struct ring *link = peers->accepted.next;
    while (link != &peers->accepted) {
        struct accepted *other = RING_OWNER(link, struct accepted, link);
        link = link->next;
        if (other == accepted || other->member_id != accepted->member_id) continue;
        if (other->channel == accepted->channel) accepted_close(other);
    }
}

static enum kth_status check_hello(struct accepted *accepted, const struct peer_hello *hello,
                                   struct error *err)
{
    struct peers *peers = accepted->peers;
    char name[TLS_NODE_NAME_MAX];
    tls_node_name(hello->from, name);
    if (peers->options.tls != NULL && !stream_peer_has_name(&accepted->stream, name)) {
        return error_set(
            err, KTH_ERR_REFUSED,
            "the peer claims to be node %llu but does not have that node's certificate",
            (unsigned long long)hello->from);
    }
    if (hello->to != peers->options.self_id) {
        return error_set(err, KTH_ERR_REFUSED,
                         "the hello is addressed to node %llu, but this is node %llu",
                         (unsigned long long)hello->to, (unsigned long long)peers->options.self_id);
    }
    return KTH_OK;
}

/* Handles the first hello on a connection. */
static enum kth_status greet(struct accepted *accepted, struct slice frame, struct error *err)
{
    struct peers *peers = accepted->peers;
    struct peer_message message;
    const struct peer_hello *hello = &message.hello;
    enum kth_status status = peer_decode(frame.data, frame.size, 0, &message, err);
    if (status == KTH_OK) status = check_hello(accepted, hello, err);
    if (status != KTH_OK) return status;
    enum net_channel channel = (enum net_channel)hello->channel;
    (void)error_set(err, KTH_ERR_REFUSED, "the peer's hello was rejected");
    if (!peers->options.hello_check(peers->options.context, hello, err)) {
        /* Reply with a hello anyway, so that the peer can see why it was rejected. */
        note_end(accepted, NOTE_WARNING, err->text);
        (void)send_hello(accepted, hello->from, channel);
        stream_end(&accepted->stream);
        return KTH_OK;
    }
    if (peers->stopping) return KTH_OK;
    accepted->member_id = hello->from;
    accepted->channel = channel;
    accepted->reader.hello_only = false;
    stop_being_stranger(accepted);
    deadline_cancel(&accepted->deadline);
    replace_older(accepted);
    if (!send_hello(accepted, hello->from, channel)) {
        return error_set(err, KTH_ERR_NOMEM, "cannot send hello: out of memory");
    }
    for (unsigned i = 0; i < PEERS_CHANNELS; i++) {
        struct dialled *dialled = peers_dialled_find(peers, hello->from, (enum net_channel)i);
        if (dialled != NULL) dialled_hurry(dialled);
    }
    return KTH_OK;
}

static enum kth_status take_hello_again(struct accepted *accepted, struct slice frame,
                                        struct error *err)
{
    struct peers *peers = accepted->peers;
    struct peer_message message;
    enum kth_status status =
        peer_decode(frame.data, frame.size, accepted->member_id, &message, err);
    if (status != KTH_OK) return status;
    if (message.hello.to != peers->options.self_id || message.hello.channel != accepted->channel) {
        return error_set(err, KTH_ERR_FORMAT,
                         "the hello names another node or channel than this connection");
    }
    (void)error_set(err, KTH_ERR_REFUSED, "the peer's hello was rejected");
    if (!peers->options.hello_check(peers->options.context, &message.hello, err)) {
        return KTH_ERR_REFUSED;
    }
    return KTH_OK;
}

static enum kth_status take_frame(struct accepted *accepted, struct slice frame, struct error *err)
{
    struct peers *peers = accepted->peers;
    if (accepted->member_id == 0) return greet(accepted, frame, err);
    if (get_u16(frame.data + 8) == PEER_FRAME_HELLO) {
        return take_hello_again(accepted, frame, err);
    }
    if (!peers->options.on_frame(peers->options.context, accepted->member_id, accepted->channel,
                                 frame.data, frame.size)) {
        return error_set(err, KTH_ERR_FORMAT, "the peer sent a malformed frame");
    }
    return KTH_OK;
}

static void on_read(struct stream *stream, const uint8_t *data, size_t size)
{
    struct accepted *accepted = stream->options.context;
    struct slice input = slice_of(data, size);
    struct error err = {.status = KTH_OK};
    accepted->heard = true;
    while (stream->state == STREAM_OPEN) {
        struct slice frame;
        enum kth_status status = frame_reader_next(&accepted->reader, &input, &frame, &err);
        if (status == KTH_OK && frame.size == 0) return;
        if (status == KTH_OK) status = take_frame(accepted, frame, &err);
        if (status != KTH_OK) {
            note_end(accepted, NOTE_WARNING, err.text);
            accepted_close(accepted);
        }
    }
}

static const struct stream_events events = {
    .on_read = on_read,
    .on_closed = on_closed,
};

void accepted_take(struct peers *peers, int fd)
{
    struct stream_options options = {
        .events = &events,
        .queue_bytes_max = QUEUE_BYTES,
        .drain_bytes = QUEUE_BYTES,
        .keepalive_s = KEEPALIVE_S,
        .tls = peers->options.tls,
        .tls_role = TLS_SERVER_MUTUAL,
    };
    struct accepted *accepted = calloc(1, sizeof(*accepted));
    if (accepted == NULL) {
        log_throttle_write(&peers->notes, peers_now(peers), NOTE_STRANGER, NOTE_WARNING,
                           "event=peer_refused reason=\"out of memory\"");
        (void)close(fd);
        return;
    }
    if (peers->stranger_count >= peers->options.connections_max) {
        /* Members send their hello immediately, so the oldest unidentified connection is unlikely
         * to be a member. */
        accepted_close(RING_OWNER(peers->strangers.next, struct accepted, stranger));
    }
    options.context = accepted;
    accepted->peers = peers;
    frame_reader_init(&accepted->reader, true);
    deadline_init(&accepted->deadline, on_due);
    ring_init(&accepted->link);
    ring_init(&accepted->stranger);
    ring_add(&peers->accepted, &accepted->link);
    ring_add(&peers->strangers, &accepted->stranger);
    peers->stranger_count++;
    peers->open_count++;
    deadline_arm(&peers->deadlines, &accepted->deadline, peers->options.hello_ms);
    stream_adopt(&accepted->stream, &peers->group, &options, fd);
}

void accepted_close(struct accepted *accepted)
{
    stop_being_stranger(accepted);
    deadline_cancel(&accepted->deadline);
    stream_close(&accepted->stream);
}

void accepted_hello(struct accepted *accepted)
{
    if (accepted->member_id == 0 || accepted->stream.state != STREAM_OPEN) return;
    (void)send_hello(accepted, accepted->member_id, accepted->channel);
}
