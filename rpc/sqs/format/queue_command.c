#include "rpc/sqs/format/queue_command.h"

#define KEEP_FINISHED_MS  (60u * 60 * 1000)
#define ENCODED_BYTES_MAX (16u << 20) /* Twice the largest request. */

void sqs_set_behavior(const struct kth_queue_settings *old,
                      struct command_queue_attributes *command)
{
    const struct kth_queue_settings wanted = {
        .backoff = KTH_BACKOFF_FIXED,
        .backoff_base_ms = 1,
        .backoff_cap_ms = 1,
        .max_attempts = KTH_ATTEMPTS_MAX,
        .completed_ms = KEEP_FINISHED_MS,
        .cancelled_ms = KEEP_FINISHED_MS,
    };
    if ((old->backoff | old->backoff_base_ms | old->backoff_cap_ms) == 0) {
        command->mask |= KTH_QUEUE_BACKOFF;
    }
    if (old->max_attempts == 0) command->mask |= KTH_QUEUE_MAX_ATTEMPTS;
    if ((old->completed_ms | old->completed_count) == 0) command->mask |= KTH_QUEUE_COMPLETED;
    if ((old->cancelled_ms | old->cancelled_count) == 0) command->mask |= KTH_QUEUE_CANCELLED;
    queue_settings_copy(&command->settings, &wanted, command->mask);
}

bool sqs_is_unused(const struct queue_facts *facts)
{
    uint64_t jobs = 0;
    for (size_t state = 0; state < KTH_JOB_STATE_COUNT; state++) {
        jobs += facts->queue.row.counts[state];
    }
    return jobs == 0 && facts->attributes.data.size == 0;
}

void sqs_queue_encode_command(const struct sqs_queue *queue,
                              struct command_queue_attributes *command, struct buffer *encoded)
{
    struct buffer data;
    buffer_init(&data, ENCODED_BYTES_MAX);
    sqs_queue_encode(queue, &data);
    /* One byte too many is enough for the node to reject the command and name the limit. */
    command->attributes.data =
        slice_of(data.data, data.size > QUEUE_DATA_MAX ? QUEUE_DATA_MAX + 1 : data.size);
    command_encode_queue_attributes(encoded, command);
    encoded->failed = encoded->failed || data.failed;
    buffer_release(&data);
}
