/* peer.h - A load generator for other queue systems, with the phases and metrics of
 * bench_cluster. It runs on one epoll thread, either as a closed loop or at a fixed rate with
 * latency measured from the scheduled time.
 *
 * A protocol consists of five functions, which write requests to the connection's buffer and
 * report the responses. Responses on a connection arrive in request order. On an error the
 * program prints a message and exits. */
#ifndef KTH_TESTS_BENCH_PEERS_PEER_H
#define KTH_TESTS_BENCH_PEERS_PEER_H

#include <stddef.h>
#include <stdint.h>

#include "raft_fsm/base/buffer.h"

#define PEER_WINDOW_MAX 1024u
#define PEER_JOB_ID_MAX 128u
#define PEER_STAMP      16u /* hex digits at the beginning of the args: when the job was due, in ns */

enum peer_request { PEER_ENQUEUE, PEER_CLAIM, PEER_COMPLETE, PEER_REQUESTS };

struct peer_options {
    const char *peer;
    const char *phase;
    const char *queue;
    const char *mode; /* what a protocol makes of it */
    uint16_t port;    /* on loopback */
    unsigned run;
    unsigned producers;
    unsigned workers;
    unsigned window;     /* enqueues in flight on each producer's connection */
    unsigned list;       /* jobs of one enqueue */
    unsigned claim_list; /* at most, of one claim */
    unsigned args_bytes;
    unsigned prefetch; /* jobs that a server may push ahead */
    double seconds;
    double rate;       /* jobs a second over all producers; 0: as fast as answers come */
    uint64_t jobs_max; /* the end, if so many were enqueued (with workers: completed) before */
    const char *pids;  /* of the servers, with commas; their children count as well */
};

struct peer_operation {
    uint64_t begun_ns;
    enum peer_request request;
    unsigned jobs;
};

struct peer_connection {
    int fd;
    unsigned number;
    bool worker;
    struct buffer in; /* what was received and not taken yet */
    struct buffer out;
    size_t sent; /* of out */
    struct peer_operation operations[PEER_WINDOW_MAX];
    unsigned first; /* the oldest that is not answered */
    unsigned next;
    unsigned held; /* jobs that were claimed and not completed yet */
    char (*ids)[PEER_JOB_ID_MAX];
    uint64_t retry_ns; /* an empty queue is asked again then */
    unsigned left;     /* the protocol's: answers that belong to the oldest operation */
    uint64_t tag;
    uint64_t since_ns;
};

struct peer_protocol {
    const char *name;
    bool pushes; /* the server sends jobs by itself: no claims; receive() completes them */
    void (*setup)(struct peer_connection *connection); /* may block */
    void (*enqueue)(struct peer_connection *connection, unsigned jobs);
    void (*claim)(struct peer_connection *connection, unsigned jobs);
    void (*complete)(struct peer_connection *connection); /* all that it holds */
    /* Takes whole answers from the beginning of @bytes; returns how many bytes they were. */
    size_t (*receive)(struct peer_connection *connection, const char *bytes, size_t size);
};

extern const struct peer_protocol peer_beanstalkd;
extern const struct peer_protocol peer_nats;
extern const struct peer_protocol peer_postgres;
extern const struct peer_protocol peer_rabbitmq;
extern const struct peer_protocol peer_redis;

extern struct peer_options peer_options;

uint64_t peer_now_ns(void);
[[noreturn]] void peer_fail(const char *format, ...) __attribute__((format(printf, 1, 2)));

void peer_put(struct peer_connection *connection, const void *bytes, size_t size);
void peer_print(struct peer_connection *connection, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
const char *peer_args(void); /* args_bytes of them, stamped */
void peer_put_args(struct peer_connection *connection);

/* In setup(): sends all, and waits for more bytes in connection->in. */
void peer_exchange(struct peer_connection *connection);

/* The oldest operation that is not answered; NULL: there is none. */
const struct peer_operation *peer_oldest(const struct peer_connection *connection);

/* It is answered, with @jobs jobs. */
void peer_done(struct peer_connection *connection, unsigned jobs);

/* One more of the peer_left answers to the oldest operation came; the last of @expected ends it. */
void peer_part_done(struct peer_connection *connection, unsigned expected, unsigned jobs);

/* A job was received, to be completed under @id. */
void peer_job(struct peer_connection *connection, const char *id, size_t id_size, const char *args);

/* For servers that push: @jobs were completed, without an answer. */
void peer_completed(struct peer_connection *connection, unsigned jobs);
void peer_claim_took(uint64_t ns);
bool peer_is_ending(void);

#endif
