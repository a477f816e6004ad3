/* log_writer.h - A thread that writes the process log. The thread keeps the event loop from
 * blocking when nothing reads the output, for example after Ctrl-S in a terminal or when a
 * container's logging driver hangs. */
#ifndef KTH_NODE_LOG_LOG_WRITER_H
#define KTH_NODE_LOG_LOG_WRITER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define LOG_WAITING_MAX 256u /* Maximum number of queued lines. */

struct log_writer;

/* Starts a writer thread for @fd, or returns NULL on failure. The caller keeps ownership of @fd. */
struct log_writer *log_writer_new(int fd);

/* Queues a copy of @line, which has at most LOG_LINE_MAX bytes. Returns false if the queue is
 * full. */
bool log_writer_put(struct log_writer *writer, const char *line, size_t size);

/* Waits up to @wait_ms for the queued lines to be written, then frees @writer. After a timeout, the
 * thread is abandoned until the process exits. */
void log_writer_end(struct log_writer *writer, uint32_t wait_ms);

#endif
