#include "rpc/client/request_ids.h"

#include <stdlib.h>

#include "raft_fsm/base/assert.h"

#define CAPACITY_MIN 16u

void request_ids_init(struct request_ids *tickets)
{
    *tickets = (struct request_ids){0};
}

void request_ids_release(struct request_ids *tickets)
{
    KTH_ASSERT(tickets->count == 0);
    free(tickets->places);
    request_ids_init(tickets);
}

static struct request_id_slot *place_of(const struct request_ids *tickets, uint64_t number)
{
    return &tickets->places[number & (tickets->capacity - 1)];
}

/* Doubles the capacity. Ids in distinct slots stay in distinct slots, so there are no
 * collisions. */
static bool grow(struct request_ids *tickets)
{
    size_t capacity = tickets->capacity == 0 ? CAPACITY_MIN : tickets->capacity * 2;
    struct request_id_slot *places = calloc(capacity, sizeof *places);
    if (places == NULL) return false;
    struct request_ids grown = {places, capacity, tickets->count, tickets->last};
    for (size_t i = 0; i < tickets->capacity; i++) {
        struct request_id_slot ticket = tickets->places[i];
        if (ticket.thing != NULL) *place_of(&grown, ticket.number) = ticket;
    }
    free(tickets->places);
    *tickets = grown;
    return true;
}

bool request_ids_assign(struct request_ids *tickets, void *thing, uint64_t *number_out)
{
    KTH_ASSERT(thing != NULL);
    if (tickets->count >= tickets->capacity / 2 && !grow(tickets)) return false;
    uint64_t number = tickets->last + 1;
    while (place_of(tickets, number)->thing != NULL) {
        number++;
    }
    *place_of(tickets, number) = (struct request_id_slot){number, thing};
    tickets->last = number;
    tickets->count++;
    *number_out = number;
    return true;
}

void *request_ids_find(const struct request_ids *tickets, uint64_t number)
{
    if (tickets->count == 0) return NULL;
    const struct request_id_slot *place = place_of(tickets, number);
    return place->number == number ? place->thing : NULL;
}

void request_ids_remove(struct request_ids *tickets, uint64_t number)
{
    struct request_id_slot *place = place_of(tickets, number);
    KTH_ASSERT(place->number == number);
    KTH_ASSERT(place->thing != NULL);
    place->thing = NULL;
    tickets->count--;
}
