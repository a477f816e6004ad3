#include "rpc/sqs/format/moves.h"

#include "rpc/json/json_read.h"

static const char *const statuses[] = {"RUNNING", "CANCELLING", "CANCELLED", "COMPLETED", "FAILED"};

void sqs_moves_decode(const struct sqs_value *stored, struct sqs_moves *moves_out)
{
    struct sqs_error ignored = {.code = SQS_OK};
    const struct sqs_value *item = sqs_list(stored, "moves", SQS_MAP, &ignored);
    *moves_out = (struct sqs_moves){.count = 0};
    for (; item != NULL && moves_out->count < SQS_MOVES_MAX; item = item->next) {
        struct sqs_move *task = &moves_out->tasks[moves_out->count++];
        struct slice status = sqs_text(item, "status", &ignored);
        while (task->status < SQS_MOVE_FAILED && !sqs_equals(status, statuses[task->status])) {
            task->status++;
        }
        task->handle = sqs_text(item, "handle", &ignored);
        task->destination = sqs_text(item, "destination", &ignored);
        task->reason = sqs_text(item, "reason", &ignored);
        (void)json_u64(sqs_text(item, "rate", &ignored), &task->rate);
        (void)json_u64(sqs_text(item, "moved", &ignored), &task->moved);
        (void)json_u64(sqs_text(item, "total", &ignored), &task->total);
        (void)json_u64(sqs_text(item, "started_ms", &ignored), &task->started_ms);
        (void)json_u64(sqs_text(item, "updated_ms", &ignored), &task->updated_ms);
    }
}

void sqs_moves_encode(const struct sqs_moves *moves, struct sqs_writer *writer)
{
    sqs_open_list(writer, "moves", "");
    for (uint32_t i = 0; i < moves->count; i++) {
        const struct sqs_move *task = &moves->tasks[i];
        sqs_open(writer, SQS_ITEM);
        sqs_put(writer, "status", slice_text(statuses[task->status]));
        sqs_put(writer, "handle", task->handle);
        sqs_put(writer, "destination", task->destination);
        sqs_put(writer, "reason", task->reason);
        sqs_put_number(writer, "rate", task->rate);
        sqs_put_number(writer, "moved", task->moved);
        sqs_put_number(writer, "total", task->total);
        sqs_put_number(writer, "started_ms", task->started_ms);
        sqs_put_number(writer, "updated_ms", task->updated_ms);
        sqs_close(writer);
    }
    sqs_close(writer);
}

struct sqs_move *sqs_moves_find_active(struct sqs_moves *moves, uint64_t now_ms)
{
    struct sqs_move *task = &moves->tasks[0];
    if (moves->count == 0 || task->status > SQS_MOVE_CANCELLING) return NULL;
    /* A time in the future counts too, so that a wrong clock cannot block the queue's next task. */
    uint64_t silent_ms =
        now_ms > task->updated_ms ? now_ms - task->updated_ms : task->updated_ms - now_ms;
    if (silent_ms <= SQS_MOVE_SILENT_MS) return task;
    if (task->status == SQS_MOVE_CANCELLING) {
        task->status = SQS_MOVE_CANCELLED;
    } else {
        task->status = SQS_MOVE_FAILED;
        task->reason = slice_text("the task's node no longer reports progress; start another task");
    }
    return NULL;
}

void sqs_moves_add(struct sqs_moves *moves, const struct sqs_move *task)
{
    if (moves->count < SQS_MOVES_MAX) moves->count++;
    memmove(moves->tasks + 1, moves->tasks, (moves->count - 1) * sizeof *task);
    moves->tasks[0] = *task;
}

void sqs_move_write(const struct sqs_move *task, struct slice source_arn, struct sqs_writer *writer)
{
    sqs_open(writer, SQS_ITEM);
    if (task->status == SQS_MOVE_RUNNING) sqs_put(writer, "TaskHandle", task->handle);
    sqs_put(writer, "Status", slice_text(statuses[task->status]));
    sqs_put(writer, "SourceArn", source_arn);
    sqs_put(writer, "DestinationArn", task->destination);
    if (task->rate > 0) sqs_put_number(writer, "MaxNumberOfMessagesPerSecond", task->rate);
    sqs_put_number(writer, "ApproximateNumberOfMessagesMoved", task->moved);
    sqs_put_number(writer, "ApproximateNumberOfMessagesToMove", task->total);
    sqs_put(writer, "FailureReason", task->reason);
    sqs_put_number(writer, "StartedTimestamp", task->started_ms);
    sqs_close(writer);
}
