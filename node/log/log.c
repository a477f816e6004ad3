#include "node/log/log.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "raft_fsm/base/text.h"
#include "rpc/net/log_writer.h"

static const char *const level_names[] = {"error", "warning", "info", "debug"};

#define LEVEL_COUNT (sizeof(level_names) / sizeof(level_names[0]))

/* The syslog(3) priorities in the format of sd-daemon(3). */
static const char *const priorities[LEVEL_COUNT] = {"<3>", "<4>", "<6>", "<7>"};

/* Returns true if @fd is the systemd journal. JOURNAL_STREAM holds the journal's "device:inode"
 * (see systemd.exec(5)). It is not enough that the variable is set, because a process can inherit
 * the variable while its output is redirected elsewhere. */
static bool is_journal(int fd)
{
    char own[64];
    struct stat file;
    const char *stream = getenv("JOURNAL_STREAM"); /* NOLINT(concurrency-mt-unsafe) */
    if (stream == NULL || fstat(fd, &file) != 0) return false;
    (void)snprintf(own, sizeof(own), "%llu:%llu", (unsigned long long)file.st_dev,
                   (unsigned long long)file.st_ino);
    return strcmp(own, stream) == 0;
}

static uint64_t clock_ms(clockid_t clock)
{
    struct timespec now = {0};
    (void)clock_gettime(clock, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static uint64_t system_wall_ms(void)
{
    return clock_ms(CLOCK_REALTIME);
}

static uint64_t system_mono_ms(void)
{
    return clock_ms(CLOCK_MONOTONIC);
}

/* ---- Formatting ---- */

struct line {
    char text[LOG_LINE_MAX];
    size_t size; /* At most LOG_LINE_MAX - 1, leaving space for the newline. */
};

static void put(struct line *line, const char *bytes, size_t size)
{
    size_t room = sizeof(line->text) - 1 - line->size;
    if (size > room) size = room;
    memcpy(line->text + line->size, bytes, size);
    line->size += size;
}

const char *log_time(uint64_t wall_ms, char text[LOG_TIME_SIZE])
{
    struct tm parts;
    time_t seconds = (time_t)(wall_ms / 1000);
    if (gmtime_r(&seconds, &parts) == NULL) memset(&parts, 0, sizeof(parts));
    (void)snprintf(text, LOG_TIME_SIZE, "%04d-%02d-%02dT%02d:%02d:%02d.%03uZ", parts.tm_year + 1900,
                   parts.tm_mon + 1, parts.tm_mday, parts.tm_hour, parts.tm_min, parts.tm_sec,
                   (unsigned)(wall_ms % 1000));
    return text;
}

/* Returns the size of the printable character at the start of @text, or 0 if the first byte must be
 * escaped. */
static size_t printable_size(struct slice text)
{
    for (size_t size = 1; size <= 4 && size <= text.size; size++) {
        if (text_is_printable_utf8(slice_of(text.data, size))) return size;
    }
    return 0;
}

static void put_escaped(struct line *line, const char *bytes)
{
    struct slice text = slice_text(bytes);
    while (text.size > 0) {
        size_t size = printable_size(text);
        if (size > 0) {
            put(line, (const char *)text.data, size);
        } else {
            char escaped[8];
            int used = snprintf(escaped, sizeof(escaped), "\\x%02x", text.data[0]);
            put(line, escaped, (size_t)used);
            size = 1;
        }
        text = slice_of(text.data + size, text.size - size);
    }
}

/* Formats and writes a line. Returns false if the writer thread's queue is full. */
static bool write_line(struct log *log, enum log_level level, const char *part, const char *text)
{
    struct line line = {.size = 0};
    char head[96 + LOG_TIME_SIZE];
    char time[LOG_TIME_SIZE];
    if (log->for_journal) put(&line, priorities[level], strlen(priorities[level]));
    int used = snprintf(head, sizeof(head), "time=%s level=%s part=%s ",
                        log_time(log->wall_ms(), time), log_level_name(level), part);
    put(&line, head, (size_t)used < sizeof(head) ? (size_t)used : sizeof(head) - 1);
    put_escaped(&line, text);
    line.text[line.size] = '\n';
    line.size++;
    if (log->writer != NULL) return log_writer_put(log->writer, line.text, line.size);
    ssize_t written = write(log->fd, line.text, line.size);
    (void)written; /* There is nowhere to report a failure. */
    return true;
}

/* ---- Rate limit ---- */

static void refill(struct log *log)
{
    uint64_t now_ms = log->mono_ms();
    uint64_t passed_ms = now_ms - log->refilled_ms;
    if (passed_ms > (uint64_t)LOG_BURST * 1000) passed_ms = (uint64_t)LOG_BURST * 1000;
    log->refilled_ms = now_ms;
    log->tokens_milli += passed_ms * LOG_PER_SECOND;
    if (log->tokens_milli > (uint64_t)LOG_BURST * 1000) {
        log->tokens_milli = (uint64_t)LOG_BURST * 1000;
    }
}

static bool may_write(struct log *log, enum log_level level)
{
    refill(log);
    if (log->tokens_milli < 1000) {
        if (level == LOG_LEVEL_ERROR) return true;
        log->dropped++;
        return false;
    }
    log->tokens_milli -= 1000;
    return true;
}

/* ---- Public interface ---- */

void log_init(struct log *log, int fd, enum log_level level)
{
    *log = (struct log){
        .fd = fd,
        .level = level,
        .for_journal = is_journal(fd),
        .wall_ms = system_wall_ms,
        .mono_ms = system_mono_ms,
        .tokens_milli = (uint64_t)LOG_BURST * 1000,
        .refilled_ms = system_mono_ms(),
    };
}

void log_write(struct log *log, enum log_level level, const char *part, const char *format, ...)
{
    char text[LOG_LINE_MAX];
    if (level > log->level || !may_write(log, level)) return;
    if (log->dropped > 0) {
        (void)snprintf(text, sizeof(text), "event=lines_dropped count=%llu",
                       (unsigned long long)log->dropped);
        if (write_line(log, LOG_LEVEL_WARNING, "log", text)) log->dropped = 0;
    }
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    if (!write_line(log, level, part, text)) log->dropped++;
}

void log_write_important(struct log *log, enum log_level level, const char *part, const char *text)
{
    if (level <= log->level && !write_line(log, level, part, text)) log->dropped++;
}

void log_start(struct log *log)
{
    log->writer = log_writer_new(log->fd);
}

void log_end(struct log *log)
{
    if (log->writer != NULL) log_writer_end(log->writer, LOG_END_MS);
    log->writer = NULL;
}

const char *log_priority(int fd, enum log_level level)
{
    return is_journal(fd) ? priorities[level] : "";
}

bool log_level_parse(const char *text, enum log_level *level_out)
{
    for (size_t i = 0; i < LEVEL_COUNT; i++) {
        if (strcmp(text, level_names[i]) != 0) continue;
        *level_out = (enum log_level)i;
        return true;
    }
    return false;
}

const char *log_level_name(enum log_level level)
{
    return (size_t)level < LEVEL_COUNT ? level_names[level] : "unknown";
}
