#include "raft_fsm/base/containers/cow.h"

#include <stddef.h>
#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/memory.h"

#define GARBAGE_ITEMS 510u

struct cow_garbage {
    struct cow_garbage *next;
    uint64_t count;
    void *item[GARBAGE_ITEMS];
};

void cow_init(struct cow *cow)
{
    *cow = (struct cow){.epoch = 1};
}

void cow_release(struct cow *cow)
{
    KTH_ASSERT(!cow->frozen);
    while (cow->waiting != NULL) {
        cow_drain(cow, UINT32_MAX);
    }
}

void cow_freeze(struct cow *cow)
{
    KTH_ASSERT(!cow->frozen);
    KTH_ASSERT(cow->held == NULL);
    KTH_ASSERT(cow->epoch < UINT32_MAX);
    cow->epoch++;
    cow->frozen = true;
}

void cow_thaw(struct cow *cow)
{
    KTH_ASSERT(cow->frozen);
    cow->frozen = false;
    struct cow_garbage **end = &cow->held;
    while (*end != NULL) {
        end = &(*end)->next;
    }
    *end = cow->waiting;
    cow->waiting = cow->held;
    cow->held = NULL;
}

void cow_free(struct cow *cow, uint32_t epoch, void *memory)
{
    if (memory == NULL || !cow_shared(cow, epoch)) {
        free(memory);
        return;
    }
    struct cow_garbage *piece = cow->held;
    if (piece == NULL || piece->count == GARBAGE_ITEMS) {
        piece = memory_alloc(sizeof(*piece));
        piece->next = cow->held;
        piece->count = 0;
        cow->held = piece;
    }
    piece->item[piece->count++] = memory;
    cow->deferred_count++;
}

void cow_drain(struct cow *cow, uint32_t count)
{
    uint64_t left = count + 2 * cow->deferred_count;
    cow->deferred_count = 0;
    while (cow->waiting != NULL && left > 0) {
        struct cow_garbage *piece = cow->waiting;
        while (piece->count > 0 && left > 0) {
            free(piece->item[--piece->count]);
            left--;
        }
        if (piece->count > 0) return;
        cow->waiting = piece->next;
        free(piece);
    }
}
