#include "client/cli/service_log.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "rpc/net/log_writer.h"

#define QUEUE_AFTER_MS 200u /* Well below the shortest lease, which the caller may have to renew. */
#define DROP_AFTER_MS  5000u
#define NOTICE_SIZE    256u

static struct log_writer *writer;
static service_log_notice *format_notice;
static _Atomic size_t dropped;

/* Queues @line after the notice of any dropped lines. Returns false unless both fit. */
static bool put(const char *line, size_t size)
{
    char notice[NOTICE_SIZE] = "";
    if (size > LOG_QUEUE_BYTES - NOTICE_SIZE) return false;
    if (!log_writer_wait(writer, LOG_QUEUE_BYTES - NOTICE_SIZE - size, DROP_AFTER_MS)) return false;
    if (dropped > 0) format_notice(dropped, notice, sizeof notice);
    dropped = 0;
    return log_writer_put(writer, notice, strlen(notice)) && log_writer_put(writer, line, size);
}

/* Receives each line of the stream, whose lock serializes the calls. */
static ssize_t on_line(void *cookie, const char *line, size_t size)
{
    (void)cookie;
    bool has_caught_up = log_writer_wait(writer, 0, 0);
    if (!put(line, size)) dropped++;
    /* Wait for the line, which a kill would lose, but never for a backlog, which can take minutes. */
    if (has_caught_up) log_writer_flush(writer, QUEUE_AFTER_MS);
    return (ssize_t)size;
}

static void drain(void)
{
    (void)put("", 0);
    (void)log_writer_wait(writer, 0, DROP_AFTER_MS);
}

bool service_log_is_writable(void)
{
    static bool has_stalled;
    struct pollfd output = {.fd = STDERR_FILENO, .events = POLLOUT};
    has_stalled = poll(&output, 1, has_stalled ? 0 : (int)DROP_AFTER_MS) == 0;
    if (has_stalled) dropped++;
    return !has_stalled;
}

void service_log_start(service_log_notice *notice)
{
    format_notice = notice;
    writer = log_writer_new(STDERR_FILENO);
    if (writer == NULL || atexit(drain) != 0) return;
    FILE *stream = fopencookie(NULL, "w", (cookie_io_functions_t){.write = on_line});
    if (stream == NULL) return;
    setlinebuf(stream);
    stderr = stream; /* glibc documents stderr as an ordinary variable. */
}
