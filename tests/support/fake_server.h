/* fake_server.h - A scripted node that speaks the client protocol, for testing clients against
 * late, lost, invalid and error responses.
 *
 * A separate thread accepts any number of connections on 127.0.0.1, sends the welcome, and
 * passes each request to the test's callback. All requests are recorded in arrival order, and
 * the test can inspect them after fake_server_stop(). */
#ifndef KTH_TESTS_SUPPORT_FAKE_SERVER_H
#define KTH_TESTS_SUPPORT_FAKE_SERVER_H

#include <pthread.h>
#include <stdint.h>

#include "raft_fsm/base/buffer.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "rpc/wire/frame.h"
#include "rpc/wire/message.h"

#define FAKE_REQUESTS_MAX    4096u
#define FAKE_CONNECTIONS_MAX 16u

enum fake_action {
    FAKE_ANSWER,       /* reply->result as a FRAME_RESULT */
    FAKE_ERROR,        /* reply->error as a FRAME_ERROR */
    FAKE_SILENCE,      /* nothing, and go on */
    FAKE_CLOSE,        /* close without an answer */
    FAKE_ANSWER_CLOSE, /* answer, then close */
    FAKE_RAW,          /* reply->result's bytes as they are, no frame around them */
    FAKE_STOP_READING, /* keep the connection, never read or write again */
    FAKE_GOODBYE, /* reply->error as a FRAME_GOODBYE, then answer with result if there is one */
};

struct fake_request {
    uint64_t request_id;
    uint32_t connection; /* number of the connection, from 0 */
    uint16_t type;
    uint16_t flags;
    uint32_t deadline_ms;
    uint8_t *bytes; /* the command */
    size_t size;
};

struct fake_reply {
    enum fake_action action;
    struct buffer result;
    struct wire_error error;
};

struct fake_server;

/* What to do with @request, the @number-th (from 0). Runs in the server's thread. */
typedef void fake_script(struct fake_server *server, const struct fake_request *request,
                         uint32_t number, struct fake_reply *reply);

struct fake_server {
    uint16_t port;
    char address[32]; /* "127.0.0.1:port" */
    fake_script *script;
    void *context;
    /* Set before the first connection. */
    uint64_t node_id;
    uint64_t cluster_id;
    uint64_t leader_id;         /* 0: not known */
    const char *leader_address; /* NULL: "" */
    const char *members;        /* NULL: "" */
    uint16_t version;           /* of the welcome; 0: WIRE_VERSION */
    uint32_t in_flight_max;
    bool silent_hello;                /* never says welcome */
    uint32_t hello_ms;                /* what a welcome costs its thread */
    const struct buffer *welcome_raw; /* bytes instead of a welcome; then it closes */
    const struct wire_error *refusal; /* instead of a welcome; then it closes */

    char token[WIRE_TOKEN_MAX + 1]; /* of the last hello, from its answer on */
    uint32_t request_count;         /* read under the lock, or after stop */
    _Atomic uint32_t connection_count;
    uint32_t cancel_count;
    uint32_t ping_count;
    bool answer_pings;
    struct fake_request requests[FAKE_REQUESTS_MAX];

    pthread_mutex_t lock;
    pthread_t thread;
    int listener;
    int wake[2];
    struct fake_connection *connections;
};

/* Listens; the thread begins. Ends the program if the system has no socket or thread. */
struct fake_server *fake_server_start(fake_script *script, void *context);

/* A copy of the values above may be changed between start and the first connect. */
void fake_server_stop(struct fake_server *server); /* joins; the record stays */
void fake_server_free(struct fake_server *server); /* NULL is fine; stops if it runs */

/* Closes all connections that are open now, from the test's thread. */
void fake_server_drop_all(struct fake_server *server);

/* Waits until @count requests came, at most @ms. */
bool fake_server_wait(struct fake_server *server, uint32_t count, uint32_t ms);

/* A script that answers every command as an empty state machine of endless good will would: enqueued
 * jobs are new, claims empty, finishes good. */
void fake_good(struct fake_server *server, const struct fake_request *request, uint32_t number,
               struct fake_reply *reply);

/* A port of 127.0.0.1 on which nobody listens. */
uint16_t fake_dead_port(void);

#endif
