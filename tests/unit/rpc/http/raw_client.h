/* raw_client.h - A raw socket client for an HTTP server that runs on the test's event loop.
 *
 * Every wait runs the loop, and fails the test after a deadline. */
#ifndef KTH_TESTS_UNIT_RPC_HTTP_RAW_CLIENT_H
#define KTH_TESTS_UNIT_RPC_HTTP_RAW_CLIENT_H

#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "raft_fsm/base/buffer.h"
#include "rpc/net/tls.h"

extern uv_loop_t guest_loop;

extern uint16_t guest_port; /* of the server */

struct guest {
    struct guest *next;
    int fd;
    struct tls_session *tls; /* NULL: plain */
    bool has_ended;          /* the server has closed its side */
    bool was_reset;          /* and not in good order */
    struct buffer heard;     /* what came behind the last answer that was taken */
};

struct answer {
    unsigned status; /* 0: the connection ended without one */
    char head[8192];
    char body[8192]; /* chunks put together; cut if it is longer */
    size_t body_size;
    bool is_whole;
};

struct guest *guest_open(void);

/* The same with TLS, and what @tls has to show. */
struct guest *guest_open_tls(const struct tls *tls);
void guest_close(struct guest *guest);

/* Closes those that are open, and frees all. */
void guests_free(void);

/* Sends all of it, as far as the server reads. */
void guest_say(struct guest *guest, const char *text);
void guest_send(struct guest *guest, const void *data, size_t size);

/* The next answer; @to_head: of a HEAD request, which has no body. */
struct answer *guest_hear(struct guest *guest);
struct answer *guest_hear_head(struct guest *guest);

/* Turns the loop until the server has closed its side. */
void guest_hear_end(struct guest *guest);

/* A connection of its own for one request. */
struct answer *guest_ask(const char *text);

/* Turns the loop until @condition; and for so many turns. */
void guest_until(bool (*condition)(void));
void guest_turn(unsigned times);

/* Checks that the event loop goes idle, so that waiting clients cost no CPU. */
void guest_expect_rest(void);

/* @body: NULL: any. */
void expect(const struct answer *answer, unsigned status, const char *body);

/* The header's value in the answer's head; NULL: none. Valid until the next call. */
const char *answer_header(const struct answer *answer, const char *name);

#endif
