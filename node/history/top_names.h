/* top_names.h - Tracks the busiest names (heavy hitters) in bounded memory, with a time series for
 * each.
 *
 * The first names get a series immediately. Later names compete for a few dozen candidate slots. If
 * all slots are taken, a new name decrements the score of the next candidate in round-robin order,
 * or replaces that candidate if its score is 0. A candidate that becomes twice as busy as the least
 * busy tracked name takes over that name's series. Loop thread only. */
#ifndef KTH_NODE_HISTORY_TOP_NAMES_H
#define KTH_NODE_HISTORY_TOP_NAMES_H

#include "node/history/series.h"
#include "raft_fsm/base/limits.h"

#define TOP_NAMES_SERIES     48u /* Maximum number of names with a series. */
#define TOP_NAMES_CANDIDATES 64u
#define TOP_NAMES_ERROR_MAX  200u

struct top_name {
    struct series *series; /* NULL for a candidate. */
    uint64_t hash;
    uint64_t error_at_ms; /* Time of the latest error, or 0 if there is none. */
    uint32_t score;       /* Number of occurrences, halved periodically. */
    uint16_t size;
    uint16_t error_size;
    uint8_t next; /* Index of the next entry in the hash chain. */
    uint8_t name[KTH_WORKER_NAME_MAX];
    uint8_t error[TOP_NAMES_ERROR_MAX];
};

struct top_names {
    uint32_t series_max;      /* At most TOP_NAMES_SERIES. */
    uint32_t series_count;    /* Entries with a series start at index 0. */
    uint32_t candidate_count; /* Candidates start at index TOP_NAMES_SERIES. */
    uint32_t hand;            /* The next candidate to consider for eviction. */
    uint32_t last;            /* Caches the most recent lookup. */
    uint8_t first[128];
    struct top_name at[TOP_NAMES_SERIES + TOP_NAMES_CANDIDATES];
};

void top_names_init(struct top_names *names, uint32_t series_max);
void top_names_release(struct top_names *names);

static inline struct slice top_name_text(const struct top_name *named)
{
    return slice_of(named->name, named->size);
}

/* Counts one occurrence of @name. Returns its entry, or NULL if no slot is available. */
struct top_name *top_names_count(struct top_names *names, struct slice name);

/* Returns the entry for @name without counting it, or NULL if there is none. */
struct top_name *top_names_find(struct top_names *names, struct slice name);

/* Gives a series to the busiest candidate if it is busy enough. Call this periodically. */
void top_names_promote(struct top_names *names);

/* Halves all scores. */
void top_names_decay(struct top_names *names);

#endif
