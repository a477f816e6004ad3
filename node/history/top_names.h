/* top_names.h - the busiest of any number of names, each with a series of its own, in bounded memory.
 *
 * The first ones get a series at once. Later ones are candidates: a few dozen are kept, and whoever is counted more often than
 * others stays (a name that finds no place takes one off the count of the next candidate, or its place). A candidate that has
 * become twice as busy as the least busy name with a series takes that over. Loop thread. */
#ifndef KTH_NODE_HISTORY_TOP_NAMES_H
#define KTH_NODE_HISTORY_TOP_NAMES_H

#include "node/history/series.h"
#include "raft_fsm/base/limits.h"

#define NAMES_SERIES     48u /* with a series, at most */
#define NAMES_CANDIDATES 64u
#define NAMES_ERROR_MAX  200u

struct named {
    struct series *series; /* NULL: a candidate */
    uint64_t hash;
    uint64_t error_at_ms; /* the last; 0: none is known */
    uint32_t score;       /* how often it was counted; halves as time goes by */
    uint16_t size;
    uint16_t error_size;
    uint8_t next; /* with a hash like it; see top_names.c */
    uint8_t name[KTH_WORKER_NAME_MAX];
    uint8_t error[NAMES_ERROR_MAX];
};

struct names {
    uint32_t series_max;      /* at most NAMES_SERIES */
    uint32_t series_count;    /* they lie in front */
    uint32_t candidate_count; /* they begin at NAMES_SERIES */
    uint32_t hand;            /* the candidate that gives way next */
    uint32_t last;            /* found last: often the next one, too */
    uint8_t first[128];
    struct named at[NAMES_SERIES + NAMES_CANDIDATES];
};

void names_init(struct names *names, uint32_t series_max);
void names_release(struct names *names);

static inline struct slice named_text(const struct named *named)
{
    return slice_of(named->name, named->size);
}

/* Counts @name, and returns it; NULL: it is one of many that are seldom seen. */
struct named *names_count(struct names *names, struct slice name);

/* Without counting it; NULL: it is not known. */
struct named *names_find(struct names *names, struct slice name);

/* Gives a series to the busiest candidate, if it deserves one. Now and then. */
void names_promote(struct names *names);

/* What was counted before weighs half from now on. */
void names_fade(struct names *names);

#endif
