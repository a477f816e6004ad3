#include "client/cli/sandbox/delay_queue.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>

struct delay_chunk {
    struct delay_chunk *next;
    uint64_t arrived_ms;
    size_t size;
    size_t sent;
    uint8_t data[];
};

bool delay_queue_add(struct delay_queue *queue, struct slice bytes, uint64_t arrived_ms)
{
    struct delay_chunk *chunk = malloc(sizeof(*chunk) + bytes.size);
    if (chunk == NULL) return false;
    *chunk = (struct delay_chunk){.arrived_ms = arrived_ms, .size = bytes.size};
    memcpy(chunk->data, bytes.data, bytes.size);
    *(queue->first == NULL ? &queue->first : &queue->last->next) = chunk;
    queue->last = chunk;
    queue->memory += sizeof(*chunk) + bytes.size;
    return true;
}

static void first_remove(struct delay_queue *queue)
{
    struct delay_chunk *chunk = queue->first;
    queue->first = chunk->next;
    queue->memory -= sizeof(*chunk) + chunk->size;
    free(chunk);
}

uint64_t delay_queue_due_ms(const struct delay_queue *queue, uint32_t delay_ms)
{
    if (queue->first == NULL) return UINT64_MAX;
    return queue->first->arrived_ms == 0 ? 0 : queue->first->arrived_ms + delay_ms;
}

void delay_queue_send(struct delay_queue *queue, int fd, uint32_t delay_ms, uint64_t now_ms)
{
    while (queue->first != NULL && delay_queue_due_ms(queue, delay_ms) <= now_ms) {
        struct delay_chunk *chunk = queue->first;
        ssize_t sent = send(fd, chunk->data + chunk->sent, chunk->size - chunk->sent, MSG_NOSIGNAL);
        if (sent < 0 && errno == EAGAIN) return;
        if (sent > 0) chunk->sent += (size_t)sent;
        if (sent < 0 || chunk->sent == chunk->size) first_remove(queue);
    }
}

void delay_queue_release(struct delay_queue *queue)
{
    while (queue->first != NULL) {
        first_remove(queue);
    }
}
