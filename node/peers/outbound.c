#include "node/peers/peers_internal.h"

#include <stdio.h>
#include <stdlib.h>

#include "raft_fsm/base/assert.h"

#define QUEUE_BYTES_RAFT      (32u * 1024 * 1024)
#define QUEUE_BYTES_BULK      (4u * 1024 * 1024)
#define KEEPALIVE_S           15u
#define UNACKED_MS_RAFT       5000u
#define UNACKED_MS_BULK       15000u
#define STEADY_MS             1000u /* A connection that stays up this long resets the backoff. */
#define FAILURE_WARNING_MS    60000u
#define BACKOFF_DOUBLINGS_MAX 5u
#define TRIES_MAX             1000000u /* The attempt counter saturates here. */

/* These limits apply while DNS may be outdated. See dns_may_be_outdated(). */
#define OUTDATED_CONNECT_MS    1000u
#define OUTDATED_DOUBLINGS_MAX 2u
#define OUTDATED_FULL_TRY      5u /* Every fifth attempt gets the full timeout, for slow links. */

static_assert(2 * OUTBOUND_BACKOFF_MS_MIN << BACKOFF_DOUBLINGS_MAX >= OUTBOUND_BACKOFF_MS_MAX,
              "the backoff must reach its maximum");
static_assert(OUTBOUND_BACKOFF_MS_MAX < PEERS_RECONNECT_MS, "the handshake needs a margin");

static bool has_host_name(const struct outbound *outbound)
{
    struct sockaddr_storage numeric;
    return !address_numeric(&outbound->address, &numeric);
}

/* Returns true if the peer has a host name and is connected to this node. The peer is then running,
 * so a failed attempt suggests an outdated DNS response, and the next lookup may be better. */
static bool dns_may_be_outdated(const struct outbound *outbound)
{
    return has_host_name(outbound) && peers_has_inbound(outbound->peers, outbound->member_id);
}

/* Returns the delay before the next attempt. The exponential backoff has 50% jitter, so that nodes
 * do not reconnect in lockstep. */
static uint32_t backoff_ms(struct outbound *outbound)
{
    uint32_t most = dns_may_be_outdated(outbound) ? OUTDATED_DOUBLINGS_MAX : BACKOFF_DOUBLINGS_MAX;
    uint32_t doublings = outbound->tries < most ? outbound->tries : most;
    uint32_t whole = (2 * OUTBOUND_BACKOFF_MS_MIN) << doublings;
    if (whole > OUTBOUND_BACKOFF_MS_MAX) whole = OUTBOUND_BACKOFF_MS_MAX;
    return whole / 2 + (uint32_t)(peers_random(outbound->peers) % (whole / 2 + 1));
}

/* Returns true if the connection is no longer wanted. */
static bool is_stopped(const struct outbound *outbound)
{
    return outbound->peers->stopping || outbound->remote->removed;
}

static void schedule_retry(struct outbound *outbound)
{
    outbound->state = OUTBOUND_WAITING;
    if (is_stopped(outbound)) return;
    deadline_arm(&outbound->peers->deadlines, &outbound->deadline, backoff_ms(outbound));
    if (outbound->tries < TRIES_MAX) outbound->tries++;
}

/* Logs a connection failure. The first failure is logged as a warning, and after that at most one
 * failure per minute. The other failures are logged at debug level. */
static void log_failure(struct outbound *outbound, bool was_up, const struct error *why)
{
    struct peers *peers = outbound->peers;
    uint64_t now_ms = peers_now(peers);
    bool should_warn = outbound->channel == NET_CHANNEL_RAFT && !outbound->remote->is_probe &&
                       now_ms >= outbound->warn_next_ms;
    if (should_warn) outbound->warn_next_ms = now_ms + FAILURE_WARNING_MS;
    log_throttle_write(
        &peers->throttle, now_ms, THROTTLE_MEMBER, should_warn ? PEER_LOG_WARNING : PEER_LOG_DEBUG,
        "%s peer=%llu channel=%s address=%s:%u reason=\"%s\"",
        was_up ? "event=peer_down" : "event=peer_unreachable",
        (unsigned long long)outbound->member_id, peers_channel_name(outbound->channel),
        outbound->address.host, outbound->address.port, why->text);
}

/* ---- Stream callbacks ---- */

static void close_why(struct outbound *outbound, const struct error *why)
{
    if (outbound->stream.state == STREAM_CLOSING) return;
    outbound->why = *why;
    deadline_cancel(&outbound->deadline);
    stream_close(&outbound->stream);
}

static void try_now(struct outbound *outbound);

/* Finds out whether the node is down after its Raft connection has closed. The first reconnect
 * skips the backoff, because a fast failover depends on its result. That includes a new connection,
 * as after a restart. The reconnect that skipped the backoff cannot earn another one at once, so a
 * node that closes every connection causes no busy loop. */
static void check_node(struct outbound *outbound, bool was_up)
{
    if (outbound->channel != NET_CHANNEL_RAFT || is_stopped(outbound)) return;
    uint64_t now_ms = peers_now(outbound->peers);
    if (was_up && now_ms >= outbound->check_next_ms) {
        outbound->check_next_ms = now_ms + OUTBOUND_BACKOFF_MS_MIN;
        deadline_cancel(&outbound->deadline);
        try_now(outbound);
    } else {
        peers_check_gone(outbound->peers, outbound->member_id);
    }
}

static void report_tls_failure(const struct outbound *outbound, const struct error *why)
{
    const struct peers_options *options = &outbound->peers->options;
    if (options->on_tls_failure == NULL) return;
    options->on_tls_failure(options->context, outbound->member_id, why);
}

static void on_closed(struct stream *stream, const struct error *why)
{
    struct outbound *outbound = stream->options.context;
    struct peers *peers = outbound->peers;
    bool was_up = outbound->state == OUTBOUND_UP;
    uint64_t now_ms = peers_now(peers);
    if (was_up && now_ms - outbound->up_since_ms >= STEADY_MS) outbound->tries = 0;
    outbound->failed = !was_up;
    deadline_cancel(&outbound->deadline);
    frame_reader_release(&outbound->reader);
    if (!is_stopped(outbound)) {
        if (was_up) outbound->warn_next_ms = 0;
        log_failure(outbound, was_up, why->status == KTH_OK ? &outbound->why : why);
        /* A stream reports KTH_ERR_REFUSED only for TLS. */
        if (!was_up && why->status == KTH_ERR_REFUSED) report_tls_failure(outbound, why);
    }
    schedule_retry(outbound);
    /* If this was the last open connection during a shutdown, the shutdown continues. */
    peers_closed_one(peers);
    if (was_up && !is_stopped(outbound)) {
        peers->options.on_connection(peers->options.context, outbound->member_id, outbound->channel,
                                     false);
    }
    check_node(outbound, was_up);
    peers_remote_reap(outbound->remote);
}

static void send_hello(struct outbound *outbound)
{
    size_t size = 0;
    uint8_t *frame =
        peers_hello_encode(outbound->peers, outbound->member_id, outbound->channel, &size);
    outbound->hello_changed = false;
    if (frame == NULL || !stream_write(&outbound->stream, frame, size)) {
        struct error err;
        (void)error_set(&err, KTH_ERR_NOMEM, "cannot send the handshake: out of memory");
        close_why(outbound, &err);
    }
}

/* Resolves the peer's client address in advance. This node forwards requests to that address once
 * the peer leads, which may happen during a DNS outage. */
static void prefetch_client_address(const struct peer_hello *hello)
{
    char text[ADDRESS_TEXT_MAX + 1];
    struct address address;
    struct error err;
    (void)snprintf(text, sizeof text, "%.*s", (int)hello->client_address.size,
                   (const char *)hello->client_address.data);
    if (address_parse(text, &address, &err) == KTH_OK) lookup_prefetch(&address);
}

/* Handles a hello from the peer, which is either the reply to this node's hello or a later
 * update. */
static enum kth_status handle_hello(struct outbound *outbound, struct slice frame,
                                    struct error *err)
{
    struct peers *peers = outbound->peers;
    struct peer_message message;
    enum kth_status status =
        peer_decode(frame.data, frame.size, outbound->member_id, &message, err);
    if (status != KTH_OK) return status;
    if (message.hello.to != peers->options.self_id || message.hello.channel != outbound->channel) {
        return error_set(err, KTH_ERR_FORMAT,
                         "the other node sent a handshake for a different node or channel than "
                         "this connection's");
    }
    message.hello.answers = true;
    (void)error_set(err, KTH_ERR_REFUSED, "this node rejected the other node's handshake");
    if (!peers->options.hello_check(peers->options.context, &message.hello, err)) {
        return KTH_ERR_REFUSED;
    }
    if (is_stopped(outbound) || outbound->state != OUTBOUND_OPENING) return KTH_OK;
    if (outbound->channel == NET_CHANNEL_RAFT) prefetch_client_address(&message.hello);
    outbound->state = OUTBOUND_UP;
    outbound->failed = false;
    outbound->up_since_ms = peers_now(peers);
    outbound->warn_next_ms = 0;
    deadline_cancel(&outbound->deadline);
    log_throttle_write(
        &peers->throttle, peers_now(peers), THROTTLE_MEMBER,
        outbound->channel == NET_CHANNEL_RAFT ? PEER_LOG_INFO : PEER_LOG_DEBUG,
        "event=peer_up peer=%llu channel=%s address=%s:%u", (unsigned long long)outbound->member_id,
        peers_channel_name(outbound->channel), outbound->address.host, outbound->address.port);
    peers->options.on_connection(peers->options.context, outbound->member_id, outbound->channel,
                                 true);
    /* If this node's hello changed during the handshake, send the new hello now. Nothing else would
     * trigger a resend. */
    if (outbound->hello_changed && outbound_is_up(outbound)) send_hello(outbound);
    return KTH_OK;
}

static void on_read(struct stream *stream, const uint8_t *data, size_t size)
{
    struct outbound *outbound = stream->options.context;
    struct slice input = slice_of(data, size);
    struct error err = {.status = KTH_OK};
    bool is_first = outbound->state == OUTBOUND_OPENING && outbound->reader.size == 0;
    if (is_first && tls_is_alert(input)) {
        (void)error_set(&err, KTH_ERR_REFUSED,
                        "the other node requires TLS: set tls_ca, tls_cert and tls_key");
        report_tls_failure(outbound, &err);
        close_why(outbound, &err);
    }
    while (stream->state == STREAM_OPEN) {
        struct slice frame;
        enum kth_status status = frame_reader_next(&outbound->reader, &input, &frame, &err);
        if (status == KTH_OK && frame.size == 0) return;
        if (status == KTH_OK) status = handle_hello(outbound, frame, &err);
        if (status != KTH_OK) close_why(outbound, &err);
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

static void connect_to(struct outbound *outbound, const struct sockaddr *to)
{
    struct peers *peers = outbound->peers;
    bool raft = outbound->channel == NET_CHANNEL_RAFT;
    char name[TLS_NODE_NAME_MAX];
    struct stream_options options = {
        .events = &events,
        .context = outbound,
        .queue_bytes_max = raft ? QUEUE_BYTES_RAFT : QUEUE_BYTES_BULK,
        .drain_bytes = raft ? QUEUE_BYTES_RAFT : QUEUE_BYTES_BULK,
        .keepalive_s = KEEPALIVE_S,
        .unacked_ms_max = raft ? UNACKED_MS_RAFT : UNACKED_MS_BULK,
        .tls = peers->options.tls,
        .tls_role = TLS_CLIENT,
        .tls_name = name,
    };
    tls_node_name(outbound->member_id, name);
    if (!peers->options.insecure && options.tls == NULL && !address_is_loopback(to)) {
        struct error err;
        char text[ADDRESS_SHOW_MAX];
        (void)error_set(&err, KTH_ERR_REFUSED,
                        "%s is on another machine and the connection would not be encrypted: set "
                        "up TLS or use --insecure",
                        address_show(to, text));
        log_failure(outbound, false, &err);
        schedule_retry(outbound);
        return;
    }
    outbound->state = OUTBOUND_OPENING;
    peers->open_count++;
    frame_reader_init(&outbound->reader, true);
    outbound->is_early = has_host_name(outbound) && peers->options.hello_ms > OUTDATED_CONNECT_MS;
    deadline_arm(&peers->deadlines, &outbound->deadline,
                 outbound->is_early ? OUTDATED_CONNECT_MS : peers->options.hello_ms);
    stream_connect(&outbound->stream, &peers->group, &options, to);
}

static void fail_lookup(struct outbound *outbound, const char *why)
{
    struct error err;
    (void)error_set(&err, KTH_ERR_IO, "cannot resolve '%.128s': %s", outbound->address.host, why);
    log_failure(outbound, false, &err);
    schedule_retry(outbound);
}

static void on_lookup(struct loop_lookup *lookup, const struct host_addresses *found,
                      const char *why)
{
    struct outbound *outbound = RING_OWNER(lookup, struct outbound, lookup);
    struct peers *peers = outbound->peers;
    if (is_stopped(outbound)) {
        outbound->state = OUTBOUND_WAITING;
    } else if (found == NULL) {
        fail_lookup(outbound, why);
    } else {
        /* Each attempt uses the next address of the host. */
        connect_to(outbound, &found->at[outbound->tries % found->count].any);
    }
    peers_closed_one(peers);
    peers_remote_reap(outbound->remote);
}

static void try_now(struct outbound *outbound)
{
    struct peers *peers = outbound->peers;
    struct sockaddr_storage to;
    if (address_numeric(&outbound->address, &to)) {
        connect_to(outbound, (struct sockaddr *)&to);
        return;
    }
    const char *why =
        loop_lookup_start(&outbound->lookup, peers->options.loop, &outbound->address, on_lookup);
    if (why != NULL) {
        fail_lookup(outbound, why);
        return;
    }
    outbound->state = OUTBOUND_LOOKUP;
    peers->open_count++;
}

/* Abandons an attempt whose address is silent and may be outdated. Any other attempt gets the rest
 * of the handshake timeout. */
static void check_early(struct outbound *outbound)
{
    struct peers *peers = outbound->peers;
    outbound->is_early = false;
    if (outbound->stream.state != STREAM_CONNECTING || !dns_may_be_outdated(outbound) ||
        (outbound->tries > 0 && outbound->tries % OUTDATED_FULL_TRY == 0)) {
        deadline_arm(&peers->deadlines, &outbound->deadline,
                     peers->options.hello_ms - OUTDATED_CONNECT_MS);
        return;
    }
    struct error err;
    (void)error_set(&err, KTH_ERR_TIMEOUT,
                    "cannot connect within %u ms, although the other node is running: check that "
                    "its name resolves to its current address",
                    OUTDATED_CONNECT_MS);
    close_why(outbound, &err);
}

static void on_due(struct deadline *deadline)
{
    struct outbound *outbound = RING_OWNER(deadline, struct outbound, deadline);
    if (outbound->state == OUTBOUND_WAITING) {
        try_now(outbound);
    } else if (outbound->state == OUTBOUND_OPENING && outbound->is_early) {
        check_early(outbound);
    } else if (outbound->state == OUTBOUND_OPENING) {
        struct error err;
        (void)error_set(&err, KTH_ERR_TIMEOUT,
                        "the other node did not complete the handshake within %u ms: check that "
                        "the address is its peer port and that both nodes use the same TLS setup",
                        outbound->peers->options.hello_ms);
        close_why(outbound, &err);
    }
}

void outbound_init(struct outbound *outbound, struct peers *peers, struct remote *remote,
                   enum net_channel channel, const struct address *address)
{
    KTH_ASSERT(remote->id != 0);
    KTH_ASSERT(remote->id != peers->options.self_id);
    outbound->peers = peers;
    outbound->remote = remote;
    outbound->member_id = remote->id;
    outbound->channel = channel;
    outbound->state = OUTBOUND_WAITING;
    outbound->address = *address;
    deadline_init(&outbound->deadline, on_due);
}

void outbound_start(struct outbound *outbound)
{
    deadline_arm(&outbound->peers->deadlines, &outbound->deadline, 0);
}

void outbound_stop(struct outbound *outbound)
{
    KTH_ASSERT(is_stopped(outbound));
    deadline_cancel(&outbound->deadline);
    if (outbound->state == OUTBOUND_LOOKUP) loop_lookup_cancel(&outbound->lookup);
    if (outbound->state == OUTBOUND_OPENING || outbound->state == OUTBOUND_UP) {
        stream_close(&outbound->stream);
    }
}

void outbound_retry_now(struct outbound *outbound)
{
    if (outbound->state != OUTBOUND_WAITING || outbound->peers->stopping) return;
    deadline_arm(&outbound->peers->deadlines, &outbound->deadline, 0);
}

bool outbound_is_up(const struct outbound *outbound)
{
    return outbound->state == OUTBOUND_UP && outbound->stream.state == STREAM_OPEN;
}

bool outbound_send(struct outbound *outbound, uint8_t *frame, size_t size)
{
    if (!outbound_is_up(outbound)) {
        free(frame);
        return false;
    }
    return stream_write(&outbound->stream, frame, size);
}

void outbound_resend_hello(struct outbound *outbound)
{
    if (outbound_is_up(outbound)) {
        send_hello(outbound);
    } else {
        outbound->hello_changed = true;
    }
}
