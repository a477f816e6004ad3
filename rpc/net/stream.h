/* stream.h - A TCP connection on a libuv loop, with read callbacks and a bounded write queue.
 *
 * Streams belong to a group. The group has one shared read buffer, so an idle connection needs no
 * buffer. Just before the event loop waits, the group flushes each stream's pending writes with one
 * writev().
 *
 * A stream starts with stream_adopt() or stream_connect(). After that, on_closed is called exactly
 * once, and the stream may be freed during that callback or later. stream_close() may be called at
 * any time and any number of times.
 *
 * With options.tls, encryption is transparent to the owner. Writes are queued, and no data is
 * delivered, until the TLS handshake is complete.
 *
 * The process must ignore SIGPIPE, or a write to a reset connection would kill it. Loop thread
 * only. */
#ifndef KTH_RPC_NET_STREAM_H
#define KTH_RPC_NET_STREAM_H

#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "rpc/net/error.h"
#include "rpc/net/ring.h"
#include "rpc/net/tls.h"
#include "rpc/net/write_queue.h"

#define STREAM_READ_BYTES  (64u * 1024) /* Maximum size passed to on_read. */
#define STREAM_WRITE_PARTS 1024u        /* The system's limit on buffers per writev(). */
#define STREAM_TLS_BYTES   (STREAM_READ_BYTES - TLS_PLAIN_EXTRA) /* Ciphertext read at once. */

struct stream_group {
    uv_prepare_t prepare;
    uv_idle_t idle; /* Keeps the event loop from blocking while a flush is pending. */
    uint8_t handles;
    struct ring dirty; /* Streams written to during this event-loop iteration. */
    void (*closed)(struct stream_group *group);
    uv_buf_t parts[STREAM_WRITE_PARTS];
    uint8_t read_bytes[STREAM_READ_BYTES];
    uint8_t tls_bytes[STREAM_TLS_BYTES]; /* Ciphertext, before decryption. */
};

enum stream_state {
    STREAM_CONNECTING,
    STREAM_OPEN,
    STREAM_ENDING,  /* Sends the queued data, then shuts down. Discards input. */
    STREAM_CLOSING, /* Waiting for on_closed. */
};

struct stream;

/* Callbacks to the stream's owner. A callback may call any function in this header. */
struct stream_events {
    /* Called when stream_connect() succeeds. May be NULL for an adopted stream. */
    void (*on_connected)(struct stream *stream);
    /* Delivers 1 to STREAM_READ_BYTES bytes, which are valid only during the call. */
    void (*on_read)(struct stream *stream, const uint8_t *data, size_t size);
    /* Called when a write queue that exceeded drain_bytes has shrunk to that size or less. May be
     * NULL. */
    void (*on_drained)(struct stream *stream);
    /* Called when the stream has closed. @why->status is KTH_ERR_CLOSED if the peer closed the
     * connection, and KTH_OK after stream_close(). */
    void (*on_closed)(struct stream *stream, const struct error *why);
};

struct stream_options {
    const struct stream_events *events; /* Not copied. */
    void *context;
    size_t queue_bytes_max;  /* Writes that would exceed this are rejected. */
    size_t drain_bytes;      /* Threshold for on_drained. */
    uint32_t keepalive_s;    /* Idle seconds before TCP keepalive probes; 0 disables them. */
    uint32_t unacked_ms_max; /* TCP_USER_TIMEOUT; 0 uses the system default. */
    const struct tls *tls;   /* NULL for plain TCP. */
    enum tls_role tls_role;
    const char *tls_name; /* See tls_session_new(). Used only while the stream is being opened. */
};

struct stream { /* Embedded in its owner. Use the functions below to read it. */
    uv_tcp_t tcp;
    uv_connect_t connect;
    uv_write_t write;
    uv_shutdown_t shutdown;
    struct stream_group *group;
    struct stream_options options;
    struct ring dirty;
    enum stream_state state;
    bool reading;
    bool write_in_flight; /* libuv is waiting for the socket to become writable. */
    bool above_drain;
    bool shutdown_sent;
    bool connected;          /* The TCP connection is established, so TLS can start. */
    struct tls_session *tls; /* NULL for plain TCP. */
    bool tls_ended;
    struct write_queue queue; /* Includes the write in flight. */
    size_t encrypted; /* Number of pieces at the front of the queue that are already encrypted. */
    size_t flight_bytes; /* Size of the write in flight. */
    struct error why;
};

void stream_group_init(struct stream_group *group, uv_loop_t *loop);

/* Closes the group, whose streams must all be closed. Calls @closed from the event loop, after
 * which the group may be freed. */
void stream_group_close(struct stream_group *group, void (*closed)(struct stream_group *group));

/* Flushes pending writes now instead of at the end of the event-loop iteration. */
void stream_group_flush(struct stream_group *group);

/* Takes ownership of @fd, a connected stream socket of any family, and starts reading. A failure is
 * reported through on_closed. */
void stream_adopt(struct stream *stream, struct stream_group *group,
                  const struct stream_options *options, int fd);

/* Connects to @to, and later calls on_connected or on_closed. Writes are queued until the
 * connection is up. Only the system's connect timeout applies, so the owner should arm a
 * deadline. */
void stream_connect(struct stream *stream, struct stream_group *group,
                    const struct stream_options *options, const struct sockaddr *to);

/* Queues @bytes and takes ownership of them. They must come from malloc(), and @size must be
 * positive. Frees the bytes and returns false if the queue is full, allocation fails or the stream
 * is closing. */
bool stream_write(struct stream *stream, uint8_t *bytes, size_t size);

/* The first function returns the number of queued bytes that the kernel has not accepted yet. The
 * second returns the total number of bytes that the kernel has accepted. A stream is stalled if
 * bytes are queued and that total does not grow. */
size_t stream_queued_bytes(const struct stream *stream);
uint64_t stream_sent_bytes(const struct stream *stream);

/* Pause and resume reading. While the stream is paused, TCP flow control holds back the peer, and
 * no data is lost. */
void stream_pause(struct stream *stream);
void stream_resume(struct stream *stream);

/* Closes the stream gracefully, so that a TCP reset cannot destroy the last response. Sends the
 * queued data, shuts down the write side, and discards input until the peer closes. The peer may
 * never close, so the owner should arm a deadline. */
void stream_end(struct stream *stream);

/* Closes the stream immediately and drops the queued data. on_closed runs later from the event
 * loop. */
void stream_close(struct stream *stream);

/* Returns true if the peer presented a certificate for @name. */
bool stream_peer_has_name(const struct stream *stream, const char *name);

/* Copies the common name of the peer's certificate to @name_out. Returns false unless the
 * certificate has exactly one common name and that name fits. */
bool stream_peer_user(const struct stream *stream, char name_out[TLS_USER_SIZE]);

/* Stores the peer's address, or AF_UNSPEC if the connection is gone. The result suits
 * address_show(). */
void stream_peer(const struct stream *stream, struct sockaddr_storage *socket_out);

#endif
