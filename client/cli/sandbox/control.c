#include "client/cli/sandbox/control.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "client/cli/sandbox/ports.h"
#include "client/cli/sandbox/report.h"

bool control_open(struct control *control, struct sandbox_session *session)
{
    const struct sandbox_options *options = &session->sandbox.options;
    struct error err = {.status = KTH_OK};
    uint16_t port = options->port == 0 ? 0 : (uint16_t)(options->port + SANDBOX_CONTROL_OFFSET);
    if (!port_listen(options->host, port, &control->listeners, &err)) {
        return sandbox_fail(&session->sandbox, "%s", err.text);
    }
    session->control_port = control->listeners.port;
    return true;
}

void control_close(struct control *control)
{
    listeners_close(&control->listeners);
    while (control->count > 0) {
        (void)close(control->clients[--control->count].fd);
    }
}

size_t control_watch(const struct control *control, struct pollfd polls_out[CONTROL_POLLS_MAX])
{
    size_t count = 0;
    for (size_t i = 0; i < control->count; i++) {
        polls_out[count++] = (struct pollfd){.fd = control->clients[i].fd, .events = POLLIN};
    }
    for (size_t i = 0; i < control->listeners.count && control->count < CONTROL_CLIENTS_MAX; i++) {
        polls_out[count++] = (struct pollfd){.fd = control->listeners.fds[i], .events = POLLIN};
    }
    return count;
}

static void respond(int fd, struct sandbox_session *session, const struct control_request *request)
{
    const char *status = "200 OK";
    const char *error = NULL;
    if (request->rejection != NULL) {
        status = request->rejection;
        error = request->error;
    } else if (!sandbox_session_run(session, &request->action)) {
        status = "409 Conflict";
        error = session->sandbox.error;
    }
    struct buffer body = report_json(session, error);
    /* The response fits in the socket's empty buffer. */
    (void)dprintf(fd,
                  "HTTP/1.1 %s\r\nAllow: POST\r\nConnection: close\r\n"
                  "Content-Type: application/json\r\nContent-Length: %zu\r\n\r\n%.*s",
                  status, body.size, (int)body.size, (const char *)body.data);
    (void)shutdown(fd, SHUT_WR);
    buffer_release(&body);
}

/* Returns false if the client has closed the connection. Input after the head is read and dropped,
 * because closing a socket with unread input could destroy the response. */
static bool client_serve(struct control_client *client, struct sandbox_session *session)
{
    struct control_request request;
    ssize_t size =
        recv(client->fd, client->head + client->size, sizeof(client->head) - client->size, 0);
    if (size <= 0) return size < 0 && errno == EAGAIN;
    if (client->has_response) return true;
    client->size += (size_t)size;
    if (!control_request_parse(slice_of(client->head, client->size), &request)) return true;
    respond(client->fd, session, &request);
    client->has_response = true;
    client->size = 0;
    return true;
}

void control_serve(struct control *control, struct sandbox_session *session, uint64_t now_ms)
{
    for (size_t i = 0; i < control->listeners.count && control->count < CONTROL_CLIENTS_MAX; i++) {
        int fd = accept4(control->listeners.fds[i], NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd < 0) continue;
        control->clients[control->count++] =
            (struct control_client){.fd = fd, .deadline_ms = now_ms + CONTROL_TIMEOUT_MS};
    }
    for (size_t i = control->count; i-- > 0;) {
        struct control_client *client = &control->clients[i];
        if (client_serve(client, session) && now_ms < client->deadline_ms) continue;
        (void)close(client->fd);
        *client = control->clients[--control->count];
    }
}
