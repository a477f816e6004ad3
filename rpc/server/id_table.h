/* id_table.h - An intrusive chained hash table that maps request ids to objects.
 *
 * The table allocates only its slot array, which grows with the number of entries and never
 * shrinks. The caller must limit the number of entries. A client could choose ids that collide,
 * but each connection has a separate table, so only that client's chains would grow. Not
 * thread-safe. */
#ifndef KTH_RPC_SERVER_ID_TABLE_H
#define KTH_RPC_SERVER_ID_TABLE_H

#include <stdint.h>

struct id_link {
    uint64_t id;
    struct id_link *next;
};

struct id_table {
    struct id_link **slots; /* NULL until the first insertion. */
    uint32_t slot_count;    /* A power of two. */
    uint32_t count;
};

void id_table_init(struct id_table *table);
void id_table_release(struct id_table *table);

/* Returns the link with @id, or NULL if there is none. */
struct id_link *id_table_find(const struct id_table *table, uint64_t id);

/* Adds @link, whose id must be set and must not be in the table yet. Returns false if allocation
 * fails. */
bool id_table_add(struct id_table *table, struct id_link *link);

/* Removes @link, which must be in the table. */
void id_table_remove(struct id_table *table, struct id_link *link);

#endif
