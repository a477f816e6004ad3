#include "rpc/net/write_queue.h"

#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/assert.h"

#define CAPACITY_MIN 16u

struct write_piece *write_queue_at(const struct write_queue *queue, size_t position)
{
    return queue->pieces + queue->first + position;
}

static bool reserve_one(struct write_queue *queue)
{
    if (queue->first + queue->count < queue->capacity) return true;
    if (queue->first > 0 && queue->first >= queue->capacity / 2) {
        memmove(queue->pieces, queue->pieces + queue->first, queue->count * sizeof(*queue->pieces));
        queue->first = 0;
        return true;
    }
    size_t capacity = queue->capacity == 0 ? CAPACITY_MIN : 2 * queue->capacity;
    struct write_piece *pieces = realloc(queue->pieces, capacity * sizeof(*pieces));
    if (pieces == NULL) return false;
    queue->pieces = pieces;
    queue->capacity = capacity;
    return true;
}

bool write_queue_insert(struct write_queue *queue, size_t position, struct write_piece piece)
{
    KTH_ASSERT(position <= queue->count);
    KTH_ASSERT(position > 0 || queue->first_sent == 0);
    if (!reserve_one(queue)) return false;
    struct write_piece *at = write_queue_at(queue, position);
    if (position < queue->count) memmove(at + 1, at, (queue->count - position) * sizeof(*at));
    *at = piece;
    queue->count++;
    queue->bytes += piece.size;
    return true;
}

void write_queue_remove(struct write_queue *queue, size_t position, size_t count)
{
    KTH_ASSERT(position + count <= queue->count);
    KTH_ASSERT(position > 0 || queue->first_sent == 0);
    if (count == 0) return;
    struct write_piece *at = write_queue_at(queue, position);
    for (size_t i = 0; i < count; i++) {
        queue->bytes -= at[i].size;
        free(at[i].memory);
    }
    memmove(at, at + count, (queue->count - position - count) * sizeof(*at));
    queue->count -= count;
}

unsigned write_queue_gather(const struct write_queue *queue, size_t count_max, uv_buf_t *buffers,
                            size_t *bytes_out)
{
    size_t bytes = 0;
    size_t skip = queue->first_sent;
    unsigned count = 0;
    while (count < count_max && count < queue->count) {
        const struct write_piece *piece = write_queue_at(queue, count);
        buffers[count].base = (char *)piece->memory + skip;
        buffers[count].len = piece->size - skip;
        bytes += piece->size - skip;
        skip = 0;
        count++;
    }
    *bytes_out = bytes;
    return count;
}

size_t write_queue_sent(struct write_queue *queue, size_t size)
{
    size_t gone = 0;
    KTH_ASSERT(size <= queue->bytes);
    queue->bytes -= size;
    queue->sent_bytes += size;
    size += queue->first_sent;
    while (queue->count > 0 && size >= write_queue_at(queue, 0)->size) {
        size -= write_queue_at(queue, 0)->size;
        free(write_queue_at(queue, 0)->memory);
        queue->first++;
        queue->count--;
        gone++;
    }
    queue->first_sent = size;
    if (queue->count == 0) queue->first = 0;
    KTH_ASSERT(queue->count > 0 || size == 0);
    return gone;
}

void write_queue_release(struct write_queue *queue)
{
    for (size_t i = 0; i < queue->count; i++) {
        free(write_queue_at(queue, i)->memory);
    }
    free(queue->pieces);
    *queue = (struct write_queue){.pieces = NULL};
}
