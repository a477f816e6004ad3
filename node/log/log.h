/* log.h - The process log: one line of key=value pairs on stderr for each event.
 *
 *   time=2026-11-25T14:22:55.123Z level=info part=replica event=snapshot index=1200 bytes=4096
 *
 * If stderr is the systemd journal, each line starts with its priority, as in "<3>time=...".
 *
 * Lines contain information for operators, such as event names, addresses and counts. They never
 * contain job arguments, results or tokens. Control characters and invalid UTF-8 are escaped as
 * \xNN to prevent log injection.
 *
 * The log is rate limited to a burst of LOG_BURST lines and then LOG_PER_SECOND lines per second.
 * The number of dropped lines is logged later. Errors and lines from log_write_important() bypass
 * the rate limit. They are dropped only if the program that reads stderr stops reading. Loop thread
 * only. */
#ifndef KTH_NODE_LOG_LOG_H
#define KTH_NODE_LOG_LOG_H

#include <stdint.h>

#define LOG_BURST      200u
#define LOG_PER_SECOND 50u
#define LOG_LINE_MAX   1024u /* Longer lines are truncated to this many bytes. */
#define LOG_TIME_SIZE  64u
#define LOG_END_MS     1000u /* How long log_end() waits for pending lines. */

/* The on_note() callbacks of all components use these values. */
enum log_level { LOG_LEVEL_ERROR, LOG_LEVEL_WARNING, LOG_LEVEL_INFO, LOG_LEVEL_DEBUG };

struct log_writer;

struct log {
    int fd;
    struct log_writer *writer; /* If NULL, lines are written synchronously. */
    enum log_level level;
    bool for_journal;
    uint64_t (*wall_ms)(void); /* Returns milliseconds since the Unix epoch. */
    uint64_t (*mono_ms)(void);
    uint64_t tokens_milli; /* The rate limit's token bucket, in thousandths of a line. */
    uint64_t refilled_ms;
    uint64_t dropped;
};

/* Initializes @log to write lines of @level or higher severity to @fd. The caller keeps ownership
 * of @fd. Tests may replace the clocks afterwards. */
void log_init(struct log *log, int fd, enum log_level level);

/* Starts a writer thread, so that logging never blocks even if stderr is read slowly. log_end()
 * waits up to LOG_END_MS for pending lines and stops the thread. */
void log_start(struct log *log);
void log_end(struct log *log);

/* Writes one line. @part names the component, such as "replica". */
void log_write(struct log *log, enum log_level level, const char *part, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

/* Writes @text, bypassing the rate limit. */
void log_write_important(struct log *log, enum log_level level, const char *part, const char *text);

/* Returns the prefix for a line on @fd: a priority such as "<3>" if @fd is the systemd journal,
 * otherwise "". */
const char *log_priority(int fd, enum log_level level);

/* Formats @wall_ms like "2026-11-25T14:22:55.123Z". Returns @text. */
const char *log_time(uint64_t wall_ms, char text[LOG_TIME_SIZE]);

/* Parses "error", "warning", "info" or "debug". Returns false for any other text. */
bool log_level_parse(const char *text, enum log_level *level_out);
const char *log_level_name(enum log_level level);

#endif
