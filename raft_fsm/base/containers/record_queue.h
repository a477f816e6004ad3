/* record_queue.h - records of one fixed size that come at the end and go at the beginning, and can be
 * frozen in O(pages).
 *
 * A record never changes, so that a frozen queue shares all its pages with the live one: what comes later lies
 * behind its end, and a page that has been passed waits until the snapshot ends (see cow.h).
 * Threads: one owner. A frozen queue may be read by another thread. */
#ifndef KTH_RAFT_FSM_BASE_CONTAINERS_RECORD_QUEUE_H
#define KTH_RAFT_FSM_BASE_CONTAINERS_RECORD_QUEUE_H

#include <stdbool.h>
#include <stdint.h>

#include "raft_fsm/base/containers/cow.h"

struct record_page; /* a piece of the queue; opaque */

/* Each record has a place, from 0 on and around at 2^31, which it keeps until it goes. */
struct record_queue {
    struct cow *cow;
    struct record_page **page; /* a ring; page_capacity is a power of two */
    uint32_t page_capacity;
    uint32_t record_bytes;
    uint32_t first; /* place of the oldest */
    uint32_t count;
};

/* An empty queue of records of @record_bytes; takes no memory yet. @cow must outlive it. */
void record_queue_init(struct record_queue *queue, struct cow *cow, uint32_t record_bytes);

/* Requires: no frozen queue is left. */
void record_queue_release(struct record_queue *queue);

/* Copies @record to the end; returns its place. */
uint32_t record_queue_add(struct record_queue *queue, const void *record);

/* The record at @place, which must be in the queue. */
const void *record_queue_at(const struct record_queue *queue, uint32_t place);

/* The record behind @index others, from 0: for a walk over all of them. */
const void *record_queue_nth(const struct record_queue *queue, uint32_t index);

/* Drops the oldest record. Requires: there is one. */
void record_queue_drop(struct record_queue *queue);

/* Copies the page pointers to @frozen_out, which record_queue_nth() reads, too; call it together with
 * cow_freeze(). False: no memory. Free it with record_queue_thaw(), which is safe on a zeroed one. */
bool record_queue_freeze(const struct record_queue *queue, struct record_queue *frozen_out);
void record_queue_thaw(struct record_queue *frozen);

#endif
