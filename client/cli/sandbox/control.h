/* control.h - The control port: an HTTP server that runs one command for each connection.
 *
 * Commands run one at a time, on the main thread. Connections beyond the limit wait in the kernel's
 * backlog. */
#ifndef KTH_CLIENT_CLI_SANDBOX_CONTROL_H
#define KTH_CLIENT_CLI_SANDBOX_CONTROL_H

#include <poll.h>

#include "client/cli/sandbox/control_request.h"
#include "client/cli/sandbox/session.h"
#include "rpc/net/listener.h"

#define CONTROL_CLIENTS_MAX 32u
#define CONTROL_TIMEOUT_MS  10000u /* From accepting a connection until its request has arrived. */
#define CONTROL_POLLS_MAX   (ADDRESS_LIST_MAX + CONTROL_CLIENTS_MAX)

struct control_client {
    int fd;
    uint64_t deadline_ms;
    bool has_response;
    size_t size;
    uint8_t head[CONTROL_HEAD_BYTES_MAX];
};

/* A zeroed struct is a closed port, with which all functions work. */
struct control {
    struct listeners listeners;
    size_t count;
    struct control_client clients[CONTROL_CLIENTS_MAX];
};

/* Listens, and sets the `control_port` of @session. Returns false and sets its error on failure. */
bool control_open(struct control *control, struct sandbox_session *session);
void control_close(struct control *control);

/* Fills in the events to wait for, and returns their number. */
size_t control_watch(const struct control *control, struct pollfd polls_out[CONTROL_POLLS_MAX]);

/* Accepts connections, and runs the commands that have arrived. Never waits for a client. */
void control_serve(struct control *control, struct sandbox_session *session, uint64_t now_ms);

#endif
