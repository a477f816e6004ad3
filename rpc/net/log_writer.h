/* log_writer.h - A thread that writes the process log. The thread keeps the others from blocking
 * when nothing reads the output, for example after Ctrl-S in a terminal or when a container's
 * logging driver hangs. O_NONBLOCK cannot do that, because other processes share the flag. */
#ifndef KTH_RPC_NET_LOG_WRITER_H
#define KTH_RPC_NET_LOG_WRITER_H

#include <stddef.h>
#include <stdint.h>

#define LOG_QUEUE_BYTES ((size_t)1024 * 1024)

struct log_writer;

/* Starts a writer thread for @fd, or returns NULL on failure. The caller keeps ownership of @fd. */
struct log_writer *log_writer_new(int fd);

/* Queues a copy of @line. Returns false if the line does not fit into the queue. */
bool log_writer_put(struct log_writer *writer, const char *line, size_t size);

/* Waits until at most @bytes_max are queued, and returns true. Returns false once the reader has
 * read nothing for @stall_ms, which includes the time before the call. */
bool log_writer_wait(struct log_writer *writer, size_t bytes_max, uint32_t stall_ms);

/* Waits up to @wait_ms for the queued lines to be written. */
void log_writer_flush(struct log_writer *writer, uint32_t wait_ms);

/* Flushes and frees @writer. After a timeout, the thread is abandoned until the process exits. */
void log_writer_end(struct log_writer *writer, uint32_t wait_ms);

#endif
