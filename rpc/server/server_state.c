/* server_state.c - Logging and deferred work, which every part of the RPC server can request. */
#include <stdarg.h>
#include <stdio.h>

#include "rpc/server/server_internal.h"

void server_log_event(struct server *server, int level, const char *format, ...)
{
    char text[512];
    if (server->options.on_note == NULL) return;
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    server->options.on_note(server->options.context, level, text);
}

void server_wake(struct server *server)
{
    if (!server->closing_base) (void)uv_idle_start(&server->idle, server->on_idle);
}

void server_settle(struct server *server)
{
    if (server->state == SERVER_OPEN || server->closing_base) return;
    server->settle_due = true;
    server_wake(server);
}
