#include "rpc/client/request_ids.h"

#include <stdlib.h>

#include "raft_fsm/base/assert.h"

#define CAPACITY_MIN 16u

void tickets_init(struct tickets *tickets)
{
    *tickets = (struct tickets){0};
}

void tickets_release(struct tickets *tickets)
{
    KTH_ASSERT(tickets->count == 0);
    free(tickets->places);
    tickets_init(tickets);
}

static struct ticket *place_of(const struct tickets *tickets, uint64_t number)
{
    return &tickets->places[number & (tickets->capacity - 1)];
}

/* Numbers that have different places have them in twice the room, too. */
static bool grow(struct tickets *tickets)
{
    size_t capacity = tickets->capacity == 0 ? CAPACITY_MIN : tickets->capacity * 2;
    struct ticket *places = calloc(capacity, sizeof *places);
    if (places == NULL) return false;
    struct tickets grown = {places, capacity, tickets->count, tickets->last};
    for (size_t i = 0; i < tickets->capacity; i++) {
        struct ticket ticket = tickets->places[i];
        if (ticket.thing != NULL) *place_of(&grown, ticket.number) = ticket;
    }
    free(tickets->places);
    *tickets = grown;
    return true;
}

bool tickets_give(struct tickets *tickets, void *thing, uint64_t *number_out)
{
    KTH_ASSERT(thing != NULL);
    if (tickets->count >= tickets->capacity / 2 && !grow(tickets)) return false;
    uint64_t number = tickets->last + 1;
    while (place_of(tickets, number)->thing != NULL) {
        number++;
    }
    *place_of(tickets, number) = (struct ticket){number, thing};
    tickets->last = number;
    tickets->count++;
    *number_out = number;
    return true;
}

void *tickets_find(const struct tickets *tickets, uint64_t number)
{
    if (tickets->count == 0) return NULL;
    const struct ticket *place = place_of(tickets, number);
    return place->number == number ? place->thing : NULL;
}

void tickets_take_back(struct tickets *tickets, uint64_t number)
{
    struct ticket *place = place_of(tickets, number);
    KTH_ASSERT(place->number == number);
    KTH_ASSERT(place->thing != NULL);
    place->thing = NULL;
    tickets->count--;
}
