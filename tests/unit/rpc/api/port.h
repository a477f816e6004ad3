/* port.h - The HTTP API in front of a fake node. The API runs only while a function here waits.
 * port.c puts every test in this directory on the virtual clock. */
#ifndef KTH_TESTS_UNIT_RPC_API_PORT_H
#define KTH_TESTS_UNIT_RPC_API_PORT_H

#include "rpc/api/api.h"
#include "tests/support/fake_server.h"

#define JSON "Content-Type: application/json\r\n"

struct port {
    uv_loop_t loop;
    struct fake_server *node;
    struct api *api;
    struct api_node_state node_state;
    struct http_stats stats;
};

extern struct port port;

void port_start(fake_script *script, struct http_limits limits);
int port_stop(void **state);

/* Returns a new connection to the API. */
int port_connect(void);

/* Runs the event loop for about two milliseconds. */
void port_step(void);

/* Sends a request on a new connection, and returns that connection. */
int port_send(const char *method_and_target, const char *headers, const char *body);

/* Runs the API until it closes @fd, and checks that the response has @status. Returns the response,
 * which is valid until the next call. */
const char *port_receive(int fd, unsigned status);

/* Combines port_send() and port_receive(). */
const char *port_ask(const char *method_and_target, const char *headers, const char *body,
                     unsigned status);

/* Returns the part of @text that follows @wanted, and fails the test if @wanted is missing. */
const char *find(const char *text, const char *wanted);

#endif
