#include "client/cli/relay/relay_log.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/output.h"
#include "client/cli/service_log.h"
#include "rpc/client/os.h"
#include "rpc/client/values/safe_text.h"

#define LINE_MAX_BYTES 1024u

static const struct {
    const char *name;
    const char *level;
    const char *priority; /* The prefix defined by sd-daemon(3). */
} events[RELAY_EVENTS] = {
    [RELAY_CONNECTED] = {"connected", "info", "<6>"},
    [RELAY_DB_DOWN] = {"db_away", "warning", "<4>"},
    [RELAY_SPOOL_DOWN] = {"spool_away", "warning", "<4>"},
    [RELAY_CLUSTER_DOWN] = {"cluster_away", "warning", "<4>"},
    [RELAY_QUEUE_FULL] = {"queue_full", "warning", "<4>"},
    [RELAY_ROWS_REJECTED] = {"refused", "warning", "<4>"},
    [RELAY_ROWS_HIDDEN] = {"rows_hidden", "warning", "<4>"},
    [RELAY_BEHIND] = {"behind", "warning", "<4>"},
    [RELAY_COUNTS] = {"did", "info", "<6>"},
};

static uint64_t logged_ms[RELAY_EVENTS]; /* When each event was last logged, or 0. */

/* Returns true if stderr goes to the systemd journal. systemd sets JOURNAL_STREAM to the stream's
 * "device:inode" (see systemd.exec(5)). */
static bool is_journal(void)
{
    char own[64];
    struct stat file;
    const char *stream = getenv("JOURNAL_STREAM"); /* NOLINT(concurrency-mt-unsafe) */
    if (stream == NULL || fstat(STDERR_FILENO, &file) != 0) return false;
    (void)snprintf(own, sizeof(own), "%llu:%llu", (unsigned long long)file.st_dev,
                   (unsigned long long)file.st_ino);
    return strcmp(own, stream) == 0;
}

static void line_write(enum relay_event event, const char *format, va_list args)
    __attribute__((format(printf, 2, 0)));
static void line_write(enum relay_event event, const char *format, va_list args)
{
    char text[LINE_MAX_BYTES];
    char plain[LINE_MAX_BYTES];
    char at[TIME_TEXT_SIZE];
    (void)vsnprintf(text, sizeof(text), format, args);
    safe_text_set(plain, sizeof(plain), slice_text(text), "");
    (void)fprintf(stderr, "%stime=%s level=%s part=relay event=%s %s\n",
                  is_journal() ? events[event].priority : "", time_text(os_wall_ms(), at),
                  events[event].level, events[event].name, plain);
}

static void format_dropped(size_t count, char *line, size_t size)
{
    char at[TIME_TEXT_SIZE];
    (void)snprintf(line, size, "%stime=%s level=warning part=log event=lines_dropped count=%zu\n",
                   is_journal() ? "<4>" : "", time_text(os_wall_ms(), at), count);
}

void relay_log_start(void)
{
    service_log_start(format_dropped);
}

void relay_log(enum relay_event event, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    line_write(event, format, args);
    va_end(args);
}

void relay_log_throttled(enum relay_event event, const char *format, ...)
{
    va_list args;
    uint64_t now_ms = os_now_ms();
    if (logged_ms[event] != 0 && now_ms - logged_ms[event] < RELAY_LOG_MS) return;
    logged_ms[event] = now_ms;
    va_start(args, format);
    line_write(event, format, args);
    va_end(args);
}

void relay_log_resolved(enum relay_event event)
{
    logged_ms[event] = 0;
}
