/* raw.h - A blocking protocol client with deadlines that does not use libkathikon. It can send
 * frames that the library never would, and query one specific node. */
#ifndef KTH_TESTS_INTEGRATION_HARNESS_RAW_H
#define KTH_TESTS_INTEGRATION_HARNESS_RAW_H

#include <stdint.h>

#include "raft_fsm/command/result.h"
#include "rpc/wire/frame.h"

struct raw {
    int fd;
    struct buffer in;
};

/* Connects to 127.0.0.1:@port, or to another address; false: refused, or no answer within 2 s.
 * raw_close() in either case. */
bool raw_open(struct raw *raw, uint16_t port);
bool raw_open_host(struct raw *raw, const char *host, uint16_t port);
void raw_close(struct raw *raw);

/* Sends all bytes; false: the other side closed. */
bool raw_send(struct raw *raw, struct slice bytes);
bool raw_send_frame(struct raw *raw, const struct frame *frame);
bool raw_hello(struct raw *raw);                        /* says hello and waits for the welcome */
bool raw_say_hello(struct raw *raw, const char *token); /* and does not wait */

/* The next whole frame (valid until the next call); false: closed, damaged or none within @ms. */
bool raw_receive(struct raw *raw, struct frame *frame_out, uint64_t ms);

/* True if the other side closes within @ms; what it still sends is thrown away. */
bool raw_closed(struct raw *raw, uint64_t ms);

/* QUERY_STATS answered from the node's own state. */
bool raw_stats_of_node(uint16_t port, struct stats_result *stats_out);
bool raw_stats_of_host(const char *host, uint16_t port, struct stats_result *stats_out);

#endif
