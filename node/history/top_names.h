/* top_names.h - Tracks the busiest queue or task names (heavy hitters) in bounded memory, with a
 * time series for each.
 *
 * Each new name gets a time series until the limit on series is reached. After that, a new name
 * becomes a candidate, which has a score but no series. A candidate that becomes twice as busy as
 * the least busy name with a series takes over that series.
 *
 * The number of candidates is limited too. At that limit, each new name is tested against one
 * candidate, chosen in round-robin order. If the candidate's score is 0, the new name replaces the
 * candidate. Otherwise, the score is decremented and the new name is ignored. Loop thread only. */
#ifndef KTH_NODE_HISTORY_TOP_NAMES_H
#define KTH_NODE_HISTORY_TOP_NAMES_H

#include "node/history/series.h"
#include "raft_fsm/base/limits.h"

#define TOP_NAMES_SERIES     48u /* Maximum number of names with a series. */
#define TOP_NAMES_CANDIDATES 64u
#define TOP_NAMES_ERROR_MAX  200u

struct top_name {
    struct series *series; /* NULL if the name is only a candidate for a time series. */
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
    uint32_t series_max;   /* At most TOP_NAMES_SERIES. */
    uint32_t series_count; /* Number of names with a series. They are stored from index 0. */
    /* Number of candidates. They are stored from index TOP_NAMES_SERIES. */
    uint32_t candidate_count;
    uint32_t hand; /* The next candidate to consider for eviction. */
    uint32_t last; /* Index of the entry that the last lookup found. It is checked first. */
    uint8_t first[128];
    struct top_name at[TOP_NAMES_SERIES + TOP_NAMES_CANDIDATES];
};

void top_names_init(struct top_names *names, uint32_t series_max);
void top_names_release(struct top_names *names);

static inline struct slice top_name_text(const struct top_name *named)
{
    return slice_of(named->name, named->size);
}

/* Counts @times occurrences of @name. Returns its entry, or NULL if no slot is available. */
struct top_name *top_names_count(struct top_names *names, struct slice name, uint32_t times);

/* Returns the entry for @name without counting it, or NULL if there is none. */
struct top_name *top_names_find(struct top_names *names, struct slice name);

/* Moves the time series of the least busy name to the busiest candidate, if the candidate is more
 * than twice as busy. The series is cleared. Call this periodically. */
void top_names_promote(struct top_names *names);

/* Halves all scores. */
void top_names_decay(struct top_names *names);

#endif
