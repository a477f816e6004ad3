/* stream_rig.h - Both ends of a loopback connection on one event loop. */
#ifndef KTH_TESTS_UNIT_RPC_NET_STREAM_RIG_H
#define KTH_TESTS_UNIT_RPC_NET_STREAM_RIG_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

#include <cmocka.h>

#include "rpc/net/acceptor.h"
#include "rpc/net/stream.h"
#include "tests/support/hang.h"

struct end {
    struct stream stream;
    bool open;
    bool connected;
    uint32_t closed_count;
    uint32_t drained_count;
    uint32_t read_count;
    uint64_t read_bytes;
    uint64_t read_sum; /* of position * byte: tells order */
    bool close_on_read;
    bool end_on_read;
    struct error why;
};

struct fixture {
    uv_loop_t loop;
    struct stream_group group;
    struct acceptor acceptor;
    uv_timer_t guard;
    struct sockaddr_storage address;
    struct end client;
    struct end server;
    bool group_closed;
    bool late;
    const struct tls *client_tls; /* NULL: plain */
    const struct tls *server_tls;
    enum tls_role server_role;
    const char *server_name; /* that the client wants to see */
};

extern struct fixture *fixture; /* of the test */

/* Bytes of which each tells its place. The caller's. */
uint8_t *letters(size_t size);

void on_guard(uv_timer_t *timer);

/* Runs the loop until @condition holds. */
#define RUN_UNTIL(condition)                                     \
    do {                                                         \
        fixture->late = false;                                   \
        uv_timer_start(&fixture->guard, on_guard, hang_ms(), 0); \
        while (!(condition) && !fixture->late) {                 \
            (void)uv_run(&fixture->loop, UV_RUN_ONCE);           \
        }                                                        \
        uv_timer_stop(&fixture->guard);                          \
        if (fixture->late) fail_msg("in vain: %s", #condition);  \
    } while (0)

int rig_set_up(void **state);
int rig_tear_down(void **state);

void dial(void);
void connect_both(void);

#endif
