/* service_log.h - Keeps a blocked stderr from holding up a long-running command.
 *
 * While the reader makes progress, however slowly, no line is lost. If the reader stalls, lines are
 * queued. They are dropped and counted only if the queue is full, or the process exits, after the
 * reader has stalled for five seconds. */
#ifndef KTH_CLIENT_CLI_SERVICE_LOG_H
#define KTH_CLIENT_CLI_SERVICE_LOG_H

#include <stddef.h>

/* Formats the line, including its newline, that reports @count dropped lines. */
typedef void service_log_notice(size_t count, char *line, size_t size);

/* Routes the stderr stream through a writer thread until exit(). This covers cli_message(), and
 * also libraries such as libpq. Call it once, before other threads start. A child of fork() must
 * then use neither the stream nor exit(). If the thread cannot start, stderr stays unchanged. */
void service_log_start(service_log_notice *notice);

/* Waits until stderr can take a line, and returns false if the reader has stalled. This is for
 * warnings that are printed before the command is known. */
bool service_log_is_writable(void);

#endif
