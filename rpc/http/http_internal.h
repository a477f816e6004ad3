/* http_internal.h - what the files of this folder know of each other.
 *
 * A `connection` is one socket, from its accept to its close. An `exchange` is one request on it: there is none
 * between two requests, and never more than one. Both belong to libmicrohttpd's objects of the same meaning, which
 * are called `base` here. Loop thread. */
#ifndef KTH_RPC_HTTP_HTTP_INTERNAL_H
#define KTH_RPC_HTTP_HTTP_INTERNAL_H

#include <microhttpd.h>

#include "rpc/http/http.h"
#include "rpc/http/min_rate.h"
#include "rpc/http/watch.h"
#include "rpc/net/acceptor.h"
#include "rpc/net/ring.h"

/* Such a part of all connections, and as much memory again, is kept for urgent requests. */
#define HTTP_KEPT_PART 16u

struct http {
    struct http_options options; /* with all limits filled in */
    struct MHD_Daemon *daemon;
    struct acceptor acceptor;
    uv_poll_t poll;         /* libmicrohttpd's descriptors */
    uv_idle_t soon;         /* active: libmicrohttpd runs once more without waiting */
    uv_timer_t sweep;       /* looks at all deadlines */
    struct watcher watcher; /* the sockets that libmicrohttpd does not look at */
    bool has_resumed;       /* an exchange was, since libmicrohttpd ran last */
    struct ring idle;       /* connections without an exchange, the longest idle first */
    struct ring busy;       /* the others */
    struct ring lingering;  /* sockets that are only read away, the oldest first: linger.h */
    uint32_t linger_count;
    uint32_t connection_count;
    uint32_t busy_count;   /* of them, those with an exchange */
    uint32_t held_count;   /* exchanges that wait for the owner */
    uint32_t wait_count;   /* exchanges that may stay for long: exchange_wait() */
    uint64_t memory_bytes; /* of the bodies and answers of all exchanges */
    uint64_t answer_bytes; /* of the answers alone */
    bool draining;
    bool stopping;
    uint32_t handles;
    void (*stopped)(void *context);
    void *stopped_context;
};

struct http_connection {
    struct http *http;
    struct MHD_Connection *base;
    struct ring link; /* in http->idle or http->busy */
    struct watch watch;
    struct exchange *exchange; /* NULL: idle */
    int fd;
    struct sockaddr_storage address; /* on our side; AF_UNSPEC: it was gone at once */
    struct tls_keys *keys;           /* NULL: plain */
    struct tls_source source;        /* of its bytes, with TLS */
    bool is_shaking;                 /* the handshake waits for the client; suspended and watched */
    struct buffer target;            /* of the request, as it came; ends with a zero byte */
    const char *target_place;        /* where it was in libmicrohttpd's memory */
    bool has_begun;   /* idle: the head of a request is on its way, or due after the connect */
    bool has_unread;  /* closed before the client had sent everything */
    bool is_cut;      /* the socket is shut: whatever still happens ends it */
    struct pace pace; /* of what is coming or going; idle: since when it is, and what had come */
};

enum exchange_stage {
    STAGE_HEAD,   /* the head is there, nobody has looked at it */
    STAGE_ASK,    /* it is sound and without a body; on_request follows */
    STAGE_ASKED,  /* the owner has it. A body waits for the owner's word */
    STAGE_BODY,   /* the body is coming */
    STAGE_WHOLE,  /* everything is there but the answer */
    STAGE_ANSWER, /* libmicrohttpd has the answer, or asks for its pieces */
};

enum body_use {
    BODY_UNUSED, /* the owner has said nothing yet */
    BODY_TAKE,
    BODY_STREAM,
    BODY_WASTE, /* read away, so that the answer can follow */
};

#define BODY_UNKNOWN UINT64_MAX /* it comes in chunks */

struct exchange {
    struct http_connection *connection;
    void *data;
    const char *method;
    const char *path;        /* in the connection's target */
    struct buffer arguments; /* of the query, decoded */
    enum exchange_stage stage;
    bool is_told;    /* on_request was called: so on_over will be */
    bool is_held;    /* suspended in libmicrohttpd */
    bool is_watched; /* and its socket watched, since it has been held for a while */
    bool is_woken;   /* exchange_resume() or an answer came before it was held */
    bool is_refused; /* the server has answered by itself: what the owner says is dropped */
    bool is_last;    /* the request ends its connection */
    bool waits;      /* exchange_wait() */

    struct {
        uint64_t size; /* 0: none. BODY_UNKNOWN */
        enum body_use use;
        struct buffer bytes;
        uint64_t wasted;
        void (*on_body)(struct exchange *exchange, struct slice body);
        bool (*on_piece)(struct exchange *exchange, struct slice piece);
    } body;

    struct {
        unsigned status;       /* 0: none yet */
        struct buffer headers; /* name, zero, value, zero, ... */
        struct buffer bytes;
        size_t sent;     /* of a stream's bytes */
        uint64_t length; /* of a whole stream; 0: not known */
        enum exchange_more state;
        enum exchange_more (*more)(struct exchange *exchange, struct buffer *to);
    } answer;

    uint64_t deadline_ms; /* while it is held without an answer */
    void (*on_late)(struct exchange *exchange);
    uint64_t memory_bytes; /* its parts of http->memory_bytes and http->answer_bytes */
    uint64_t answer_bytes;
};

/* ---- http.c ---- */

/* Has libmicrohttpd run in the next turn of the loop. */
void http_run_soon(struct http *http);

/* ---- exchange.c ---- */

/* The connection has its target. NULL: no memory. */
struct exchange *exchange_new(struct http_connection *connection, const char *method);

/* Tells the owner, if it knows of it, and frees. */
void exchange_end(struct exchange *exchange);

/* Waits: libmicrohttpd leaves it alone until exchange_resume(), which may have come already. Only from libmicrohttpd's
 * callbacks. */
void exchange_hold(struct exchange *exchange);

/* It has been held for a while: whether its client is still there is worth a look. Most are answered before. */
void exchange_watch(struct exchange *exchange);

/* True if it may have what is kept for urgent requests. */
bool exchange_is_urgent(const struct exchange *exchange);

/* True if it may take @bytes more. */
bool exchange_has_room(const struct exchange *exchange, uint64_t bytes);

/* An answer by the server itself. The owner is not asked any more. */
void exchange_refuse(struct exchange *exchange, unsigned status, const char *why);

/* Tells the server how much memory it has now. */
void exchange_count_memory(struct exchange *exchange);

/* ---- answer.c ---- */

/* Hands the answer to libmicrohttpd, with the headers that every answer has: once, from request_on_call(). MHD_NO: no
 * memory; the connection has to end. */
enum MHD_Result answer_give(struct exchange *exchange);

/* ---- request.c: the callbacks of libmicrohttpd, whose @context is the http ---- */

void *request_on_target(void *context, const char *target, struct MHD_Connection *base);
enum MHD_Result request_on_call(void *context, struct MHD_Connection *base, const char *path,
                                const char *method, const char *version, const char *upload,
                                size_t *upload_size, void **place);
void request_on_completed(void *context, struct MHD_Connection *base, void **place,
                          enum MHD_RequestTerminationCode code);

#endif
