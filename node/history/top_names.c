#include "node/history/top_names.h"

#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/containers/key_hash.h"

#define NONE   0xffu
#define CHAINS 128u

static_assert(TOP_NAMES_SERIES + TOP_NAMES_CANDIDATES < NONE, "an index must fit in a byte");
static_assert(sizeof(((struct top_names *)NULL)->first) == CHAINS, "one head per hash chain");

void top_names_init(struct top_names *names, uint32_t series_max)
{
    KTH_ASSERT(series_max > 0 && series_max <= TOP_NAMES_SERIES);
    memset(names, 0, sizeof(*names));
    memset(names->first, NONE, sizeof(names->first));
    names->series_max = series_max;
}

void top_names_release(struct top_names *names)
{
    for (uint32_t i = 0; i < names->series_count; i++) {
        free(names->at[i].series);
    }
}

/* ---- Hash chains ---- */

static void chain_add(struct top_names *names, uint32_t place)
{
    struct top_name *named = &names->at[place];
    uint8_t *first = &names->first[named->hash % CHAINS];
    named->next = *first;
    *first = (uint8_t)place;
}

static void chain_remove(struct top_names *names, uint32_t place)
{
    uint8_t *link = &names->first[names->at[place].hash % CHAINS];
    while (*link != place) {
        KTH_ASSERT(*link != NONE);
        link = &names->at[*link].next;
    }
    *link = names->at[place].next;
}

static struct top_name *find(struct top_names *names, struct slice name, uint64_t hash)
{
    for (uint8_t at = names->first[hash % CHAINS]; at != NONE; at = names->at[at].next) {
        if (!slice_equal(top_name_text(&names->at[at]), name)) continue;
        names->last = at;
        return &names->at[at];
    }
    return NULL;
}

struct top_name *top_names_find(struct top_names *names, struct slice name)
{
    return find(names, name, key_hash_text(name));
}

/* ---- Insertion ---- */

static struct top_name *put(struct top_names *names, uint32_t place, struct slice name,
                            uint64_t hash)
{
    struct top_name *named = &names->at[place];
    *named = (struct top_name){.hash = hash, .size = (uint16_t)name.size};
    if (name.size > 0) memcpy(named->name, name.data, name.size);
    chain_add(names, place);
    return named;
}

static struct top_name *put_candidate(struct top_names *names, struct slice name, uint64_t hash)
{
    if (names->candidate_count < TOP_NAMES_CANDIDATES) {
        return put(names, TOP_NAMES_SERIES + names->candidate_count++, name, hash);
    }
    uint32_t place = TOP_NAMES_SERIES + names->hand;
    names->hand = (names->hand + 1) % TOP_NAMES_CANDIDATES;
    if (names->at[place].score > 0) {
        names->at[place].score--;
        return NULL;
    }
    chain_remove(names, place);
    return put(names, place, name, hash);
}

static struct top_name *put_new(struct top_names *names, struct slice name, uint64_t hash)
{
    struct series *series = NULL;
    if (names->series_count < names->series_max) series = calloc(1, sizeof(*series));
    if (series == NULL) return put_candidate(names, name, hash);
    struct top_name *named = put(names, names->series_count++, name, hash);
    named->series = series;
    return named;
}

struct top_name *top_names_count(struct top_names *names, struct slice name, uint32_t times)
{
    struct top_name *named = &names->at[names->last];
    KTH_ASSERT(name.size <= sizeof(named->name));
    if (named->size == 0 || !slice_equal(top_name_text(named), name)) {
        uint64_t hash = key_hash_text(name);
        named = find(names, name, hash);
        while (named == NULL) {
            named = put_new(names, name, hash);
            if (named == NULL && --times == 0) return NULL;
        }
    }
    named->score = times < UINT32_MAX - named->score ? named->score + times : UINT32_MAX;
    return named;
}

/* ---- Promotion ---- */

void top_names_promote(struct top_names *names)
{
    if (names->series_count < names->series_max || names->candidate_count == 0) return;
    uint32_t least = 0;
    uint32_t most = TOP_NAMES_SERIES;
    for (uint32_t i = 1; i < names->series_count; i++) {
        if (names->at[i].score < names->at[least].score) least = i;
    }
    for (uint32_t i = 1; i < names->candidate_count; i++) {
        if (names->at[TOP_NAMES_SERIES + i].score > names->at[most].score) {
            most = TOP_NAMES_SERIES + i;
        }
    }
    if (names->at[most].score / 2 <= names->at[least].score) return;
    chain_remove(names, least);
    chain_remove(names, most);
    struct top_name loser = names->at[least];
    names->at[least] = names->at[most];
    names->at[least].series = loser.series;
    memset(loser.series, 0, sizeof(*loser.series));
    loser.series = NULL;
    names->at[most] = loser;
    chain_add(names, least);
    chain_add(names, most);
}

void top_names_decay(struct top_names *names)
{
    for (uint32_t i = 0; i < TOP_NAMES_SERIES + TOP_NAMES_CANDIDATES; i++) {
        names->at[i].score /= 2;
    }
}
