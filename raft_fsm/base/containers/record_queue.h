/* record_queue.h - A FIFO queue of immutable fixed-size records that can be frozen for a snapshot.
 *
 * Freezing copies only the page pointers. Records never change, so the frozen queue shares all its
 * pages with the live queue. New records are appended after the last record that the frozen queue
 * reads. A page whose records have all been dropped is not freed until the snapshot closes (see
 * cow.h).
 *
 * One thread owns the queue. Another thread may read a frozen queue. */
#ifndef KTH_RAFT_FSM_BASE_CONTAINERS_RECORD_QUEUE_H
#define KTH_RAFT_FSM_BASE_CONTAINERS_RECORD_QUEUE_H

#include <stdint.h>

#include "raft_fsm/base/containers/cow.h"

struct record_page; /* Opaque page of records. */

/* Each record keeps the same position (its "place") until it is dropped. Positions start at 0 and
 * wrap around at 2^31. */
struct record_queue {
    struct cow *cow;
    struct record_page **page; /* Ring of pages; page_capacity is a power of two. */
    uint32_t page_capacity;
    uint32_t record_bytes;
    uint32_t first; /* Position of the oldest record. */
    uint32_t count;
};

/* Initializes an empty queue without allocating. @cow must outlive the queue. */
void record_queue_init(struct record_queue *queue, struct cow *cow, uint32_t record_bytes);

/* Frees the queue. Any frozen copy must have been thawed first. */
void record_queue_release(struct record_queue *queue);

/* Appends a copy of @record and returns its position. */
uint32_t record_queue_add(struct record_queue *queue, const void *record);

/* Returns the record at position @place, which must be in the queue. */
const void *record_queue_at(const struct record_queue *queue, uint32_t place);

/* Returns the record at @index, where index 0 is the oldest record. */
const void *record_queue_nth(const struct record_queue *queue, uint32_t index);

/* Drops the oldest record. The queue must not be empty. */
void record_queue_drop(struct record_queue *queue);

/* Creates a frozen copy in @frozen_out, which can be read with record_queue_nth(). Call this
 * together with cow_freeze(). Returns false if allocation fails. Free the copy with
 * record_queue_thaw(), which also accepts a zeroed struct. */
bool record_queue_freeze(const struct record_queue *queue, struct record_queue *frozen_out);
void record_queue_thaw(struct record_queue *frozen);

#endif
