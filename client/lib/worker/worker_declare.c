/* worker_declare.c - Declares the worker's tasks, so that its claims skip the jobs of other tasks. */
#include "client/lib/worker/worker_internal.h"

static enum kth_status send_tasks(struct kth_worker *worker, const struct kth_id *session)
{
    struct buffer names;
    struct call call;
    buffer_init(&names, KTH_SESSION_TASKS_BYTES_MAX);
    for (size_t i = 0; i < worker->handler_count; i++) {
        const struct slice name = slice_text(worker->handlers[i].name);
        task_names_put(&names, name); /* The handlers are sorted. */
    }
    call_init(&call, KTH_COMMAND_BYTES_MAX);
    command_encode_session_tasks(&call.command,
                                 &(struct command_session_tasks){*session, buffer_slice(&names)});
    if (names.failed) call.command.failed = true;
    buffer_release(&names);
    return client_request_and_release(worker->client, &call);
}

enum kth_status worker_declare(struct kth_worker *worker, const struct kth_id *session)
{
    (void)pthread_mutex_lock(&worker->lock);
    bool is_done = worker->others.run != NULL || kth_id_equal(&worker->declared_session, session);
    (void)pthread_mutex_unlock(&worker->lock);
    if (is_done) return KTH_OK;
    enum kth_status status = send_tasks(worker, session);
    if (status != KTH_OK && !session_tasks_may_succeed_later(status)) return status;
    (void)pthread_mutex_lock(&worker->lock);
    worker->declared_session = *session;
    worker->must_declare_again = status != KTH_OK;
    (void)pthread_mutex_unlock(&worker->lock);
    return KTH_OK;
}

void worker_declare_again(struct kth_worker *worker)
{
    (void)pthread_mutex_lock(&worker->lock);
    const struct kth_id session = worker->declared_session;
    bool is_due = worker->must_declare_again;
    (void)pthread_mutex_unlock(&worker->lock);
    if (!is_due || send_tasks(worker, &session) != KTH_OK) return;
    (void)pthread_mutex_lock(&worker->lock);
    if (kth_id_equal(&worker->declared_session, &session)) worker->must_declare_again = false;
    (void)pthread_mutex_unlock(&worker->lock);
}
