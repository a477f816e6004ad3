/* request_ids.h - numbers by which things are found until the numbers are given back. Each is given
 * once, and they rise.
 *
 * A thing lies at its number modulo the capacity; a number whose place is taken is passed by. At
 * most half of the places are, so that giving, finding and giving back take one step each, but for
 * that and for growing. Never 0. One owner. */
#ifndef KTH_RPC_CLIENT_REQUEST_IDS_H
#define KTH_RPC_CLIENT_REQUEST_IDS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct request_id_slot {
    uint64_t number;
    void *thing; /* NULL: the place is free */
};

struct request_ids {
    struct request_id_slot *places;
    size_t capacity; /* 0, or a power of two */
    size_t count;
    uint64_t last;
};

void request_ids_init(struct request_ids *tickets);
void request_ids_release(struct request_ids *tickets); /* requires: all were given back */

/* A number for @thing. False: no memory. */
bool request_ids_assign(struct request_ids *tickets, void *thing, uint64_t *number_out);

/* The thing with that number; NULL: it was given back, or was never given. */
void *request_ids_find(const struct request_ids *tickets, uint64_t number);

/* Requires: @number is given. */
void request_ids_remove(struct request_ids *tickets, uint64_t number);

#endif
