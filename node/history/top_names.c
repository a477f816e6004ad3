#include "node/history/top_names.h"

#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/containers/key_hash.h"

#define NONE   0xffu
#define CHAINS 128u

_Static_assert(NAMES_SERIES + NAMES_CANDIDATES < NONE, "a place has a byte");
_Static_assert(sizeof(((struct names *)NULL)->first) == CHAINS, "one for each chain");

void names_init(struct names *names, uint32_t series_max)
{
    KTH_ASSERT(series_max > 0 && series_max <= NAMES_SERIES);
    memset(names, 0, sizeof(*names));
    memset(names->first, NONE, sizeof(names->first));
    names->series_max = series_max;
}

void names_release(struct names *names)
{
    for (uint32_t i = 0; i < names->series_count; i++) {
        free(names->at[i].series);
    }
}

/* ---- Hash chains ---- */

static void chain_add(struct names *names, uint32_t place)
{
    struct named *named = &names->at[place];
    uint8_t *first = &names->first[named->hash % CHAINS];
    named->next = *first;
    *first = (uint8_t)place;
}

static void chain_remove(struct names *names, uint32_t place)
{
    uint8_t *link = &names->first[names->at[place].hash % CHAINS];
    while (*link != place) {
        KTH_ASSERT(*link != NONE);
        link = &names->at[*link].next;
    }
    *link = names->at[place].next;
}

static struct named *find(struct names *names, struct slice name, uint64_t hash)
{
    for (uint8_t at = names->first[hash % CHAINS]; at != NONE; at = names->at[at].next) {
        if (!slice_equal(named_text(&names->at[at]), name)) continue;
        names->last = at;
        return &names->at[at];
    }
    return NULL;
}

struct named *names_find(struct names *names, struct slice name)
{
    return find(names, name, key_hash_text(name));
}

/* ---- Insertion ---- */

static struct named *put(struct names *names, uint32_t place, struct slice name, uint64_t hash)
{
    struct named *named = &names->at[place];
    *named = (struct named){.hash = hash, .size = (uint16_t)name.size};
    if (name.size > 0) memcpy(named->name, name.data, name.size);
    chain_add(names, place);
    return named;
}

static struct named *put_candidate(struct names *names, struct slice name, uint64_t hash)
{
    if (names->candidate_count < NAMES_CANDIDATES) {
        return put(names, NAMES_SERIES + names->candidate_count++, name, hash);
    }
    uint32_t place = NAMES_SERIES + names->hand;
    names->hand = (names->hand + 1) % NAMES_CANDIDATES;
    if (names->at[place].score > 0) {
        names->at[place].score--;
        return NULL;
    }
    chain_remove(names, place);
    return put(names, place, name, hash);
}

static struct named *put_new(struct names *names, struct slice name, uint64_t hash)
{
    struct series *series = NULL;
    if (names->series_count < names->series_max) series = calloc(1, sizeof(*series));
    if (series == NULL) return put_candidate(names, name, hash);
    struct named *named = put(names, names->series_count++, name, hash);
    named->series = series;
    return named;
}

struct named *names_count(struct names *names, struct slice name)
{
    struct named *named = &names->at[names->last];
    KTH_ASSERT(name.size <= sizeof(named->name));
    if (named->size == 0 || !slice_equal(named_text(named), name)) {
        uint64_t hash = key_hash_text(name);
        named = find(names, name, hash);
        if (named == NULL) named = put_new(names, name, hash);
    }
    if (named != NULL && named->score < UINT32_MAX) named->score++;
    return named;
}

/* ---- Promotion ---- */

void names_promote(struct names *names)
{
    if (names->series_count < names->series_max || names->candidate_count == 0) return;
    uint32_t least = 0;
    uint32_t most = NAMES_SERIES;
    for (uint32_t i = 1; i < names->series_count; i++) {
        if (names->at[i].score < names->at[least].score) least = i;
    }
    for (uint32_t i = 1; i < names->candidate_count; i++) {
        if (names->at[NAMES_SERIES + i].score > names->at[most].score) most = NAMES_SERIES + i;
    }
    if (names->at[most].score / 2 <= names->at[least].score) return;
    chain_remove(names, least);
    chain_remove(names, most);
    struct named loser = names->at[least];
    names->at[least] = names->at[most];
    names->at[least].series = loser.series;
    memset(loser.series, 0, sizeof(*loser.series));
    loser.series = NULL;
    names->at[most] = loser;
    chain_add(names, least);
    chain_add(names, most);
}

void names_fade(struct names *names)
{
    for (uint32_t i = 0; i < NAMES_SERIES + NAMES_CANDIDATES; i++) {
        names->at[i].score /= 2;
    }
}
