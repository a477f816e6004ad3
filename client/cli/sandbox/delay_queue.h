/* delay_queue.h - The bytes that wait to be sent to one socket, each with its time of arrival.
 *
 * The delay is a parameter of sending, so a change also applies to the bytes that already wait. */
#ifndef KTH_CLIENT_CLI_SANDBOX_DELAY_QUEUE_H
#define KTH_CLIENT_CLI_SANDBOX_DELAY_QUEUE_H

#include "raft_fsm/base/bytes.h"

#define DELAY_QUEUE_FULL_BYTES ((size_t)1 << 20)

struct delay_chunk;

/* A zeroed struct is empty. */
struct delay_queue {
    struct delay_chunk *first;
    struct delay_chunk *last;
    size_t memory; /* In bytes. The owner stops reading at DELAY_QUEUE_FULL_BYTES. */
};

/* Appends a copy of @bytes. With an @arrived_ms of 0, they wait only for the bytes in front of
 * them. Returns false if memory runs out. */
bool delay_queue_add(struct delay_queue *queue, struct slice bytes, uint64_t arrived_ms);

/* Returns when the first bytes may be sent, or UINT64_MAX if the queue is empty. */
uint64_t delay_queue_due_ms(const struct delay_queue *queue, uint32_t delay_ms);

/* Sends the due bytes that the non-blocking socket @fd accepts. If the socket has failed, drops
 * them instead. */
void delay_queue_send(struct delay_queue *queue, int fd, uint32_t delay_ms, uint64_t now_ms);

void delay_queue_release(struct delay_queue *queue);

#endif
