#include "node/storage/disk/disk_writer.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <unistd.h>

#include "raft_fsm/base/assert.h"

struct queue { /* A FIFO of struct disk_work, linked through reserved[0]. */
    struct disk_work *first;
    struct disk_work *last;
};

struct disk_writer {
    void (*ended)(void *context, struct disk_work *work);
    void *context;
    void (*closed)(void *context);
    void *closed_context;
    uv_poll_t poll;
    int wake_loop; /* An eventfd that signals completed work. */

    int nice; /* Nice increment that the thread has not applied yet. */
    uv_thread_t thread;
    uv_sem_t wake;    /* Posted once per work item. A post with an empty queue stops the thread. */
    uv_mutex_t mutex; /* Guards the fields below. */
    struct queue waiting;
    struct queue finished;
    struct disk_times times;
};

static void queue_push(struct queue *queue, struct disk_work *work)
{
    work->reserved[0] = NULL;
    if (queue->last == NULL) {
        queue->first = work;
    } else {
        queue->last->reserved[0] = work;
    }
    queue->last = work;
}

static struct disk_work *queue_take(struct queue *queue)
{
    struct disk_work *work = queue->first;
    if (work == NULL) return NULL;
    queue->first = work->reserved[0];
    if (queue->first == NULL) queue->last = NULL;
    return work;
}

/* ---- Writer thread ---- */

/* Lowers the priority of the calling thread. On Linux the nice value is per thread; see BUGS in
 * getpriority(2). */
static void lower_priority(struct disk_writer *writer)
{
    (void)setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + writer->nice);
    writer->nice = 0;
}

/* Runs the queued work. The semaphore and the eventfd are signaled without holding the mutex, so
 * that a woken thread does not immediately block on the mutex. A condition variable would cost two
 * more system calls per group commit. */
static void thread_main(void *argument)
{
    struct disk_writer *writer = argument;
    for (;;) {
        uv_sem_wait(&writer->wake);
        uv_mutex_lock(&writer->mutex);
        struct disk_work *work = queue_take(&writer->waiting);
        uv_mutex_unlock(&writer->mutex);
        if (work == NULL) return;
        if (writer->nice > 0) lower_priority(writer);
        uint64_t begin = uv_hrtime();
        work->run(work);
        uint64_t end = uv_hrtime();
        uv_mutex_lock(&writer->mutex);
        disk_times_count(&writer->times, (end - begin) / 1000);
        queue_push(&writer->finished, work);
        uv_mutex_unlock(&writer->mutex);
        int result = eventfd_write(writer->wake_loop, 1);
        /* The write fails only if the eventfd's counter overflows, which would take centuries. */
        KTH_ASSERT(result == 0);
    }
}

/* Starts the thread with all signals blocked, because the loop thread handles signals. */
static int thread_start(struct disk_writer *writer)
{
    sigset_t all;
    sigset_t before;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    int result = uv_thread_create(&writer->thread, thread_main, writer);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    return result;
}

/* Stops the thread. The thread must be idle, so that the join does not block. */
static void thread_stop(struct disk_writer *writer)
{
    uv_sem_post(&writer->wake);
    (void)uv_thread_join(&writer->thread);
}

/* ---- Loop thread ---- */

static void on_ended(uv_poll_t *poll, int status, int events)
{
    struct disk_writer *writer = poll->data;
    eventfd_t count = 0;
    (void)status;
    (void)events;
    (void)eventfd_read(writer->wake_loop, &count); /* One wakeup can cover several items. */
    uv_mutex_lock(&writer->mutex);
    struct queue finished = writer->finished;
    writer->finished = (struct queue){.first = NULL};
    uv_mutex_unlock(&writer->mutex);
    for (struct disk_work *work = queue_take(&finished); work != NULL;
         work = queue_take(&finished)) {
        writer->ended(writer->context, work);
    }
}

static void on_closed(uv_handle_t *handle)
{
    struct disk_writer *writer = handle->data;
    void (*closed)(void *context) = writer->closed;
    void *context = writer->closed_context;
    (void)close(writer->wake_loop);
    uv_sem_destroy(&writer->wake);
    uv_mutex_destroy(&writer->mutex);
    free(writer);
    closed(context);
}

void disk_writer_yield(struct disk_writer *writer, int nice)
{
    writer->nice = nice; /* The thread reads this only after the semaphore is posted. */
}

enum kth_status disk_writer_open(uv_loop_t *loop,
                                 void (*ended)(void *context, struct disk_work *work),
                                 void *context, struct disk_writer **writer_out, struct error *err)
{
    int result = UV_ENOMEM;
    struct disk_writer *writer = calloc(1, sizeof(*writer));
    if (writer == NULL) goto no_memory;
    writer->ended = ended;
    writer->context = context;
    writer->wake_loop = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    result = writer->wake_loop < 0 ? uv_translate_sys_error(errno) : 0;
    if (result != 0) goto no_eventfd;
    result = uv_mutex_init(&writer->mutex);
    if (result != 0) goto no_mutex;
    result = uv_sem_init(&writer->wake, 0);
    if (result != 0) goto no_wake;
    result = thread_start(writer);
    if (result != 0) goto no_thread;
    /* Initialize the poll handle last, because closing it after a later error would be
     * asynchronous. The thread does not use the eventfd until it has work. */
    result = uv_poll_init(loop, &writer->poll, writer->wake_loop);
    if (result != 0) goto no_poll;
    writer->poll.data = writer;
    result = uv_poll_start(&writer->poll, UV_READABLE, on_ended);
    KTH_ASSERT(result == 0);
    *writer_out = writer;
    return KTH_OK;

no_poll:
    thread_stop(writer);
no_thread:
    uv_sem_destroy(&writer->wake);
no_wake:
    uv_mutex_destroy(&writer->mutex);
no_mutex:
    (void)close(writer->wake_loop);
no_eventfd:
    free(writer);
no_memory:
    return error_set(err, KTH_ERR_NOMEM, "cannot start the writer thread: %s", uv_strerror(result));
}

void disk_writer_run(struct disk_writer *writer, struct disk_work *work)
{
    uv_mutex_lock(&writer->mutex);
    queue_push(&writer->waiting, work);
    uv_mutex_unlock(&writer->mutex);
    uv_sem_post(&writer->wake);
}

void disk_writer_times(struct disk_writer *writer, struct disk_times *times_out)
{
    uv_mutex_lock(&writer->mutex);
    *times_out = writer->times;
    uv_mutex_unlock(&writer->mutex);
}

void disk_writer_close(struct disk_writer *writer, void (*closed)(void *context), void *context)
{
    writer->closed = closed;
    writer->closed_context = context;
    thread_stop(writer);
    uv_close((uv_handle_t *)&writer->poll, on_closed);
}
