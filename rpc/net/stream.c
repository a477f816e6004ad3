#include "rpc/net/stream.h"

#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raft_fsm/base/assert.h"
#include "rpc/net/status_uv.h"

#define ENCRYPT_BYTES (1024u * 1024) /* Roughly the most that one event-loop iteration encrypts. */

static struct stream *stream_of(void *handle)
{
    return ((uv_handle_t *)handle)->data;
}

/* ---- Closing ---- */

static void on_handle_closed(uv_handle_t *handle)
{
    struct stream *stream = stream_of(handle);
    write_queue_release(&stream->queue);
    tls_session_free(stream->tls);
    stream->tls = NULL;
    struct error why = stream->why; /* The callback may free the stream. */
    stream->options.events->on_closed(stream, &why);
}

static void close_now(struct stream *stream)
{
    stream->state = STREAM_CLOSING;
    ring_remove(&stream->dirty);
    uv_close((uv_handle_t *)&stream->tcp, on_handle_closed);
}

static void close_why(struct stream *stream, int uv_code, const char *what)
{
    if (stream->state == STREAM_CLOSING) return;
    (void)error_uv(&stream->why, uv_code, "%s", what);
    close_now(stream);
}

/* ---- Writing ---- */

static void drop_sent(struct stream *stream, size_t size)
{
    size_t gone = write_queue_sent(&stream->queue, size);
    stream->encrypted = stream->encrypted > gone ? stream->encrypted - gone : 0;
}

/* Fills the group's buffer array with the pieces that are ready to send. Returns their number. */
static unsigned gather(struct stream *stream, size_t *bytes_out)
{
    size_t ready = stream->tls == NULL ? stream->queue.count : stream->encrypted;
    size_t count_max = ready < STREAM_WRITE_PARTS ? ready : STREAM_WRITE_PARTS;
    return write_queue_gather(&stream->queue, count_max, stream->group->parts, bytes_out);
}

/* Inserts the TLS session's output into the write queue, between the pieces that are already
 * encrypted and those that are still plaintext. Returns false if allocation fails. */
static bool queue_ciphertext(struct stream *stream)
{
    size_t size = 0;
    uint8_t *bytes = tls_take(stream->tls, &size);
    if (bytes == NULL) return true;
    if (!write_queue_insert(&stream->queue, stream->encrypted, (struct write_piece){bytes, size})) {
        free(bytes);
        return false;
    }
    stream->encrypted++;
    return true;
}

/* Encrypts about ENCRYPT_BYTES of queued plaintext at most. If the stream is ending, adds the TLS
 * close_notify after the last piece. Returns false if allocation fails. */
static bool encrypt_queued(struct stream *stream)
{
    size_t bytes = 0;
    size_t count = 0;
    if (!tls_is_ready(stream->tls)) return queue_ciphertext(stream);
    size_t plain_count = stream->queue.count - stream->encrypted;
    while (count < plain_count && bytes < ENCRYPT_BYTES) {
        const struct write_piece *plain = write_queue_at(&stream->queue, stream->encrypted + count);
        count++;
        bytes += plain->size;
        bool more = count < plain_count && bytes < ENCRYPT_BYTES;
        if (tls_write(stream->tls, plain->memory, plain->size, more) != KTH_OK) return false;
    }
    write_queue_remove(&stream->queue, stream->encrypted, count);
    if (stream->state == STREAM_ENDING && count == plain_count && !stream->tls_ended) {
        stream->tls_ended = true;
        tls_end(stream->tls);
    }
    return queue_ciphertext(stream);
}

static void on_shutdown(uv_shutdown_t *request, int code)
{
    struct stream *stream = request->data;
    if (code != 0) close_why(stream, code, "cannot shut down the connection");
}

static void on_idle(uv_idle_t *idle)
{
    (void)idle; /* An active idle handle keeps the event loop from blocking. */
}

static void mark_dirty(struct stream *stream)
{
    struct stream_group *group = stream->group;
    if (!ring_is_empty(&stream->dirty)) return;
    if (ring_is_empty(&group->dirty)) {
        /* The prepare handle, which flushes the streams, may already have run in this iteration.
         * Keep the event loop from blocking before the next flush. */
        (void)uv_idle_start(&group->idle, on_idle);
    }
    ring_add(&group->dirty, &stream->dirty);
}

/* Starts a pending shutdown or calls on_drained, after the queue has shrunk. */
static void settle(struct stream *stream)
{
    if (stream->state == STREAM_ENDING && stream->queue.bytes == 0 && !stream->shutdown_sent) {
        stream->shutdown_sent = true;
        int code = uv_shutdown(&stream->shutdown, (uv_stream_t *)&stream->tcp, on_shutdown);
        if (code != 0) close_why(stream, code, "cannot shut down the connection");
        return;
    }
    if (stream->above_drain && stream->queue.bytes <= stream->options.drain_bytes) {
        stream->above_drain = false;
        if (stream->state == STREAM_OPEN && stream->options.events->on_drained != NULL) {
            stream->options.events->on_drained(stream);
        }
    }
}

static void flush(struct stream *stream, uv_write_cb on_written)
{
    if (stream->write_in_flight) return;
    if (!stream->connected || stream->state == STREAM_CLOSING) return;
    if (stream->tls != NULL && !encrypt_queued(stream)) {
        close_why(stream, UV_ENOMEM, "cannot encrypt");
        return;
    }
    size_t bytes = 0;
    unsigned count = gather(stream, &bytes);
    if (count > 0) {
        int sent = uv_try_write((uv_stream_t *)&stream->tcp, stream->group->parts, count);
        if (sent < 0 && sent != UV_EAGAIN) {
            close_why(stream, sent, "cannot write");
            return;
        }
        if (sent > 0) drop_sent(stream, (size_t)sent);
        count = gather(stream, &bytes);
    }
    if (count > 0) { /* The socket is full, so let libuv wait for it. */
        stream->flight_bytes = bytes;
        int code = uv_write(&stream->write, (uv_stream_t *)&stream->tcp, stream->group->parts,
                            count, on_written);
        if (code != 0) {
            close_why(stream, code, "cannot write");
            return;
        }
        stream->write_in_flight = true;
    } else if (stream->tls != NULL && stream->queue.count > 0 && tls_is_ready(stream->tls)) {
        mark_dirty(stream); /* There is more to encrypt. */
    }
    settle(stream);
}

static void on_written(uv_write_t *request, int code)
{
    struct stream *stream = request->data;
    stream->write_in_flight = false;
    if (stream->state == STREAM_CLOSING) return;
    if (code != 0) {
        close_why(stream, code, "cannot write");
        return;
    }
    size_t bytes = stream->flight_bytes;
    stream->flight_bytes = 0;
    drop_sent(stream, bytes);
    flush(stream, on_written);
}

void stream_group_flush(struct stream_group *group)
{
    struct ring now; /* Streams that become dirty during the flush wait for the next iteration. */
    ring_init(&now);
    ring_move(&now, &group->dirty);
    (void)uv_idle_stop(&group->idle);
    while (!ring_is_empty(&now)) {
        struct stream *stream = RING_OWNER(now.next, struct stream, dirty);
        ring_remove(&stream->dirty);
        flush(stream, on_written);
    }
}

static void on_prepare(uv_prepare_t *prepare)
{
    stream_group_flush(prepare->data);
}

/* ---- TLS ---- */

/* Closes the stream after a TLS error, and first tries to send the alert to the peer. */
static void close_tls(struct stream *stream, const struct error *err)
{
    if (!stream->write_in_flight && queue_ciphertext(stream)) {
        size_t bytes = 0;
        unsigned count = gather(stream, &bytes);
        if (count > 0) {
            (void)uv_try_write((uv_stream_t *)&stream->tcp, stream->group->parts, count);
        }
    }
    stream->why = *err;
    close_now(stream);
}

/* Passes received bytes to the TLS session. Empty @data starts the handshake. */
static void feed_tls(struct stream *stream, struct slice data)
{
    struct error err = {.status = KTH_OK};
    size_t plain = 0;
    uint8_t *buffer = stream->group->read_bytes;
    enum kth_status status = tls_read(stream->tls, data, buffer, &plain, &err);
    if (status != KTH_OK && status != KTH_ERR_CLOSED) {
        close_tls(stream, &err);
        return;
    }
    if (!queue_ciphertext(stream)) {
        close_why(stream, UV_ENOMEM, "cannot encrypt");
        return;
    }
    if (stream->queue.count > 0 && !stream->write_in_flight) mark_dirty(stream);
    if (stream->state == STREAM_CONNECTING && tls_is_ready(stream->tls)) {
        stream->state = STREAM_OPEN;
        stream->options.events->on_connected(stream);
    }
    if (plain > 0 && stream->state == STREAM_OPEN) {
        stream->options.events->on_read(stream, buffer, plain);
    }
    if (status != KTH_ERR_CLOSED) return;
    if (stream->state == STREAM_ENDING) {
        stream_close(stream);
    } else {
        close_why(stream, UV_EOF, "connection closed by peer");
    }
}

/* Creates the TLS session, if the stream uses TLS. Closes the stream and returns false if
 * allocation fails. */
static bool start_tls(struct stream *stream)
{
    if (stream->options.tls == NULL) return true;
    stream->tls =
        tls_session_new(stream->options.tls, stream->options.tls_role, stream->options.tls_name);
    stream->options.tls_name = NULL;
    if (stream->tls == NULL) close_why(stream, UV_ENOMEM, "cannot encrypt");
    return stream->tls != NULL;
}

/* ---- Reading ---- */

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    struct stream *stream = stream_of(handle);
    (void)suggested;
    /* All streams can share the buffer, because libuv calls on_read_done() right after each
     * read. */
    if (stream->tls != NULL) {
        *buf = uv_buf_init((char *)stream->group->tls_bytes, STREAM_TLS_BYTES);
    } else {
        *buf = uv_buf_init((char *)stream->group->read_bytes, STREAM_READ_BYTES);
    }
}

static void on_read_done(uv_stream_t *tcp, ssize_t size, const uv_buf_t *buf)
{
    struct stream *stream = stream_of(tcp);
    if (size == UV_EOF && stream->state == STREAM_ENDING) {
        stream_close(stream);
    } else if (size < 0) {
        close_why(stream, (int)size, size == UV_EOF ? "connection closed by peer" : "cannot read");
    } else if (size > 0 && stream->tls != NULL) {
        if (stream->state != STREAM_CLOSING) feed_tls(stream, slice_of(buf->base, (size_t)size));
    } else if (size > 0 && stream->state == STREAM_OPEN) {
        stream->options.events->on_read(stream, (const uint8_t *)buf->base, (size_t)size);
    }
}

static void read_start(struct stream *stream)
{
    int code = uv_read_start((uv_stream_t *)&stream->tcp, on_alloc, on_read_done);
    if (code == 0) {
        stream->reading = true;
    } else {
        close_why(stream, code, "cannot read");
    }
}

/* ---- Opening ---- */

static void init(struct stream *stream, struct stream_group *group,
                 const struct stream_options *options)
{
    KTH_ASSERT(options->events->on_read != NULL);
    KTH_ASSERT(options->events->on_closed != NULL);
    KTH_ASSERT(options->queue_bytes_max > 0);
    *stream = (struct stream){.group = group, .options = *options, .state = STREAM_CONNECTING};
    ring_init(&stream->dirty);
    stream->connect.data = stream;
    stream->write.data = stream;
    stream->shutdown.data = stream;
}

static void set_options(struct stream *stream)
{
    uv_os_fd_t fd = -1;
    unsigned unacked_ms = stream->options.unacked_ms_max;
    /* These options are optimizations, so errors are ignored. */
    (void)uv_tcp_nodelay(&stream->tcp, 1);
    if (stream->options.keepalive_s > 0) {
        (void)uv_tcp_keepalive(&stream->tcp, 1, stream->options.keepalive_s);
    }
    if (unacked_ms > 0 && uv_fileno((uv_handle_t *)&stream->tcp, &fd) == 0) {
        (void)setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &unacked_ms, sizeof(unacked_ms));
    }
}

static void on_connected(uv_connect_t *request, int code)
{
    struct stream *stream = request->data;
    if (stream->state == STREAM_CLOSING) return;
    if (code != 0) {
        close_why(stream, code, "cannot connect");
        return;
    }
    stream->connected = true;
    if (stream->tls != NULL) { /* The owner's on_connected runs after the handshake. */
        read_start(stream);
        if (stream->state == STREAM_CONNECTING) feed_tls(stream, slice_of(NULL, 0));
        return;
    }
    stream->state = STREAM_OPEN;
    read_start(stream);
    if (stream->state == STREAM_OPEN) stream->options.events->on_connected(stream);
    if (stream->state == STREAM_OPEN && stream->queue.count > 0) mark_dirty(stream);
}

void stream_group_init(struct stream_group *group, uv_loop_t *loop)
{
    ring_init(&group->dirty);
    group->closed = NULL;
    group->handles = 2;
    int code = uv_prepare_init(loop, &group->prepare);
    KTH_ASSERT(code == 0);
    code = uv_prepare_start(&group->prepare, on_prepare);
    KTH_ASSERT(code == 0);
    uv_unref((uv_handle_t *)&group->prepare);
    code = uv_idle_init(loop, &group->idle);
    KTH_ASSERT(code == 0);
    group->prepare.data = group;
    group->idle.data = group;
}

static void on_group_handle_closed(uv_handle_t *handle)
{
    struct stream_group *group = handle->data;
    KTH_ASSERT(group->handles > 0);
    group->handles--;
    if (group->handles == 0) group->closed(group);
}

void stream_group_close(struct stream_group *group, void (*closed)(struct stream_group *group))
{
    KTH_ASSERT(ring_is_empty(&group->dirty));
    KTH_ASSERT(closed != NULL);
    group->closed = closed;
    uv_close((uv_handle_t *)&group->prepare, on_group_handle_closed);
    uv_close((uv_handle_t *)&group->idle, on_group_handle_closed);
}

void stream_adopt(struct stream *stream, struct stream_group *group,
                  const struct stream_options *options, int fd)
{
    init(stream, group, options);
    int code = uv_tcp_init(group->prepare.loop, &stream->tcp);
    KTH_ASSERT(code == 0);
    stream->tcp.data = stream;
    /* libuv needs only a stream socket, so other address families work too. */
    code = uv_tcp_open(&stream->tcp, fd);
    if (code != 0) {
        (void)close(fd);
        close_why(stream, code, "cannot accept");
        return;
    }
    stream->state = STREAM_OPEN;
    stream->connected = true;
    set_options(stream);
    if (start_tls(stream)) read_start(stream);
}

void stream_connect(struct stream *stream, struct stream_group *group,
                    const struct stream_options *options, const struct sockaddr *to)
{
    KTH_ASSERT(options->events->on_connected != NULL);
    init(stream, group, options);
    uv_loop_t *loop = group->prepare.loop;
    int code = uv_tcp_init_ex(loop, &stream->tcp, to->sa_family);
    /* Creating the socket failed. Initialize the handle without a socket, so that the stream can
     * still close asynchronously. */
    if (code != 0) {
        int again = uv_tcp_init(loop, &stream->tcp);
        KTH_ASSERT(again == 0);
    }
    stream->tcp.data = stream;
    if (code == 0 && !start_tls(stream)) return;
    if (code == 0) {
        set_options(stream);
        code = uv_tcp_connect(&stream->connect, &stream->tcp, to, on_connected);
    }
    if (code != 0) close_why(stream, code, "cannot connect");
}

bool stream_write(struct stream *stream, uint8_t *bytes, size_t size)
{
    KTH_ASSERT(bytes != NULL);
    KTH_ASSERT(size > 0);
    bool taken = stream->state == STREAM_OPEN || stream->state == STREAM_CONNECTING;
    /* TLS overhead can push the queue slightly over its limit. */
    size_t queued = stream->queue.bytes;
    if (!taken || size > stream->options.queue_bytes_max ||
        queued > stream->options.queue_bytes_max - size ||
        !write_queue_insert(&stream->queue, stream->queue.count,
                            (struct write_piece){bytes, size})) {
        free(bytes);
        return false;
    }
    if (stream->queue.bytes > stream->options.drain_bytes) stream->above_drain = true;
    if (stream->state == STREAM_OPEN && !stream->write_in_flight) mark_dirty(stream);
    return true;
}

size_t stream_queued_bytes(const struct stream *stream)
{
    if (!stream->write_in_flight) return stream->queue.bytes;
    size_t left = uv_stream_get_write_queue_size((const uv_stream_t *)&stream->tcp);
    return stream->queue.bytes - stream->flight_bytes + left;
}

uint64_t stream_sent_bytes(const struct stream *stream)
{
    return stream->queue.sent_bytes + (stream->queue.bytes - stream_queued_bytes(stream));
}

void stream_pause(struct stream *stream)
{
    if (stream->state != STREAM_OPEN || !stream->reading) return;
    (void)uv_read_stop((uv_stream_t *)&stream->tcp);
    stream->reading = false;
}

void stream_resume(struct stream *stream)
{
    if (stream->state == STREAM_OPEN && !stream->reading) read_start(stream);
}

void stream_end(struct stream *stream)
{
    if (stream->state == STREAM_CONNECTING) {
        stream_close(stream);
        return;
    }
    if (stream->state != STREAM_OPEN) return;
    if (!stream->reading) read_start(stream);
    if (stream->state != STREAM_OPEN) return;
    stream->state = STREAM_ENDING;
    if (!stream->write_in_flight) mark_dirty(stream);
}

void stream_close(struct stream *stream)
{
    if (stream->state == STREAM_CLOSING) return;
    (void)error_set(&stream->why, KTH_OK, "connection closed locally");
    close_now(stream);
}

bool stream_peer_has_name(const struct stream *stream, const char *name)
{
    return stream->tls != NULL && tls_peer_has_name(stream->tls, name);
}

bool stream_peer_user(const struct stream *stream, char name_out[TLS_USER_SIZE])
{
    return stream->tls != NULL && tls_peer_user(stream->tls, name_out);
}

void stream_peer(const struct stream *stream, struct sockaddr_storage *socket_out)
{
    int size = sizeof(*socket_out);
    memset(socket_out, 0, sizeof(*socket_out));
    if (stream->state == STREAM_CLOSING ||
        uv_tcp_getpeername(&stream->tcp, (struct sockaddr *)socket_out, &size) != 0) {
        memset(socket_out, 0, sizeof(*socket_out)); /* AF_UNSPEC is 0. */
    }
}
