/* move_tasks.c - The actions that start, list and cancel move tasks. They work only on the records in
 * the source queue (format/moves.h), so any node can serve them. mover.h moves the messages. */
#include "rpc/sqs/actions/mover.h"

static struct slice text_of(struct sqs_request *request, const char *name)
{
    return sqs_text(request->parameters, name, &request->error);
}

/* Returns the name of the queue whose ARN is in the parameter @name. */
static struct slice read_arn(struct sqs_request *request, const char *name)
{
    struct slice arn = sqs_required_text(request->parameters, name, &request->error);
    struct slice queue = sqs_queue_of_arn(arn);
    if (queue.size == 0 || arn.size >= SQS_ARN_SIZE) {
        sqs_fail(&request->error, SQS_INVALID_VALUE, "%s must be the ARN of a queue, not '%.*s'",
                 name, SQS_QUOTE(arn));
    }
    return queue;
}

/* Works like sqs_read_facts(), with the error code that these actions have for a missing queue. */
static bool read_facts(struct sqs_request *request, const char *role, struct queue_facts *facts_out)
{
    if (sqs_result(request)->status == KTH_ERR_NOT_FOUND) {
        sqs_fail(&request->error, SQS_NO_RESOURCE,
                 "the %s queue does not exist, or the user '%s' has no permission on it", role,
                 request->identity.user);
    }
    return !sqs_reject_if_failed(request) && sqs_read_facts(request, facts_out);
}

struct source {
    struct queue_facts facts;
    struct sqs_queue queue;
    struct sqs_move *active; /* NULL if no task is active. */
};

/* Calls @use with the source queue that the last call has returned, or rejects the request. */
static void use_source(struct sqs_request *request,
                       void (*use)(struct sqs_request *request, struct source *source))
{
    struct source source;
    if (!read_facts(request, "source", &source.facts)) return;
    (void)sqs_queue_init(&source.queue, request->queue, &source.facts.attributes, &request->error);
    source.active = sqs_moves_find_active(&source.queue.moves, sqs_wall_ms(request));
    if (!sqs_reject_if_failed(request)) use(request, &source);
    sqs_queue_release(&source.queue);
}

/* ---- Starting ---- */

static void on_source_to_start(struct sqs_request *request);

static void on_added(struct sqs_request *request)
{
    if (sqs_result(request)->status == KTH_ERR_CONFLICT) {
        sqs_query_queue(request, request->queue, on_source_to_start);
    } else if (!sqs_reject_if_call_failed(request)) {
        sqs_mover_start(request);
    }
}

static void add(struct sqs_request *request, struct source *source)
{
    struct sqs_move task = sqs_mover_record(request, &source->facts);
    task.destination = text_of(request, "DestinationArn");
    if (source->active == NULL) {
        sqs_moves_add(&source->queue.moves, &task);
        sqs_store_moves(request, &source->queue, &source->facts, on_added);
    } else if (slice_equal(source->active->handle, task.handle)) {
        sqs_mover_start(request); /* The conflict came from resending a command that had worked. */
    } else {
        sqs_fail(&request->error, SQS_INVALID_VALUE,
                 "the queue '%.*s' already has an active move task; wait for it or cancel it",
                 SQS_QUOTE(request->queue));
        sqs_reject(request);
    }
}

static void on_source_to_start(struct sqs_request *request)
{
    use_source(request, add);
}

static void on_destination(struct sqs_request *request)
{
    struct queue_facts facts;
    if (!read_facts(request, "destination", &facts)) return;
    sqs_query_queue(request, request->queue, on_source_to_start);
}

void sqs_start_move_task(struct sqs_request *request)
{
    const struct sqs_range rates = {1, SQS_MOVE_RATE_MAX};
    uint32_t rate =
        sqs_number(request->parameters, "MaxNumberOfMessagesPerSecond", rates, 0, &request->error);
    request->queue = read_arn(request, "SourceArn");
    struct slice to = text_of(request, "DestinationArn");
    if (to.size > 0) to = read_arn(request, "DestinationArn");
    if (to.size > 0 &&
        (slice_equal(to, request->queue) || sqs_is_fifo(to) != sqs_is_fifo(request->queue))) {
        sqs_fail(&request->error, SQS_INVALID_VALUE,
                 "the destination '%.*s' must be another queue of the same type, standard or FIFO",
                 SQS_QUOTE(to));
    }
    if (sqs_reject_if_failed(request) || !sqs_mover_init(request, to, rate)) return;
    if (to.size > 0) {
        sqs_query_queue(request, to, on_destination);
    } else {
        sqs_query_queue(request, request->queue, on_source_to_start);
    }
}

/* ---- Listing ---- */

static void list(struct sqs_request *request, struct source *source)
{
    const struct sqs_range range = {1, SQS_MOVES_MAX};
    uint32_t count = sqs_number(request->parameters, "MaxResults", range, 1, &request->error);
    if (sqs_reject_if_failed(request)) return;
    struct sqs_writer *writer = sqs_response(request);
    sqs_open_list(writer, "Results", "ListMessageMoveTasksResultEntry");
    sqs_keep_empty(writer);
    for (uint32_t i = 0; i < count && i < source->queue.moves.count; i++) {
        sqs_move_write(&source->queue.moves.tasks[i], text_of(request, "SourceArn"), writer);
    }
    sqs_close(writer);
    sqs_respond(request);
}

static void on_source_to_list(struct sqs_request *request)
{
    use_source(request, list);
}

void sqs_list_move_tasks(struct sqs_request *request)
{
    request->queue = read_arn(request, "SourceArn");
    if (!sqs_reject_if_failed(request)) sqs_query_queue(request, request->queue, on_source_to_list);
}

/* ---- Cancelling ---- */

static void on_cancelled(struct sqs_request *request)
{
    if (sqs_result(request)->status == KTH_ERR_CONFLICT) {
        sqs_cancel_move_task(request);
    } else if (!sqs_reject_if_call_failed(request)) {
        sqs_respond(request);
    }
}

static void reject_handle(struct sqs_request *request)
{
    sqs_fail(&request->error, SQS_NO_RESOURCE,
             "no running move task has that TaskHandle; see ListMessageMoveTasks");
    sqs_reject(request);
}

static void cancel(struct sqs_request *request, struct source *source)
{
    struct sqs_move *task = source->active;
    if (task == NULL || !slice_equal(task->handle, text_of(request, "TaskHandle"))) {
        reject_handle(request);
        return;
    }
    task->status = SQS_MOVE_CANCELLING;
    sqs_put_number(sqs_response(request), "ApproximateNumberOfMessagesMoved", task->moved);
    sqs_store_moves(request, &source->queue, &source->facts, on_cancelled);
}

static void on_source_to_cancel(struct sqs_request *request)
{
    use_source(request, cancel);
}

void sqs_cancel_move_task(struct sqs_request *request)
{
    struct slice handle = sqs_required_text(request->parameters, "TaskHandle", &request->error);
    request->queue = sqs_last_part(handle, ':');
    if (sqs_is_queue_name(request->queue)) {
        sqs_query_queue(request, request->queue, on_source_to_cancel);
    } else {
        reject_handle(request);
    }
}
