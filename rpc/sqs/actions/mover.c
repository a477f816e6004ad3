#include "rpc/sqs/actions/mover.h"

#include <stdio.h>
#include <stdlib.h>

#include "raft_fsm/command/job_record.h"
#include "rpc/api/api_internal.h"
#include "rpc/client/new_id.h"
#include "rpc/client/os.h"
#include "rpc/client/values/redrive_rules.h"

#define MOVERS_MAX 100u
#define ROUND_MS   1000u
#define HOURS_MAX  36u /* As at Amazon. */
/* The rest between rounds gives a user the time to stop a mistaken task. */
#define REST_MS 500u

static const uint8_t states[] = {REDRIVE_STATES};

/* The reason for a task's failure is in request->error. */
struct mover {
    struct sqs_request *request;
    uv_timer_t timer;
    char handle[SQS_UUID_SIZE + SQS_NAME_MAX + 1]; /* Also the storage for request->queue. */
    char to[SQS_NAME_MAX + 1];
    uint32_t rate;
    uint64_t moved;
    uint64_t total;
    bool has_ended;    /* The record that is being stored is the last one. */
    bool sends_singly; /* The cluster has rejected a list of moves. */

    uint64_t round_end_ms;
    struct slice found; /* The last destination that this round has used, in `commands`. */
    bool pauses;        /* The next round starts only at round_end_ms. */

    /* The current pass over the queue's lists, and its current page. */
    size_t state;           /* The index in `states` of the next page. */
    struct buffer cursor;   /* The position of the next page in that state. */
    uint64_t moved_before;  /* The value of `moved` when the pass started. */
    uint64_t late_after_ms; /* The task's start, or UINT64_MAX after the first complete pass. */
    bool lacks_source;      /* The page ends at a message that has no queue to return to. */
    struct buffer commands; /* One for each listed message. */
    struct slice unsent;
    size_t listed; /* How many of those commands are in the list that is in flight. */
};

static struct mover *mover_of(const struct sqs_request *request)
{
    return request->http->handler_state;
}

/* Returns the number of in-flight messages that the task waits for. In a FIFO queue, the rest of a
 * group cannot move before such a message. */
static uint64_t count_awaited(const struct queue_row *queue)
{
    return sqs_is_fifo(queue->name) ? queue->counts[KTH_JOB_EXECUTING] : 0;
}

static uint64_t count_left(const struct queue_row *queue)
{
    uint64_t count = count_awaited(queue);
    for (size_t i = 0; i < sizeof states; i++) {
        count += queue->counts[states[i]];
    }
    return count;
}

static void start_round(uv_timer_t *timer);
static void read_record(struct sqs_request *request);
static void move_next(struct sqs_request *request);

/* Ends the task with the error of the last call. */
static void fail(struct sqs_request *request)
{
    const struct call *call = sqs_result(request);
    if (!sqs_is_ok(&request->error)) {
        api_request_free(request->http); /* The record stays silent, which is a failure too. */
        return;
    }
    sqs_fail_status(&request->error, call->status == KTH_OK ? KTH_ERR_CORRUPT : call->status,
                    slice_text(call->message));
    request->http->deadline_ms = os_now_ms() + SQS_REQUEST_MS;
    read_record(request);
}

/* ---- Moving the listed messages ---- */

static void start_pass(struct mover *mover)
{
    mover->state = 0;
    mover->moved_before = mover->moved;
    mover->lacks_source = false;
    buffer_clear(&mover->cursor);
    mover->unsent = slice_text("");
}

static void fail_destination(struct sqs_request *request)
{
    sqs_fail(&request->error, SQS_NO_RESOURCE,
             "the queue '%.*s' does not exist, or the user '%s' has no permission on it",
             SQS_QUOTE(mover_of(request)->found), request->identity.user);
}

/* Records the outcome of the first unsent command, and removes that command. */
static void count_move(struct mover *mover, struct result_header result)
{
    struct command command;
    if (actions_next(&mover->unsent, &command)) mover->found = command.change.queue;
    if (result.status == KTH_OK) {
        mover->moved++;
        mover->pauses = mover->rate > 0 && mover->moved < mover->total;
    } else if (result.status == KTH_ERR_CONFLICT) {
        fail_destination(mover->request);
    } else if (!redrive_is_taken(result.status)) {
        sqs_fail_status(&mover->request->error, result.status, result.text);
    }
}

static void on_moved(struct sqs_request *request)
{
    struct mover *mover = mover_of(request);
    const struct call *call = sqs_result(request);
    bool is_list = !mover->sends_singly;
    if (is_list && call->status == KTH_OK) {
        struct reader results;
        reader_init(&results, call->body);
        for (size_t i = 0; i < mover->listed; i++) {
            count_move(mover, action_result_next(&results));
        }
    } else if (is_list && call->status == KTH_ERR_REFUSED) {
        mover->sends_singly = true;
    } else {
        count_move(mover, (struct result_header){.status = call->status,
                                                 .text = slice_text(call->message)});
    }
    request->http->deadline_ms = os_now_ms() + SQS_REQUEST_MS;
    (sqs_is_ok(&request->error) ? move_next : read_record)(request);
}

/* Moves the rest of the page with one command, up to the task's total. */
static void send_list(struct sqs_request *request)
{
    struct mover *mover = mover_of(request);
    struct slice rest = mover->unsent;
    struct command command;
    mover->listed = 0;
    while (mover->moved + mover->listed < mover->total && actions_next(&rest, &command)) {
        mover->listed++;
    }
    const struct command_actions list = {
        .flags = ACTIONS_NO_NEW_QUEUE,
        .commands = slice_of(mover->unsent.data, mover->unsent.size - rest.size)};
    command_encode_actions(api_command(request->http), &list);
    sqs_call(request, on_moved);
}

static void send_one(struct sqs_request *request);

static void on_destination(struct sqs_request *request)
{
    enum kth_status status = sqs_result(request)->status;
    if (status == KTH_ERR_NOT_FOUND) {
        fail_destination(request);
        read_record(request);
    } else {
        (status == KTH_OK ? send_one : fail)(request);
    }
}

/* Looks up the destination first, because a move would create a deleted queue without its settings. */
static void send_one(struct sqs_request *request)
{
    struct mover *mover = mover_of(request);
    struct slice rest = mover->unsent;
    struct command command;
    if (!actions_next(&rest, &command)) {
        fail(request);
    } else if (!slice_equal(command.change.queue, mover->found)) {
        mover->found = command.change.queue;
        sqs_query_queue(request, mover->found, on_destination);
    } else {
        buffer_put(api_command(request->http), command.bytes.data, command.bytes.size);
        sqs_call(request, on_moved);
    }
}

static void move_next(struct sqs_request *request)
{
    struct mover *mover = mover_of(request);
    uint64_t now_ms = os_now_ms();
    if (request->http->api->stopping) {
        read_record(request);
    } else if (now_ms < mover->round_end_ms && mover->moved < mover->total &&
               mover->unsent.size > 0) {
        (mover->sends_singly ? send_one : send_list)(request);
    } else {
        uint64_t rest_ms = mover->found.size > 0 && mover->moved < mover->total ? REST_MS : 0;
        if (mover->pauses && now_ms + rest_ms < mover->round_end_ms) {
            rest_ms = mover->round_end_ms - now_ms;
        }
        (void)uv_timer_start(&mover->timer, start_round, rest_ms, 0);
    }
}

/* ---- Updating the record ---- */

void sqs_store_moves(struct sqs_request *request, const struct sqs_queue *queue,
                     const struct queue_facts *facts, void (*then)(struct sqs_request *request))
{
    struct command_queue_attributes command = {.queue = request->queue,
                                               .parts = ATTRIBUTES_DATA,
                                               .attributes.revision = facts->attributes.revision};
    sqs_store_queue(request, queue, &command, then);
}

static void on_stored(struct sqs_request *request)
{
    enum kth_status status = sqs_result(request)->status;
    if (status == KTH_ERR_CONFLICT) {
        read_record(request);
    } else if (status != KTH_OK) {
        fail(request);
    } else if (mover_of(request)->has_ended) {
        api_request_free(request->http);
    } else {
        mover_of(request)->found = slice_text("");
        mover_of(request)->round_end_ms = os_now_ms() + ROUND_MS;
        move_next(request);
    }
}

/* Starts another pass after the last page, and while the task waits for a message in flight. */
static void plan_round(struct mover *mover, const struct queue_row *queue)
{
    bool is_over = mover->state == sizeof states && mover->unsent.size == 0 && !mover->lacks_source;
    mover->pauses = count_awaited(queue) > 0 || (is_over && mover->moved == mover->moved_before);
    if (is_over) mover->late_after_ms = UINT64_MAX;
    if (mover->pauses || is_over) start_pass(mover);
}

static void update(struct mover *mover, const struct queue_row *queue, struct sqs_move *task)
{
    struct sqs_error *err = &mover->request->error;
    mover->total = task->total;
    task->moved = mover->moved;
    task->updated_ms = sqs_wall_ms(mover->request);
    /* The total keeps a message that fails again at once from circling forever. */
    bool is_done = task->moved >= task->total || count_left(queue) == 0;
    if (task->status == SQS_MOVE_CANCELLING) {
        task->status = SQS_MOVE_CANCELLED;
    } else if (is_done && sqs_is_ok(err)) {
        task->status = SQS_MOVE_COMPLETED;
    } else if (mover->lacks_source && mover->unsent.size == 0) {
        sqs_fail(err, SQS_INVALID_VALUE, "CouldNotDetermineMessageSource"); /* Amazon's text. */
    } else if (mover->request->http->api->stopping) {
        sqs_fail(err, SQS_UNAVAILABLE, "the task's node was shut down; start another task");
    } else if (task->updated_ms > task->started_ms + HOURS_MAX * UINT64_C(3600000)) {
        sqs_fail(err, SQS_UNAVAILABLE, "the task has run for %u hours; start another task",
                 HOURS_MAX);
    }
    if (task->status == SQS_MOVE_RUNNING && !sqs_is_ok(err)) {
        task->status = SQS_MOVE_FAILED;
        task->reason = slice_text(err->message);
    }
    mover->has_ended = task->status != SQS_MOVE_RUNNING;
}

static void on_record(struct sqs_request *request)
{
    struct mover *mover = mover_of(request);
    const struct call *call = sqs_result(request);
    struct queue_facts facts;
    struct sqs_queue queue;
    if (call->status != KTH_OK || queue_facts_decode(call->body, &facts) != KTH_OK) {
        fail(request);
        return;
    }
    bool is_read = sqs_queue_init(&queue, request->queue, &facts.attributes, &request->error);
    struct sqs_move *task = sqs_moves_find_active(&queue.moves, sqs_wall_ms(request));
    if (is_read && task != NULL && sqs_equals(task->handle, mover->handle)) {
        plan_round(mover, &facts.queue.row);
        update(mover, &facts.queue.row, task);
        sqs_store_moves(request, &queue, &facts, on_stored);
    } else {
        api_request_free(request->http);
    }
    sqs_queue_release(&queue);
}

static void read_record(struct sqs_request *request)
{
    sqs_query_queue(request, request->queue, on_record);
}

/* ---- Listing ---- */

static void on_listed(struct sqs_request *request)
{
    struct mover *mover = mover_of(request);
    struct reader page;
    struct kth_job job;
    if (sqs_result(request)->status != KTH_OK) {
        fail(request);
        return;
    }
    buffer_clear(&mover->commands);
    reader_init(&page, sqs_result(request)->body);
    for (uint16_t left = read_u16(&page); left > 0; left--) {
        struct slice record = read_slice32(&page);
        if (kth_job_decode(record.data, record.size, &job) != KTH_OK) {
            fail(request);
            return;
        }
        if (redrive_is_late(&job, mover->late_after_ms)) continue;
        mover->lacks_source =
            mover->lacks_source || !redrive_encode(&job, slice_text(mover->to), &mover->commands);
    }
    const struct slice cursor = read_slice16(&page);
    buffer_clear(&mover->cursor);
    buffer_put(&mover->cursor, cursor.data, cursor.size);
    if (cursor.size == 0) mover->state++;
    if (mover->commands.failed || mover->cursor.failed) sqs_fail_resources(&request->error);
    mover->unsent = buffer_slice(&mover->commands);
    read_record(request);
}

static void start_round(uv_timer_t *timer)
{
    const struct mover *mover = timer->data;
    struct sqs_request *request = mover->request;
    request->http->deadline_ms = os_now_ms() + SQS_REQUEST_MS;
    if (mover->unsent.size > 0 || mover->lacks_source || mover->state == sizeof states) {
        read_record(request);
        return;
    }
    const struct query_jobs query = {.queue = request->queue,
                                     .state = states[mover->state],
                                     .cursor = buffer_slice(&mover->cursor),
                                     .limit = mover->rate > 0 ? mover->rate : SQS_MOVE_RATE_MAX};
    command_encode_query_jobs(api_command(request->http), &query);
    sqs_call(request, on_listed);
}

/* ---- Starting and stopping ---- */

static void on_closed(uv_handle_t *timer)
{
    free(timer->data);
}

static void mover_free(void *state)
{
    struct mover *mover = state;
    mover->request->sqs->mover_count--;
    buffer_release(&mover->commands);
    buffer_release(&mover->cursor);
    uv_close((uv_handle_t *)&mover->timer, on_closed);
}

static void on_stop(struct api_request *http)
{
    struct mover *mover = http->handler_state;
    if (http->upstream.channel == NULL) (void)uv_timer_start(&mover->timer, start_round, 0, 0);
}

bool sqs_mover_init(struct sqs_request *request, struct slice to, uint32_t rate)
{
    char uuid[SQS_UUID_SIZE];
    struct kth_id id;
    if (request->sqs->mover_count == MOVERS_MAX) {
        sqs_fail(&request->error, SQS_UNAVAILABLE,
                 "this node already runs %u move tasks; retry when one has finished", MOVERS_MAX);
    }
    if (sqs_reject_if_failed(request)) return false;
    struct mover *mover = api_state_alloc(request->http, sizeof *mover, mover_free);
    if (mover == NULL) return false;
    request->sqs->mover_count++;
    *mover = (struct mover){.request = request, .rate = rate};
    (void)uv_timer_init(request->http->api->options.loop, &mover->timer);
    mover->timer.data = mover;
    buffer_init(&mover->commands, KTH_COMMAND_BYTES_MAX);
    buffer_init(&mover->cursor, UINT16_MAX);
    start_pass(mover);
    new_id(&id);
    (void)sqs_uuid(&id, uuid);
    (void)snprintf(mover->handle, sizeof mover->handle, "%s:%.*s", uuid, SQS_QUOTE(request->queue));
    (void)snprintf(mover->to, sizeof mover->to, "%.*s", SQS_QUOTE(to));
    request->queue = sqs_last_part(slice_text(mover->handle), ':');
    return true;
}

struct sqs_move sqs_mover_record(const struct sqs_request *request, const struct queue_facts *facts)
{
    uint64_t now_ms = sqs_wall_ms(request);
    return (struct sqs_move){.handle = slice_text(mover_of(request)->handle),
                             .status = SQS_MOVE_RUNNING,
                             .rate = mover_of(request)->rate,
                             .total = count_left(&facts->queue.row),
                             .started_ms = now_ms,
                             .updated_ms = now_ms};
}

void sqs_mover_start(struct sqs_request *request)
{
    struct mover *mover = mover_of(request);
    sqs_put(sqs_response(request), "TaskHandle", slice_text(mover->handle));
    sqs_respond(request);
    sqs_document_release(&request->document);
    api_request_detach(request->http);
    request->http->on_stop = on_stop;
    mover->late_after_ms = sqs_wall_ms(request);
    start_round(&mover->timer);
}
