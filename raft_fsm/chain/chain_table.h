/* chain_table.h - which jobs wait for which others: an edge for each pair, found from both ends.
 *
 * All of it follows from the records of the jobs that wait, and is rebuilt after a restore by their rising
 * seq: so edges of one job lie in the order in which those that wait for it were enqueued. Jobs are known
 * by their slots. One thread. */
#ifndef KTH_RAFT_FSM_CHAIN_CHAIN_TABLE_H
#define KTH_RAFT_FSM_CHAIN_CHAIN_TABLE_H

#include <stddef.h>

#include "raft_fsm/base/containers/hash_index.h"
#include "raft_fsm/base/containers/pages.h"
#include "raft_fsm/base/containers/slot_list.h"
#include "raft_fsm/base/containers/timer_heap.h"

struct chain_edge {
    uint32_t first;  /* slot of the job that goes first, + 1; 0: not in use */
    uint32_t second; /* slot of the one that waits for it */
    uint32_t group;
    uint8_t place; /* of the first in the list of the second */
    bool patient;  /* the second goes on waiting if the first fails */
    uint8_t zero[2];
};

/* What waits for one job. */
struct chain_group {
    uint32_t first;           /* as above */
    uint32_t zero;            /* records are multiples of 8 bytes */
    uint32_t count[2];        /* of the lists below */
    struct slot_list list[2]; /* edges; [1]: the patient ones */
};

struct chain_table {
    struct cow own; /* no snapshot reads these pages */
    struct pages edges;
    struct pages groups;
    struct chunks edge_links;    /* struct slot_link */
    struct chunks group_side;    /* uint32_t: place in the heap */
    struct hash_index by_first;  /* groups */
    struct hash_index by_second; /* edges */
    struct timer_heap ready; /* groups whose edges have something to do, by the seq of their job */
};

void chain_table_init(struct chain_table *table);
void chain_table_release(struct chain_table *table);

/* True if no job waits for another. */
static inline bool chain_table_empty(const struct chain_table *table)
{
    return table->edges.used == 0;
}

/* Adds an edge at the end of its list. */
void chain_table_add(struct chain_table *table, const struct chain_edge *edge);

/* Removes an edge; its group goes with its last one. */
void chain_table_remove(struct chain_table *table, uint32_t slot);

/* The group of the job at @first; SLOT_NONE: nothing waits for it. */
uint32_t chain_table_group(const struct chain_table *table, uint32_t first);

/* Some edge of the job at @second, which waits; SLOT_NONE: none is left. */
uint32_t chain_table_edge(const struct chain_table *table, uint32_t second);

/* Says that the group has something to do, or no longer. */
void chain_table_ready(struct chain_table *table, uint32_t group, uint64_t seq, bool ready);

static inline const struct chain_edge *chain_edge_at(const struct chain_table *table, uint32_t edge)
{
    return pages_at(&table->edges, edge);
}

static inline const struct chain_group *chain_group_at(const struct chain_table *table,
                                                       uint32_t group)
{
    return pages_at(&table->groups, group);
}

static inline struct slot_links chain_edge_links(const struct chain_table *table)
{
    return (struct slot_links){&table->edge_links, 0};
}

#endif
