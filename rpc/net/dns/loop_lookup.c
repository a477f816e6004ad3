#include "rpc/net/dns/loop_lookup.h"

static void on_closed(uv_handle_t *handle)
{
    struct loop_lookup *lookup = handle->data;
    struct host_addresses addresses;
    int code = EAI_AGAIN;
    if (--lookup->handle_count > 0) return;
    if (lookup->running != NULL) (void)lookup_take(lookup->running, &code, &addresses);
    lookup_drop(lookup->running);
    lookup->running = NULL;
    /* If the name server reports that the name is gone, so is its machine. An attempt to reach the
     * old address would have to time out, which delays the connection to the replacement. */
    bool is_gone = code == EAI_NONAME || code == EAI_NODATA;
    bool found = code == 0 || (!is_gone && last_known_get(&lookup->name, &addresses));
    lookup->uses_last_known = found && code != 0;
    lookup->done(lookup, found ? &addresses : NULL, gai_strerror(code));
}

void loop_lookup_cancel(struct loop_lookup *lookup)
{
    if (uv_is_closing((uv_handle_t *)&lookup->timer) != 0) return;
    uv_close((uv_handle_t *)&lookup->timer, on_closed);
    if (lookup->running != NULL) uv_close((uv_handle_t *)&lookup->poll, on_closed);
}

static void on_finished(uv_poll_t *poll, int status, int events)
{
    (void)status;
    (void)events;
    loop_lookup_cancel(poll->data);
}

static void on_late(uv_timer_t *timer)
{
    loop_lookup_cancel(timer->data);
}

const char *loop_lookup_start(struct loop_lookup *lookup, uv_loop_t *loop,
                              const struct address *address, loop_lookup_done *done)
{
    struct host_addresses known;
    const char *why = NULL;
    bool is_known = last_known_get(address, &known);
    struct lookup *running = lookup_start(address->host, address->port, &why);
    if (running != NULL && uv_poll_init(loop, &lookup->poll, lookup_fd(running)) != 0) {
        lookup_drop(running);
        running = NULL;
        why = "the event loop cannot watch another descriptor";
    }
    if (running == NULL && !is_known) return why;
    (void)uv_timer_init(loop, &lookup->timer);
    lookup->poll.data = lookup->timer.data = lookup;
    lookup->handle_count = running != NULL ? 2 : 1;
    lookup->running = running;
    lookup->name = *address;
    lookup->done = done;
    if (running == NULL || uv_poll_start(&lookup->poll, UV_READABLE, on_finished) != 0) {
        loop_lookup_cancel(lookup);
    } else if (is_known) {
        (void)uv_timer_start(&lookup->timer, on_late, LOOKUP_WAIT_MS, 0);
    }
    return NULL;
}
