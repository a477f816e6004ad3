/* rig.h - An RPC server with a fake service, and clients on real sockets, on one thread. Every
 * wait runs the event loop. All times use the virtual clock. */
#ifndef KTH_TESTS_UNIT_RPC_SERVER_RIG_H
#define KTH_TESTS_UNIT_RPC_SERVER_RIG_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "raft_fsm/command/command.h"
#include "raft_fsm/command/result.h"
#include "rpc/server/server.h"
#include "rpc/wire/frame.h"
#include "rpc/wire/message.h"
#include "tests/support/fake_service.h"

#define RIG_WAIT_MS 20000u /* no test waits longer for anything */

struct rig_node {
    struct fake_service fake;
    struct server_options options;
    struct server *server;
    bool echo; /* answer all that is pending in each turn */
    bool drained;
    bool stopped;
    bool alive;
    char note[512]; /* the last one */
};

struct client {
    struct client *next;
    int fd;
    struct buffer in;
    size_t used; /* of `in` */
};

struct rig {
    uv_loop_t loop;
    struct rig_node nodes[2];
    struct client *clients;
};

extern struct rig rig;

/* Around each test; _one: with the first node started. */
int rig_setup(void **state);
int rig_setup_one(void **state);
int rig_teardown(void **state);

/* Node @index with options as they are in the rig. */
void rig_start(size_t index);
void rig_stop(size_t index);

/* Runs one loop iteration that blocks for at most 10 ms, or @count iterations of at most 1 ms. */
void rig_turn(void);
void rig_turns(unsigned count);

/* Turns until @condition; fails the test after RIG_WAIT_MS. */
#define RIG_WAIT(condition)                                                 \
    do {                                                                    \
        uint64_t rig_end_ms = rig_now_ms() + RIG_WAIT_MS;                   \
        while (!(condition)) {                                              \
            if (rig_now_ms() > rig_end_ms) fail_msg("waited: " #condition); \
            rig_turn();                                                     \
        }                                                                   \
    } while (0)

uint64_t rig_now_ms(void);

/* Connected, nothing said. @receive_bytes: of the socket's buffer, 0: the system's. What a test leaves open is closed
 * behind it. */
struct client *client_open(size_t node, int receive_bytes);
/* Connected and welcomed. */
struct client *client_greet(size_t node);
/* Connected; the hello is said with @token, which is also the user's name (fake_service.h). */
struct client *client_hello(size_t node, const char *token);
struct client *client_greet_as(size_t node, const char *token);
void client_close(struct client *client);

/* Sends it all, turning the loop. */
void client_send_bytes(struct client *client, struct slice bytes);
void client_send(struct client *client, const struct frame *frame);

/* The next frame; its payload is valid until the next call. False: the connection ended. */
bool client_next(struct client *client, struct frame *frame_out);

/* True if the server ends the connection; frames that come before are thrown away. */
bool client_ended(struct client *client);

/* Frames of the usual requests. @deadline_ms 0: none. */
void client_heartbeat(struct client *client, uint64_t id, uint32_t deadline_ms);
void client_request(struct client *client, uint64_t id, uint16_t flags, struct slice command);

/* The same for all numbers from @first to @last. */
void client_heartbeats(struct client *client, uint64_t first, uint64_t last);

/* The next frame must be this answer; the next ones. */
void expect_result(struct client *client, uint64_t id);
void expect_results(struct client *client, uint64_t first, uint64_t last);
/* @fake gets one request, and its answer is that one. */
void expect_served(struct fake_service *fake, struct client *client, uint64_t id);
void expect_error(struct client *client, uint16_t type, uint64_t id, enum kth_status status,
                  const char *text_part);

/* Encoded commands; valid until the next call. */
struct slice command_heartbeat_bytes(uint64_t number);
struct slice command_claim_bytes(uint32_t wait_ms);
struct slice command_stats_bytes(void);
struct slice command_cluster_bytes(void);

#endif
