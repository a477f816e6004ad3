#include "node/log/log_writer.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include "node/log/log.h"
#include "raft_fsm/base/assert.h"

struct waiting_line {
    size_t size;
    char text[LOG_LINE_MAX];
};

struct log_writer {
    int fd;
    uv_thread_t thread;
    uv_mutex_t lock; /* Protects all fields below. */
    uv_cond_t changed;
    bool ending;
    bool ended;
    unsigned first;
    unsigned count;
    struct waiting_line lines[LOG_WAITING_MAX];
};

static void on_thread(void *context)
{
    struct log_writer *writer = context;
    uv_mutex_lock(&writer->lock);
    for (;;) {
        while (writer->count == 0 && !writer->ending) {
            uv_cond_wait(&writer->changed, &writer->lock);
        }
        if (writer->count == 0) break;
        const struct waiting_line *line = &writer->lines[writer->first];
        uv_mutex_unlock(&writer->lock);
        /* Ignore a failed write, because there is nowhere to report it. */
        ssize_t written = write(writer->fd, line->text, line->size);
        (void)written;
        uv_mutex_lock(&writer->lock);
        writer->first = (writer->first + 1) % LOG_WAITING_MAX;
        writer->count--;
    }
    writer->ended = true;
    uv_cond_signal(&writer->changed);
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
    KTH_ASSERT(size <= LOG_LINE_MAX);
    uv_mutex_lock(&writer->lock);
    bool has_room = writer->count < LOG_WAITING_MAX;
    if (has_room) {
        struct waiting_line *free_line =
            &writer->lines[(writer->first + writer->count) % LOG_WAITING_MAX];
        memcpy(free_line->text, line, size);
        free_line->size = size;
        writer->count++;
        uv_cond_signal(&writer->changed);
    }
    uv_mutex_unlock(&writer->lock);
    return has_room;
}

void log_writer_end(struct log_writer *writer, uint32_t wait_ms)
{
    uint64_t until_ns = uv_hrtime() + (uint64_t)wait_ms * 1000000;
    uv_mutex_lock(&writer->lock);
    writer->ending = true;
    uv_cond_signal(&writer->changed);
    for (uint64_t now_ns = uv_hrtime(); !writer->ended && now_ns < until_ns; now_ns = uv_hrtime()) {
        (void)uv_cond_timedwait(&writer->changed, &writer->lock, until_ns - now_ns);
    }
    bool ended = writer->ended;
    uv_mutex_unlock(&writer->lock);
    if (!ended) return;
    (void)uv_thread_join(&writer->thread);
    release(writer);
}
