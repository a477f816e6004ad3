#include "node/peers/peers_internal.h"

#include <stdio.h>
#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "rpc/net/status_uv.h"

#define QUEUE_BYTES_RAFT     (32u * 1024 * 1024)
#define QUEUE_BYTES_BULK     (4u * 1024 * 1024)
#define KEEPALIVE_S          15u
#define UNACKED_MS_RAFT      5000u
#define UNACKED_MS_BULK      15000u
#define STEADY_MS            1000u /* A connection that stays up this long resets the backoff. */
#define FAILURE_NOTE_EACH_MS 60000u
#define PAUSE_DOUBLINGS_MAX  5u
#define TRIES_MAX            1000000u /* The attempt counter saturates here. */

_Static_assert(2 * DIALLED_PAUSE_MS_MIN << PAUSE_DOUBLINGS_MAX >= DIALLED_PAUSE_MS_MAX,
               "the backoff must reach its maximum");

/* Returns the delay before the next attempt. The exponential backoff has 50% jitter, so that nodes
 * do not reconnect in lockstep. */
static uint32_t pause_ms(struct dialled *dialled)
{
    uint32_t doublings =
        dialled->tries < PAUSE_DOUBLINGS_MAX ? dialled->tries : PAUSE_DOUBLINGS_MAX;
    uint32_t whole = (2 * DIALLED_PAUSE_MS_MIN) << doublings;
    if (whole > DIALLED_PAUSE_MS_MAX) whole = DIALLED_PAUSE_MS_MAX;
    return whole / 2 + (uint32_t)(peers_random(dialled->peers) % (whole / 2 + 1));
}

/* Returns true if the connection is no longer wanted. */
static bool is_over(const struct dialled *dialled)
{
    return dialled->peers->stopping || dialled->neighbour->left;
}

static void wait_again(struct dialled *dialled)
{
    dialled->state = DIALLED_WAITING;
    if (is_over(dialled)) return;
    deadline_arm(&dialled->peers->deadlines, &dialled->deadline, pause_ms(dialled));
    if (dialled->tries < TRIES_MAX) dialled->tries++;
}

/* Logs a connection failure. The first failure, and then one per minute, is a warning. All others
 * are logged at debug level. */
static void note_failure(struct dialled *dialled, bool was_up, const struct error *why)
{
    struct peers *peers = dialled->peers;
    uint64_t now_ms = peers_now(peers);
    bool news = dialled->channel == NET_CHANNEL_RAFT && now_ms >= dialled->note_next_ms;
    if (news) dialled->note_next_ms = now_ms + FAILURE_NOTE_EACH_MS;
    log_throttle_write(&peers->notes, now_ms, NOTE_MEMBER, news ? NOTE_WARNING : NOTE_FINE,
                       "%s peer=%llu channel=%s address=%s:%u reason=\"%s\"",
                       was_up ? "event=peer_down" : "event=peer_unreachable",
                       (unsigned long long)dialled->member_id, peers_channel_name(dialled->channel),
                       dialled->address.host, dialled->address.port, why->text);
}

/* ---- Stream callbacks ---- */

static void close_why(struct dialled *dialled, const struct error *why)
{
    if (dialled->stream.state == STREAM_CLOSING) return;
    dialled->why = *why;
    deadline_cancel(&dialled->deadline);
    stream_close(&dialled->stream);
}

static void on_closed(struct stream *stream, const struct error *why)
{
    struct dialled *dialled = stream->options.context;
    struct peers *peers = dialled->peers;
    bool was_up = dialled->state == DIALLED_UP;
    uint64_t now_ms = peers_now(peers);
    if (was_up && now_ms - dialled->up_since_ms >= STEADY_MS) dialled->tries = 0;
    deadline_cancel(&dialled->deadline);
    frame_reader_release(&dialled->reader);
    if (!is_over(dialled)) {
        if (was_up) dialled->note_next_ms = 0;
        note_failure(dialled, was_up, why->status == KTH_OK ? &dialled->why : why);
    }
    wait_again(dialled);
    peers_closed_one(peers); /* May complete a shutdown. */
    if (was_up && !is_over(dialled)) {
        peers->options.on_connection(peers->options.context, dialled->member_id, dialled->channel,
                                     false);
    }
    peers_neighbour_settle(dialled->neighbour);
}

static void send_hello(struct dialled *dialled)
{
    size_t size = 0;
    uint8_t *frame =
        peers_hello_encode(dialled->peers, dialled->member_id, dialled->channel, &size);
    dialled->hello_changed = false;
    if (frame == NULL || !stream_write(&dialled->stream, frame, size)) {
        struct error err;
        (void)error_set(&err, KTH_ERR_NOMEM, "cannot send hello: out of memory");
        close_why(dialled, &err);
    }
}

/* Handles a hello from the peer, which is either the reply to this node's hello or a later
 * update. */
static enum kth_status take_hello(struct dialled *dialled, struct slice frame, struct error *err)
{
    struct peers *peers = dialled->peers;
    struct peer_message message;
    enum kth_status status = peer_decode(frame.data, frame.size, dialled->member_id, &message, err);
    if (status != KTH_OK) return status;
    if (message.hello.to != peers->options.self_id || message.hello.channel != dialled->channel) {
        return error_set(err, KTH_ERR_FORMAT,
                         "the peer's hello names another node or channel than this connection");
    }
    message.hello.answers = true;
    (void)error_set(err, KTH_ERR_REFUSED, "the peer's hello was rejected");
    if (!peers->options.hello_check(peers->options.context, &message.hello, err)) {
        return KTH_ERR_REFUSED;
    }
    if (is_over(dialled) || dialled->state != DIALLED_OPENING) return KTH_OK;
    dialled->state = DIALLED_UP;
    dialled->up_since_ms = peers_now(peers);
    dialled->note_next_ms = 0;
    deadline_cancel(&dialled->deadline);
    log_throttle_write(&peers->notes, peers_now(peers), NOTE_MEMBER,
                       dialled->channel == NET_CHANNEL_RAFT ? NOTE_INFO : NOTE_FINE,
                       "event=peer_up peer=%llu channel=%s address=%s:%u",
                       (unsigned long long)dialled->member_id, peers_channel_name(dialled->channel),
                       dialled->address.host, dialled->address.port);
    peers->options.on_connection(peers->options.context, dialled->member_id, dialled->channel,
                                 true);
    /* The local hello may have changed during the handshake, and nothing else would resend it. */
    if (dialled->hello_changed && dialled_is_up(dialled)) send_hello(dialled);
    return KTH_OK;
}

static void on_read(struct stream *stream, const uint8_t *data, size_t size)
{
    struct dialled *dialled = stream->options.context;
    struct slice input = slice_of(data, size);
    struct error err = {.status = KTH_OK};
    while (stream->state == STREAM_OPEN) {
        struct slice frame;
        enum kth_status status = frame_reader_next(&dialled->reader, &input, &frame, &err);
        if (status == KTH_OK && frame.size == 0) return;
        if (status == KTH_OK) status = take_hello(dialled, frame, &err);
        if (status != KTH_OK) close_why(dialled, &err);
    }
}

static void on_connected(struct stream *stream)
{
    send_hello(stream->options.context);
}

static const struct stream_events events = {
    .on_connected = on_connected,
    .on_read = on_read,
    .on_closed = on_closed,
};

/* ---- Connecting ---- */

static void connect_to(struct dialled *dialled, const struct sockaddr *to)
{
    struct peers *peers = dialled->peers;
    bool raft = dialled->channel == NET_CHANNEL_RAFT;
    char name[TLS_NODE_NAME_MAX];
    struct stream_options options = {
        .events = &events,
        .context = dialled,
        .queue_bytes_max = raft ? QUEUE_BYTES_RAFT : QUEUE_BYTES_BULK,
        .drain_bytes = raft ? QUEUE_BYTES_RAFT : QUEUE_BYTES_BULK,
        .keepalive_s = KEEPALIVE_S,
        .unacked_ms_max = raft ? UNACKED_MS_RAFT : UNACKED_MS_BULK,
        .tls = peers->options.tls,
        .tls_role = TLS_CLIENT,
        .tls_name = name,
    };
    tls_node_name(dialled->member_id, name);
    if (!peers->options.insecure && options.tls == NULL && !address_is_loopback(to)) {
        struct error err;
        char text[ADDRESS_SHOW_MAX];
        (void)error_set(&err, KTH_ERR_REFUSED,
                        "%s is on another machine and the connection would not be encrypted: set "
                        "up TLS or use --insecure",
                        address_show(to, text));
        note_failure(dialled, false, &err);
        wait_again(dialled);
        return;
    }
    dialled->state = DIALLED_OPENING;
    peers->open_count++;
    frame_reader_init(&dialled->reader, true);
    deadline_arm(&peers->deadlines, &dialled->deadline, peers->options.hello_ms);
    stream_connect(&dialled->stream, &peers->group, &options, to);
}

/* Picks one of the host's addresses, rotating through them with each attempt. */
static const struct addrinfo *choose(const struct addrinfo *found, uint32_t tries)
{
    uint32_t count = 0;
    for (const struct addrinfo *each = found; each != NULL; each = each->ai_next) {
        if (address_size(each->ai_addr) != 0) count++;
    }
    uint32_t wanted = count == 0 ? 0 : tries % count;
    for (const struct addrinfo *each = found; each != NULL; each = each->ai_next) {
        if (address_size(each->ai_addr) == 0) continue;
        if (wanted == 0) return each;
        wanted--;
    }
    return NULL;
}

static void on_lookup(uv_getaddrinfo_t *lookup, int code, struct addrinfo *found)
{
    struct dialled *dialled = lookup->data;
    const struct addrinfo *address = code == 0 ? choose(found, dialled->tries) : NULL;
    struct peers *peers = dialled->peers;
    if (is_over(dialled)) {
        dialled->state = DIALLED_WAITING;
    } else if (address == NULL) {
        struct error err;
        (void)error_uv(&err, code == 0 ? UV_EAI_NODATA : code, "cannot resolve '%.128s'",
                       dialled->address.host);
        note_failure(dialled, false, &err);
        wait_again(dialled);
    } else {
        connect_to(dialled, address->ai_addr);
    }
    uv_freeaddrinfo(found);
    peers_closed_one(peers);
    peers_neighbour_settle(dialled->neighbour);
}

static void try_now(struct dialled *dialled)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
    struct peers *peers = dialled->peers;
    struct sockaddr_storage to;
    char port[8];
    if (address_numeric(&dialled->address, &to)) {
        connect_to(dialled, (struct sockaddr *)&to);
        return;
    }
    (void)snprintf(port, sizeof(port), "%u", dialled->address.port);
    dialled->lookup.data = dialled;
    int code = uv_getaddrinfo(peers->options.loop, &dialled->lookup, on_lookup,
                              dialled->address.host, port, &hints);
    if (code != 0) {
        struct error err;
        (void)error_uv(&err, code, "cannot resolve '%.128s'", dialled->address.host);
        note_failure(dialled, false, &err);
        wait_again(dialled);
        return;
    }
    dialled->state = DIALLED_LOOKUP;
    peers->open_count++;
}

static void on_due(struct deadline *deadline)
{
    struct dialled *dialled = RING_OWNER(deadline, struct dialled, deadline);
    if (dialled->state == DIALLED_WAITING) {
        try_now(dialled);
    } else if (dialled->state == DIALLED_OPENING) {
        struct error err;
        (void)error_set(&err, KTH_ERR_TIMEOUT, "no hello within %u ms",
                        dialled->peers->options.hello_ms);
        close_why(dialled, &err);
    }
}

void dialled_init(struct dialled *dialled, struct peers *peers, struct neighbour *neighbour,
                  enum net_channel channel, const struct address *address)
{
    KTH_ASSERT(neighbour->id != 0);
    KTH_ASSERT(neighbour->id != peers->options.self_id);
    dialled->peers = peers;
    dialled->neighbour = neighbour;
    dialled->member_id = neighbour->id;
    dialled->channel = channel;
    dialled->state = DIALLED_WAITING;
    dialled->address = *address;
    deadline_init(&dialled->deadline, on_due);
}

void dialled_start(struct dialled *dialled)
{
    deadline_arm(&dialled->peers->deadlines, &dialled->deadline, 0);
}

void dialled_stop(struct dialled *dialled)
{
    KTH_ASSERT(is_over(dialled));
    deadline_cancel(&dialled->deadline);
    if (dialled->state == DIALLED_LOOKUP) (void)uv_cancel((uv_req_t *)&dialled->lookup);
    if (dialled->state == DIALLED_OPENING || dialled->state == DIALLED_UP) {
        stream_close(&dialled->stream);
    }
}

void dialled_hurry(struct dialled *dialled)
{
    if (dialled->state != DIALLED_WAITING || dialled->peers->stopping) return;
    deadline_arm(&dialled->peers->deadlines, &dialled->deadline, 0);
}

bool dialled_is_up(const struct dialled *dialled)
{
    return dialled->state == DIALLED_UP && dialled->stream.state == STREAM_OPEN;
}

bool dialled_send(struct dialled *dialled, uint8_t *frame, size_t size)
{
    if (!dialled_is_up(dialled)) {
        free(frame);
        return false;
    }
    return stream_write(&dialled->stream, frame, size);
}

void dialled_hello(struct dialled *dialled)
{
    if (dialled_is_up(dialled)) {
        send_hello(dialled);
    } else {
        dialled->hello_changed = true;
    }
}
