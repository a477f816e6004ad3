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

#define NAMES_SERIES     48u /* Maximum number of names with a series. */
#define NAMES_CANDIDATES 64u
#define NAMES_ERROR_MAX  200u

struct named {
    struct series *series; /* NULL for a candidate. */
    uint64_t hash;
    uint64_t error_at_ms; /* Time of the latest error, or 0 if there is none. */
    uint32_t score;       /* Number of occurrences, halved periodically. */
    uint16_t size;
    uint16_t error_size;
    uint8_t next; /* Index of the next entry in the hash chain. */
    uint8_t name[KTH_WORKER_NAME_MAX];
    uint8_t error[NAMES_ERROR_MAX];
};

struct names {
    uint32_t series_max;      /* At most NAMES_SERIES. */
    uint32_t series_count;    /* Entries with a series start at index 0. */
    uint32_t candidate_count; /* Candidates start at index NAMES_SERIES. */
    uint32_t hand;            /* The next candidate to consider for eviction. */
    uint32_t last;            /* Caches the most recent lookup. */
    uint8_t first[128];
    struct named at[NAMES_SERIES + NAMES_CANDIDATES];
};

void names_init(struct names *names, uint32_t series_max);
void names_release(struct names *names);

static inline struct slice named_text(const struct named *named)
{
    return slice_of(named->name, named->size);
}

/* Counts one occurrence of @name. Returns its entry, or NULL if no slot is available. */
struct named *names_count(struct names *names, struct slice name);

/* Returns the entry for @name without counting it, or NULL if there is none. */
struct named *names_find(struct names *names, struct slice name);

/* Gives a series to the busiest candidate if it is busy enough. Call this periodically. */
void names_promote(struct names *names);

/* Halves all scores. */
void names_fade(struct names *names);

#endif
