#include "rpc/net/log_writer.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>
#include <uv.h>

#define NS_PER_MS UINT64_C(1000000)
#define SAMPLE_MS 50u /* How often a waiting thread checks the reader's progress. */

struct log_writer {
    int fd;
    uv_thread_t thread;
    uv_mutex_t lock; /* Protects all fields below. */
    uv_cond_t changed;
    bool ending;
    uint64_t progress_ns; /* When the reader last made progress, or had nothing to wait for. */
    int unread;           /* The latest result of unread_bytes(). */
    size_t first;
    size_t count;
    char queue[LOG_QUEUE_BYTES]; /* A ring buffer. */
};

/* Returns how much output the kernel holds for a socket, terminal or pipe. A change reveals a slow
 * reader long before write() returns, because the kernel wakes a writer only for a page or more. */
static int unread_bytes(int fd)
{
    int bytes = 0;
    if (ioctl(fd, TIOCOUTQ, &bytes) != 0) (void)ioctl(fd, FIONREAD, &bytes);
    return bytes;
}

/* Writes @line, even if another process has made @fd nonblocking. Ignores a failure, because there
 * is nowhere to report it. */
static void write_line(int fd, const char *line, size_t size)
{
    for (size_t done = 0; done < size;) {
        ssize_t written = write(fd, line + done, size - done);
        if (written > 0) {
            done += (size_t)written;
        } else if (written < 0 && (errno == EAGAIN || errno == EINTR)) {
            (void)poll(&(struct pollfd){.fd = fd, .events = POLLOUT}, 1, -1);
        } else {
            return;
        }
    }
}

/* Copies the oldest line and returns its size. Each line gets a separate write(), so that it does
 * not interleave with the output of other processes. */
static size_t peek_line(const struct log_writer *writer, char line[PIPE_BUF])
{
    size_t size = 0;
    while (size < writer->count && size < PIPE_BUF) {
        line[size] = writer->queue[(writer->first + size) % LOG_QUEUE_BYTES];
        if (line[size++] == '\n') break;
    }
    return size;
}

static void on_thread(void *context)
{
    struct log_writer *writer = context;
    char line[PIPE_BUF];
    sigset_t all;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, NULL); /* Signals must interrupt the other threads. */
    uv_mutex_lock(&writer->lock);
    for (;;) {
        while (writer->count == 0 && !writer->ending) {
            uv_cond_wait(&writer->changed, &writer->lock);
        }
        if (writer->count == 0) break;
        size_t size = peek_line(writer, line);
        uv_mutex_unlock(&writer->lock);
        write_line(writer->fd, line, size);
        uv_mutex_lock(&writer->lock);
        writer->count -= size;
        /* Rewind an empty queue, so that its later pages need no memory. */
        writer->first = writer->count == 0 ? 0 : (writer->first + size) % LOG_QUEUE_BYTES;
        writer->progress_ns = uv_hrtime();
        uv_cond_broadcast(&writer->changed);
    }
    uv_mutex_unlock(&writer->lock);
}

static void release(struct log_writer *writer)
{
    uv_cond_destroy(&writer->changed);
    uv_mutex_destroy(&writer->lock);
    free(writer);
}

struct log_writer *log_writer_new(int fd)
{
    struct log_writer *writer = calloc(1, sizeof *writer);
    if (writer == NULL) return NULL;
    writer->fd = fd;
    if (uv_mutex_init(&writer->lock) != 0) {
        free(writer);
        return NULL;
    }
    if (uv_cond_init(&writer->changed) != 0) {
        uv_mutex_destroy(&writer->lock);
        free(writer);
        return NULL;
    }
    if (uv_thread_create(&writer->thread, on_thread, writer) == 0) return writer;
    release(writer);
    return NULL;
}

bool log_writer_put(struct log_writer *writer, const char *line, size_t size)
{
    uv_mutex_lock(&writer->lock);
    bool fits = size <= LOG_QUEUE_BYTES - writer->count;
    if (writer->count == 0) writer->progress_ns = uv_hrtime();
    for (size_t i = 0; fits && i < size; i++) {
        writer->queue[(writer->first + writer->count++) % LOG_QUEUE_BYTES] = line[i];
    }
    uv_cond_broadcast(&writer->changed);
    uv_mutex_unlock(&writer->lock);
    return fits;
}

bool log_writer_wait(struct log_writer *writer, size_t bytes_max, uint32_t stall_ms)
{
    uv_mutex_lock(&writer->lock);
    while (writer->count > bytes_max) {
        int unread = unread_bytes(writer->fd);
        if (unread != writer->unread) writer->progress_ns = uv_hrtime();
        writer->unread = unread;
        if (uv_hrtime() - writer->progress_ns >= stall_ms * NS_PER_MS) break;
        (void)uv_cond_timedwait(&writer->changed, &writer->lock, SAMPLE_MS * NS_PER_MS);
    }
    bool is_drained = writer->count <= bytes_max;
    uv_mutex_unlock(&writer->lock);
    return is_drained;
}

void log_writer_flush(struct log_writer *writer, uint32_t wait_ms)
{
    uint64_t until_ns = uv_hrtime() + wait_ms * NS_PER_MS;
    uv_mutex_lock(&writer->lock);
    for (uint64_t now_ns; writer->count > 0 && (now_ns = uv_hrtime()) < until_ns;) {
        (void)uv_cond_timedwait(&writer->changed, &writer->lock, until_ns - now_ns);
    }
    uv_mutex_unlock(&writer->lock);
}

void log_writer_end(struct log_writer *writer, uint32_t wait_ms)
{
    log_writer_flush(writer, wait_ms);
    uv_mutex_lock(&writer->lock);
    writer->ending = true;
    uv_cond_broadcast(&writer->changed);
    bool is_blocked = writer->count > 0;
    uv_mutex_unlock(&writer->lock);
    if (is_blocked) return;
    (void)uv_thread_join(&writer->thread);
    release(writer);
}
