#include "node/replica/blocking/watchers.h"

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/containers/key_hash.h"
#include "raft_fsm/base/word_hash.h"

struct watched {                  /* The queries that wait for the same event. */
    struct proposal_list waiting; /* Must be first, because own.place is cast to this struct. */
    uint64_t hash;
    uint64_t seq;          /* Sequence number of the event that woke these queries, if any. */
    struct slot_link link; /* Link in the woken list or the free list. */
    uint32_t slot;         /* Index of this record. */
    uint8_t kind;
    /* A woken record is not in the hash index, so new queries wait for the next event. */
    bool woken;
};

static struct watch watch_of(enum watch_kind kind, uint64_t hash, uint8_t state)
{
    const uint64_t words[2] = {hash, (uint64_t)kind << 8 | state};
    return (struct watch){.kind = kind, .hash = word_hash(words, 2)};
}

struct watch watch_id(enum watch_kind kind, const struct kth_id *id)
{
    return watch_of(kind, key_hash_id(id), 0);
}

struct watch watch_events(struct slice queue, uint8_t state)
{
    return watch_of(WATCH_EVENTS, queue.size == 0 ? 0 : key_hash_text(queue), state);
}

void watchers_init(struct watchers *watchers, uint32_t count_max)
{
    *watchers = (struct watchers){
        .count_max = count_max,
        .free_first = SLOT_NONE,
    };
    slot_list_init(&watchers->woken);
    hash_index_init(&watchers->by_hash);
    chunks_init(&watchers->watched, sizeof(struct watched));
}

void watchers_release(struct watchers *watchers)
{
    KTH_ASSERT(watchers->count == 0);
    due_heap_release(&watchers->deadlines);
    hash_index_release(&watchers->by_hash);
    chunks_release(&watchers->watched);
    watchers_init(watchers, watchers->count_max);
}

/* ---- Watch keys ---- */

static struct watched *watched_at(const struct watchers *watchers, uint32_t slot)
{
    return chunks_at(&watchers->watched, slot);
}

static struct slot_links links_of(const struct watchers *watchers)
{
    return (struct slot_links){&watchers->watched, offsetof(struct watched, link)};
}

static struct watched *find(const struct watchers *watchers, uint64_t hash)
{
    struct hash_probe probe;
    uint32_t slot = hash_index_first(&watchers->by_hash, hash, &probe);
    while (slot != SLOT_NONE) {
        struct watched *watched = watched_at(watchers, slot);
        if (watched->hash == hash) return watched;
        slot = hash_index_next(&watchers->by_hash, &probe);
    }
    return NULL;
}

static struct watched *get(struct watchers *watchers, const struct watch *watch)
{
    struct watched *watched = find(watchers, watch->hash);
    if (watched != NULL) return watched;
    uint32_t slot = watchers->free_first;
    if (slot == SLOT_NONE) {
        slot = watchers->watched_count++;
        chunks_ensure(&watchers->watched, slot);
        watched = watched_at(watchers, slot);
    } else {
        watched = watched_at(watchers, slot);
        watchers->free_first = watched->link.next;
    }
    *watched = (struct watched){.hash = watch->hash, .slot = slot, .kind = (uint8_t)watch->kind};
    hash_index_insert(&watchers->by_hash, watch->hash, slot);
    return watched;
}

/* Frees a record that has no queries left. */
static void drop(struct watchers *watchers, struct watched *watched)
{
    if (watched->woken) {
        slot_list_remove(&watchers->woken, links_of(watchers), watched->slot);
    } else {
        hash_index_remove(&watchers->by_hash, watched->hash, watched->slot);
    }
    watched->link.next = watchers->free_first;
    watchers->free_first = watched->slot;
    if (watchers->count > 0) return;
    /* No queries are blocked, so free the tables, which may have grown large. */
    watchers->free_first = SLOT_NONE;
    watchers->watched_count = 0;
    chunks_trim(&watchers->watched, CHUNK_ITEMS);
}

void watchers_wake(struct watchers *watchers, const struct watch *watch, uint64_t seq)
{
    if (watchers->counts[watch->kind] == 0) return;
    struct watched *watched = find(watchers, watch->hash);
    if (watched == NULL) return;
    hash_index_remove(&watchers->by_hash, watched->hash, watched->slot);
    watched->woken = true;
    watched->seq = seq;
    slot_list_append(&watchers->woken, links_of(watchers), watched->slot);
}

/* ---- Blocked queries ---- */

void watchers_add(struct watchers *watchers, struct proposal *proposal, const struct watch *watch)
{
    KTH_ASSERT(proposal->own.place == NULL);
    KTH_ASSERT(!watchers_is_full(watchers));
    proposal->own.due.number = ++watchers->number_last;
    proposal->own.due.owner = proposal;
    proposal_list_add(&get(watchers, watch)->waiting, proposal);
    due_heap_add(&watchers->deadlines, &proposal->own.due);
    watchers->counts[watch->kind]++;
    watchers->count++;
}

void watchers_remove(struct watchers *watchers, struct proposal *proposal)
{
    struct watched *watched = proposal->own.place;
    KTH_ASSERT(watched != NULL);
    KTH_ASSERT(watchers->count > 0);
    proposal_list_remove(proposal);
    due_heap_remove(&watchers->deadlines, &proposal->own.due);
    watchers->counts[watched->kind]--;
    watchers->count--;
    if (watched->waiting.first == NULL) drop(watchers, watched);
}

struct proposal *watchers_take_woken(struct watchers *watchers, uint64_t *seq_out)
{
    if (!watchers_has_woken(watchers)) return NULL;
    const struct watched *watched = watched_at(watchers, watchers->woken.first);
    struct proposal *proposal = watched->waiting.first;
    *seq_out = watched->seq;
    watchers_remove(watchers, proposal);
    return proposal;
}

struct proposal *watchers_take_expired(struct watchers *watchers, uint64_t now_ms,
                                       uint64_t *seq_out)
{
    const struct due *first = due_heap_first(&watchers->deadlines, now_ms);
    if (first == NULL) return NULL;
    struct proposal *proposal = first->owner;
    const struct watched *watched = proposal->own.place;
    *seq_out = watched->woken ? watched->seq : 0;
    watchers_remove(watchers, proposal);
    return proposal;
}

struct proposal *watchers_take_any(struct watchers *watchers)
{
    const struct due *last = due_heap_last(&watchers->deadlines);
    if (last == NULL) return NULL;
    struct proposal *proposal = last->owner;
    watchers_remove(watchers, proposal);
    return proposal;
}
