#include "rpc/net/loop_lookup.h"

static void on_closed(uv_handle_t *handle)
{
    struct loop_lookup *lookup = handle->data;
    struct addrinfo *found = NULL;
    int code = EAI_AGAIN;
    (void)lookup_take(lookup->running, &code, &found);
    lookup_drop(lookup->running);
    lookup->running = NULL;
    lookup->done(lookup, found, gai_strerror(code));
}

void loop_lookup_cancel(struct loop_lookup *lookup)
{
    uv_handle_t *handle = (uv_handle_t *)&lookup->poll;
    if (uv_is_closing(handle) == 0) uv_close(handle, on_closed);
}

static void on_finished(uv_poll_t *poll, int status, int events)
{
    (void)status;
    (void)events;
    uv_close((uv_handle_t *)poll, on_closed);
}

const char *loop_lookup_start(struct loop_lookup *lookup, uv_loop_t *loop,
                              const struct address *address, loop_lookup_done *done)
{
    const char *why = NULL;
    struct lookup *running = lookup_start(address->host, address->port, &why);
    if (running == NULL) return why;
    if (uv_poll_init(loop, &lookup->poll, lookup_fd(running)) != 0) {
        lookup_drop(running);
        return "the event loop cannot watch another descriptor";
    }
    lookup->running = running;
    lookup->done = done;
    lookup->poll.data = lookup;
    if (uv_poll_start(&lookup->poll, UV_READABLE, on_finished) != 0) loop_lookup_cancel(lookup);
    return NULL;
}
