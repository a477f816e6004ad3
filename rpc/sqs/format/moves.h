/* moves.h - The records of a queue's move tasks. They are stored with the queue's attributes, so every
 * node can list and cancel a task. */
#ifndef KTH_RPC_SQS_FORMAT_MOVES_H
#define KTH_RPC_SQS_FORMAT_MOVES_H

#include "rpc/sqs/format/document.h"
#include "rpc/sqs/format/writer.h"

#define SQS_MOVES_MAX     10u
#define SQS_MOVE_RATE_MAX 500u
/* An active task whose record is not updated for this long has lost its node. */
#define SQS_MOVE_SILENT_MS 30000u

enum sqs_move_status {
    SQS_MOVE_RUNNING,
    SQS_MOVE_CANCELLING,
    SQS_MOVE_CANCELLED,
    SQS_MOVE_COMPLETED,
    SQS_MOVE_FAILED,
};

struct sqs_move {
    struct slice handle; /* "ID:QUEUE" */
    enum sqs_move_status status;
    struct slice destination; /* An ARN, or empty to return each message to its source queue. */
    struct slice reason;      /* Why the task failed. */
    uint64_t rate;            /* Messages per second, or 0 for no limit. */
    uint64_t moved;
    uint64_t total;
    uint64_t started_ms; /* Unix times, from sqs_wall_ms(). */
    uint64_t updated_ms;
};

struct sqs_moves {
    uint32_t count;
    struct sqs_move tasks[SQS_MOVES_MAX]; /* The newest comes first, and only it can be active. */
};

/* Read and write the member "moves" of a queue's stored form. */
void sqs_moves_decode(const struct sqs_value *stored, struct sqs_moves *moves_out);
void sqs_moves_encode(const struct sqs_moves *moves, struct sqs_writer *writer);

/* Returns the task that is running or being cancelled, or NULL. First ends a task that has lost its
 * node by the Unix time @now_ms. */
struct sqs_move *sqs_moves_find_active(struct sqs_moves *moves, uint64_t now_ms);

/* Adds @task as the newest task, and drops the oldest if there are too many. */
void sqs_moves_add(struct sqs_moves *moves, const struct sqs_move *task);

/* Writes @task as an item of the response to ListMessageMoveTasks. */
void sqs_move_write(const struct sqs_move *task, struct slice source_arn,
                    struct sqs_writer *writer);

#endif
