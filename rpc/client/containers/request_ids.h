/* request_ids.h - A table that assigns increasing, nonzero ids to pointers. Ids are never reused.
 *
 * An entry's slot is its id modulo the capacity, and ids whose slot is occupied are skipped. The
 * table is at most half full, so lookup and removal take O(1), and assignment takes amortized O(1).
 * Not thread-safe. */
#ifndef KTH_RPC_CLIENT_CONTAINERS_REQUEST_IDS_H
#define KTH_RPC_CLIENT_CONTAINERS_REQUEST_IDS_H

#include <stddef.h>
#include <stdint.h>

struct request_id_slot {
    uint64_t number;
    void *value; /* NULL if the slot is free. */
};

struct request_ids {
    struct request_id_slot *slots;
    size_t capacity; /* 0 or a power of two. */
    size_t count;
    uint64_t last;
};

void request_ids_init(struct request_ids *ids);
void request_ids_release(struct request_ids *ids); /* The table must be empty. */

/* Assigns a new id and stores it in @number_out. Returns false if memory runs out. */
bool request_ids_assign(struct request_ids *ids, void *value, uint64_t *number_out);

/* Returns the pointer with id @number, or NULL if that id was removed or never assigned. */
void *request_ids_find(const struct request_ids *ids, uint64_t number);

/* Removes the id @number, which must be in the table. */
void request_ids_remove(struct request_ids *ids, uint64_t number);

#endif
