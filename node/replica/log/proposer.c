#include "node/replica/log/proposer.h"

#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/base/memory.h"
#include "raft_fsm/command/command.h"

#define ENTRY_BUFFER_MIN 512u
#define ENTRY_BUFFER_MAX (64u * 1024)

/* Maximum work steps per entry, about 20 ms. The limit is needed because applying an entry delays
 * other requests and the leader's heartbeats. */
#define ENTRY_STEPS_MAX 262144u

static struct entry *entry_take(struct entry_list *list)
{
    struct entry *entry = TAILQ_FIRST(list);
    if (entry != NULL) TAILQ_REMOVE(list, entry, place);
    return entry;
}

void proposer_init(struct proposer *proposer, uint32_t inflight_max, uint64_t entry_bytes,
                   uint64_t waiting_bytes_max)
{
    KTH_ASSERT(inflight_max > 0);
    KTH_ASSERT(entry_bytes <= KTH_ENTRY_BYTES);
    *proposer = (struct proposer){.inflight_max = inflight_max,
                                  .entry_bytes = entry_bytes,
                                  .waiting_bytes_max = waiting_bytes_max};
    TAILQ_INIT(&proposer->waiting);
    TAILQ_INIT(&proposer->inflight);
    TAILQ_INIT(&proposer->orphans);
    TAILQ_INIT(&proposer->spare);
}

static void entry_list_release(struct entry_list *list)
{
    struct entry *entry;
    while ((entry = entry_take(list)) != NULL) {
        KTH_ASSERT(entry->proposals.first == NULL);
        KTH_ASSERT(entry->reads.first == NULL);
        buffer_release(&entry->bytes);
        free(entry);
    }
}

void proposer_release(struct proposer *proposer)
{
    entry_list_release(&proposer->waiting);
    entry_list_release(&proposer->inflight);
    entry_list_release(&proposer->orphans);
    entry_list_release(&proposer->spare);
}

bool proposer_has_capacity(const struct proposer *proposer, size_t size)
{
    return size <= proposer->waiting_bytes_max &&
           proposer->waiting_bytes <= proposer->waiting_bytes_max - size;
}

static struct entry *entry_open(struct proposer *proposer)
{
    struct entry *entry = entry_take(&proposer->spare);
    if (entry == NULL) {
        entry = memory_require(malloc(sizeof(*entry)));
        *entry = (struct entry){.count = 0};
        buffer_init(&entry->bytes, KTH_ENTRY_BYTES_MAX);
    }
    entry->number = ++proposer->number_last;
    entry->count = 0;
    entry->steps = 0;
    /* Consecutive entries tend to have similar sizes, so the buffer rarely has to grow. */
    size_t room = proposer->bytes_last > ENTRY_BUFFER_MIN ? proposer->bytes_last : ENTRY_BUFFER_MIN;
    if (room > ENTRY_BUFFER_MAX) room = ENTRY_BUFFER_MAX;
    if (!buffer_reserve(&entry->bytes, room)) memory_exhausted();
    uint8_t *header = buffer_grow(&entry->bytes, ENTRY_HEADER_BYTES);
    KTH_ASSERT(header != NULL);
    memset(header, 0, ENTRY_HEADER_BYTES); /* Filled in when the entry is submitted. */
    TAILQ_INSERT_TAIL(&proposer->waiting, entry, place);
    return entry;
}

/* Returns the open entry if a command of @size bytes fits in it, or else a new entry. */
static struct entry *entry_for(struct proposer *proposer, size_t size)
{
    struct entry *entry = TAILQ_LAST(&proposer->waiting, entry_list);
    if (entry == NULL) return entry_open(proposer);
    if (entry->count == 0) return entry; /* An empty entry accepts even an oversized command. */
    if (entry->steps >= ENTRY_STEPS_MAX) return entry_open(proposer);
    if (entry->count == KTH_ENTRY_COUNT_MAX || entry->bytes.size >= proposer->entry_bytes ||
        size > proposer->entry_bytes - entry->bytes.size) {
        return entry_open(proposer);
    }
    return entry;
}

void proposer_append(struct proposer *proposer, struct slice command, struct proposal *proposal)
{
    KTH_ASSERT(command.size >= COMMAND_HEADER_BYTES);
    KTH_ASSERT(command.size <= KTH_COMMAND_BYTES_MAX);
    struct entry *entry = entry_for(proposer, command.size);
    buffer_put(&entry->bytes, command.data, command.size);
    /* entry_for() ensures that the command fits, so only an allocation can fail. */
    if (entry->bytes.failed) memory_exhausted();
    if (proposal != NULL) {
        proposal->own.number = entry->count;
        proposal_list_add(&entry->proposals, proposal);
    }
    entry->count++;
    entry->steps += command_steps(command);
    proposer->waiting_bytes += command.size;
}

void proposer_mark_tick(struct proposer *proposer)
{
    struct entry *entry = TAILQ_LAST(&proposer->waiting, entry_list);
    KTH_ASSERT(entry != NULL);
    if (!entry->tick) proposer->ticks++;
    entry->tick = true;
}

void proposer_mark_fires(struct proposer *proposer)
{
    struct entry *entry = TAILQ_LAST(&proposer->waiting, entry_list);
    KTH_ASSERT(entry != NULL);
    if (!entry->fires) proposer->fires++;
    entry->fires = true;
}

void proposer_mark_growth(struct proposer *proposer, uint64_t bytes)
{
    KTH_ASSERT(!TAILQ_EMPTY(&proposer->waiting));
    TAILQ_LAST(&proposer->waiting, entry_list)->growth += bytes;
    proposer->growth += bytes;
}

/* Subtracts @entry from the proposer's totals of pending ticks, schedule firings and state growth.
 * Called when the entry is finished or orphaned. */
static void clear_marks(struct proposer *proposer, struct entry *entry)
{
    if (entry->tick) proposer->ticks--;
    if (entry->fires) proposer->fires--;
    proposer->growth -= entry->growth;
    entry->tick = entry->fires = false;
    entry->growth = 0;
}

void proposer_read(struct proposer *proposer, struct proposal *proposal)
{
    struct entry *entry = TAILQ_LAST(&proposer->waiting, entry_list);
    if (entry == NULL) entry = entry_open(proposer);
    proposal_list_add(&entry->reads, proposal);
}

bool proposer_is_ready(const struct proposer *proposer)
{
    return !TAILQ_EMPTY(&proposer->waiting) && proposer->inflight_count < proposer->inflight_max &&
           proposer->inflight_bytes < PROPOSER_INFLIGHT_BYTES;
}

uint64_t proposer_commands(const struct proposer *proposer)
{
    const struct entry *next = TAILQ_FIRST(&proposer->waiting);
    uint64_t count = next == NULL ? 0 : next->count;
    for (const struct entry *entry = TAILQ_FIRST(&proposer->inflight); entry != NULL;
         entry = TAILQ_NEXT(entry, place)) {
        count += entry->count;
    }
    return count;
}

size_t proposer_front_bytes(const struct proposer *proposer)
{
    KTH_ASSERT(!TAILQ_EMPTY(&proposer->waiting));
    return TAILQ_FIRST(&proposer->waiting)->bytes.size;
}

struct entry *proposer_take_ready(struct proposer *proposer, uint64_t wall_ms, uint64_t lease_ms,
                                  uint8_t **bytes_out, size_t *size_out)
{
    KTH_ASSERT(proposer_is_ready(proposer));
    struct entry *entry = proposer_take_waiting(proposer);
    struct entry_header header = {.count = entry->count, .wall_ms = wall_ms, .lease_ms = lease_ms};
    entry_encode_header(entry->bytes.data, &header);
    size_t capacity = entry->bytes.capacity;
    uint8_t *bytes = buffer_take(&entry->bytes, size_out);
    /* The log cache keeps this buffer for a long time, so shrink it if much of it is unused. */
    if (capacity - *size_out > *size_out / 4) {
        uint8_t *smaller = realloc(bytes, *size_out);
        if (smaller != NULL) bytes = smaller;
    }
    proposer->bytes_last = entry->size = *size_out;
    *bytes_out = bytes;
    return entry;
}

void proposer_submitted(struct proposer *proposer, struct entry *entry, uint64_t index,
                        uint64_t term)
{
    entry->index = index;
    entry->term = term;
    TAILQ_INSERT_TAIL(&proposer->inflight, entry, place);
    proposer->inflight_count++;
    proposer->inflight_bytes += entry->size;
}

bool proposer_is_idle(const struct proposer *proposer)
{
    return TAILQ_EMPTY(&proposer->waiting) && TAILQ_EMPTY(&proposer->inflight);
}

bool proposer_has_commands(const struct proposer *proposer)
{
    if (proposer->waiting_bytes > 0) return true;
    const struct entry *entry = TAILQ_FIRST(&proposer->inflight);
    while (entry != NULL && entry->count == 0) {
        entry = TAILQ_NEXT(entry, place);
    }
    return entry != NULL;
}

uint64_t proposer_pending(const struct proposer *proposer)
{
    return proposer_is_idle(proposer) ? 0 : proposer->number_last;
}

uint64_t proposer_finished(const struct proposer *proposer)
{
    const struct entry *next = TAILQ_FIRST(&proposer->inflight);
    if (next == NULL) next = TAILQ_FIRST(&proposer->waiting);
    return next != NULL ? next->number - 1 : proposer->number_last;
}

static struct entry *inflight_take(struct proposer *proposer, struct entry *entry)
{
    KTH_ASSERT(proposer->inflight_count > 0);
    proposer->inflight_count--;
    TAILQ_REMOVE(&proposer->inflight, entry, place);
    proposer->inflight_bytes -= entry->size;
    clear_marks(proposer, entry);
    return entry;
}

static struct entry *orphan_take(struct proposer *proposer, struct entry *entry)
{
    TAILQ_REMOVE(&proposer->orphans, entry, place);
    return entry;
}

struct entry *proposer_take(struct proposer *proposer, uint64_t index, uint64_t term)
{
    struct entry *front = TAILQ_FIRST(&proposer->inflight);
    if (front != NULL && front->index == index && front->term == term) {
        return inflight_take(proposer, front);
    }
    /* libraft can reject the newest entry while earlier entries are still in flight. */
    struct entry *newest = TAILQ_LAST(&proposer->inflight, entry_list);
    if (newest != NULL && newest->index == index && newest->term == term) {
        return inflight_take(proposer, newest);
    }
    for (struct entry *entry = TAILQ_FIRST(&proposer->orphans); entry != NULL;
         entry = TAILQ_NEXT(entry, place)) {
        if (entry->index == index && entry->term == term) {
            return orphan_take(proposer, entry);
        }
    }
    return NULL;
}

struct entry *proposer_take_lost(struct proposer *proposer, uint64_t term)
{
    /* Terms never decrease along a log. An entry of @term has been applied, so all later entries
     * have at least that term. An unapplied entry of an earlier term can therefore never be
     * committed. */
    for (struct entry *entry = TAILQ_FIRST(&proposer->orphans); entry != NULL;
         entry = TAILQ_NEXT(entry, place)) {
        if (entry->term < term) return orphan_take(proposer, entry);
    }
    return NULL;
}

struct entry *proposer_take_below(struct proposer *proposer, uint64_t index)
{
    struct entry *front = TAILQ_FIRST(&proposer->inflight);
    if (front != NULL && front->index <= index) return inflight_take(proposer, front);
    for (struct entry *entry = TAILQ_FIRST(&proposer->orphans); entry != NULL;
         entry = TAILQ_NEXT(entry, place)) {
        if (entry->index <= index) return orphan_take(proposer, entry);
    }
    return NULL;
}

struct entry *proposer_take_waiting(struct proposer *proposer)
{
    struct entry *entry = entry_take(&proposer->waiting);
    if (entry != NULL) proposer->waiting_bytes -= entry->bytes.size - ENTRY_HEADER_BYTES;
    return entry;
}

void proposer_orphan(struct proposer *proposer)
{
    while (!TAILQ_EMPTY(&proposer->inflight)) {
        struct entry *entry = inflight_take(proposer, TAILQ_FIRST(&proposer->inflight));
        TAILQ_INSERT_TAIL(&proposer->orphans, entry, place);
    }
}

bool proposer_has_orphans(const struct proposer *proposer)
{
    return !TAILQ_EMPTY(&proposer->orphans);
}

void proposer_recycle(struct proposer *proposer, struct entry *entry)
{
    KTH_ASSERT(entry->proposals.first == NULL);
    KTH_ASSERT(entry->reads.first == NULL);
    clear_marks(proposer, entry); /* Needed if the entry was never submitted. */
    buffer_clear(&entry->bytes);
    TAILQ_INSERT_TAIL(&proposer->spare, entry, place);
}
