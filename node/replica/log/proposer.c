#include "node/replica/log/proposer.h"

#include <stdlib.h>

#include "raft_fsm/base/assert.h"
#include "raft_fsm/command/command.h"

#define BATCH_ROOM_MIN 512u
#define BATCH_ROOM_MAX (64u * 1024)

/* About 20 ms of work. Applying an entry delays other requests and the leader's heartbeats. */
#define BATCH_STEPS_MAX 262144u

static struct entry *batch_take(struct entry_list *list)
{
    struct entry *batch = TAILQ_FIRST(list);
    if (batch != NULL) TAILQ_REMOVE(list, batch, place);
    return batch;
}

void proposer_init(struct proposer *proposer, uint32_t inflight_max, uint64_t batch_bytes,
                   uint64_t waiting_bytes_max)
{
    KTH_ASSERT(inflight_max > 0);
    KTH_ASSERT(batch_bytes <= KTH_ENTRY_BYTES);
    *proposer = (struct proposer){.inflight_max = inflight_max,
                                  .batch_bytes = batch_bytes,
                                  .waiting_bytes_max = waiting_bytes_max};
    TAILQ_INIT(&proposer->waiting);
    TAILQ_INIT(&proposer->inflight);
    TAILQ_INIT(&proposer->orphans);
    TAILQ_INIT(&proposer->spare);
}

static void batch_list_release(struct entry_list *list)
{
    struct entry *batch;
    while ((batch = batch_take(list)) != NULL) {
        KTH_ASSERT(batch->proposals.first == NULL);
        KTH_ASSERT(batch->reads.first == NULL);
        buffer_release(&batch->bytes);
        free(batch);
    }
}

void proposer_release(struct proposer *proposer)
{
    batch_list_release(&proposer->waiting);
    batch_list_release(&proposer->inflight);
    batch_list_release(&proposer->orphans);
    batch_list_release(&proposer->spare);
}

bool proposer_has_room(const struct proposer *proposer, size_t size)
{
    return size <= proposer->waiting_bytes_max &&
           proposer->waiting_bytes <= proposer->waiting_bytes_max - size;
}

static struct entry *batch_open(struct proposer *proposer)
{
    struct entry *batch = batch_take(&proposer->spare);
    if (batch == NULL) {
        batch = malloc(sizeof(*batch));
        KTH_ASSERT(batch != NULL); /* The replica cannot continue without memory. */
        *batch = (struct entry){.count = 0};
        buffer_init(&batch->bytes, KTH_ENTRY_BYTES_MAX);
    }
    batch->number = ++proposer->number_last;
    batch->count = 0;
    batch->steps = 0;
    /* Consecutive entries tend to have similar sizes, so the buffer rarely has to grow. */
    size_t room = proposer->bytes_last > BATCH_ROOM_MIN ? proposer->bytes_last : BATCH_ROOM_MIN;
    if (room > BATCH_ROOM_MAX) room = BATCH_ROOM_MAX;
    bool has_room = buffer_reserve(&batch->bytes, room);
    KTH_ASSERT(has_room);
    uint8_t *header = buffer_grow(&batch->bytes, ENTRY_HEADER_BYTES);
    KTH_ASSERT(header != NULL);
    memset(header, 0, ENTRY_HEADER_BYTES); /* Filled in when the entry is submitted. */
    TAILQ_INSERT_TAIL(&proposer->waiting, batch, place);
    return batch;
}

/* Returns the open entry if a command of @size bytes fits in it, or else a new entry. */
static struct entry *batch_for(struct proposer *proposer, size_t size)
{
    struct entry *batch = TAILQ_LAST(&proposer->waiting, entry_list);
    if (batch == NULL) return batch_open(proposer);
    if (batch->count == 0) return batch; /* An empty entry accepts even an oversized command. */
    if (batch->steps >= BATCH_STEPS_MAX) return batch_open(proposer);
    if (batch->count == KTH_ENTRY_COUNT_MAX || batch->bytes.size >= proposer->batch_bytes ||
        size > proposer->batch_bytes - batch->bytes.size) {
        return batch_open(proposer);
    }
    return batch;
}

void proposer_append(struct proposer *proposer, struct slice command, struct proposal *proposal)
{
    KTH_ASSERT(command.size >= COMMAND_HEADER_BYTES);
    KTH_ASSERT(command.size <= KTH_COMMAND_BYTES_MAX);
    struct entry *batch = batch_for(proposer, command.size);
    buffer_put(&batch->bytes, command.data, command.size);
    /* batch_for() ensures that the command fits, so only an allocation can fail. */
    KTH_ASSERT(!batch->bytes.failed);
    if (proposal != NULL) {
        proposal->own.number = batch->count;
        proposal_list_add(&batch->proposals, proposal);
    }
    batch->count++;
    batch->steps += command_steps(command);
    proposer->waiting_bytes += command.size;
}

void proposer_mark_tick(struct proposer *proposer)
{
    struct entry *batch = TAILQ_LAST(&proposer->waiting, entry_list);
    KTH_ASSERT(batch != NULL);
    if (!batch->tick) proposer->ticks++;
    batch->tick = true;
}

void proposer_mark_fires(struct proposer *proposer)
{
    struct entry *batch = TAILQ_LAST(&proposer->waiting, entry_list);
    KTH_ASSERT(batch != NULL);
    if (!batch->fires) proposer->fires++;
    batch->fires = true;
}

void proposer_mark_growth(struct proposer *proposer, uint64_t bytes)
{
    KTH_ASSERT(!TAILQ_EMPTY(&proposer->waiting));
    TAILQ_LAST(&proposer->waiting, entry_list)->growth += bytes;
    proposer->growth += bytes;
}

/* Removes @entry from the counts of ticks, schedule firings and growth. Called when the entry is
 * finished or orphaned. */
static void marks_take(struct proposer *proposer, struct entry *batch)
{
    if (batch->tick) proposer->ticks--;
    if (batch->fires) proposer->fires--;
    proposer->growth -= batch->growth;
    batch->tick = batch->fires = false;
    batch->growth = 0;
}

void proposer_read(struct proposer *proposer, struct proposal *proposal)
{
    struct entry *batch = TAILQ_LAST(&proposer->waiting, entry_list);
    if (batch == NULL) batch = batch_open(proposer);
    proposal_list_add(&batch->reads, proposal);
}

bool proposer_is_ready(const struct proposer *proposer)
{
    return !TAILQ_EMPTY(&proposer->waiting) && proposer->inflight_count < proposer->inflight_max;
}

uint64_t proposer_commands(const struct proposer *proposer)
{
    const struct entry *next = TAILQ_FIRST(&proposer->waiting);
    uint64_t count = next == NULL ? 0 : next->count;
    for (const struct entry *batch = TAILQ_FIRST(&proposer->inflight); batch != NULL;
         batch = TAILQ_NEXT(batch, place)) {
        count += batch->count;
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
    struct entry *batch = proposer_take_waiting(proposer);
    struct entry_header header = {.count = batch->count, .wall_ms = wall_ms, .lease_ms = lease_ms};
    entry_encode_header(batch->bytes.data, &header);
    size_t capacity = batch->bytes.capacity;
    uint8_t *bytes = buffer_take(&batch->bytes, size_out);
    /* The log cache keeps this buffer for a long time, so trim any significant excess. */
    if (capacity - *size_out > *size_out / 4) {
        uint8_t *smaller = realloc(bytes, *size_out);
        if (smaller != NULL) bytes = smaller;
    }
    proposer->bytes_last = *size_out;
    *bytes_out = bytes;
    return batch;
}

void proposer_submitted(struct proposer *proposer, struct entry *batch, uint64_t index,
                        uint64_t term)
{
    batch->index = index;
    batch->term = term;
    TAILQ_INSERT_TAIL(&proposer->inflight, batch, place);
    proposer->inflight_count++;
}

bool proposer_is_idle(const struct proposer *proposer)
{
    return TAILQ_EMPTY(&proposer->waiting) && TAILQ_EMPTY(&proposer->inflight);
}

bool proposer_has_commands(const struct proposer *proposer)
{
    if (proposer->waiting_bytes > 0) return true;
    const struct entry *batch = TAILQ_FIRST(&proposer->inflight);
    while (batch != NULL && batch->count == 0) {
        batch = TAILQ_NEXT(batch, place);
    }
    return batch != NULL;
}

uint64_t proposer_pending(const struct proposer *proposer)
{
    const struct entry *newest = TAILQ_LAST(&proposer->waiting, entry_list);
    if (newest == NULL) newest = TAILQ_LAST(&proposer->inflight, entry_list);
    return newest == NULL ? 0 : newest->number;
}

uint64_t proposer_over(const struct proposer *proposer)
{
    const struct entry *next = TAILQ_FIRST(&proposer->inflight);
    if (next == NULL) next = TAILQ_FIRST(&proposer->waiting);
    return next != NULL ? next->number - 1 : proposer->number_last;
}

static struct entry *inflight_take(struct proposer *proposer)
{
    KTH_ASSERT(proposer->inflight_count > 0);
    proposer->inflight_count--;
    struct entry *batch = batch_take(&proposer->inflight);
    KTH_ASSERT(batch != NULL);
    marks_take(proposer, batch);
    return batch;
}

static struct entry *orphan_take(struct proposer *proposer, struct entry *batch)
{
    TAILQ_REMOVE(&proposer->orphans, batch, place);
    return batch;
}

struct entry *proposer_take(struct proposer *proposer, uint64_t index, uint64_t term)
{
    struct entry *front = TAILQ_FIRST(&proposer->inflight);
    if (front != NULL && front->index == index && front->term == term) {
        return inflight_take(proposer);
    }
    for (struct entry *batch = TAILQ_FIRST(&proposer->orphans); batch != NULL;
         batch = TAILQ_NEXT(batch, place)) {
        if (batch->index == index && batch->term == term) {
            return orphan_take(proposer, batch);
        }
    }
    return NULL;
}

struct entry *proposer_take_lost(struct proposer *proposer, uint64_t term)
{
    /* Terms never decrease along a log. Everything up to an entry of @term is applied, so an
     * unapplied entry of an earlier term can never be committed. */
    for (struct entry *batch = TAILQ_FIRST(&proposer->orphans); batch != NULL;
         batch = TAILQ_NEXT(batch, place)) {
        if (batch->term < term) return orphan_take(proposer, batch);
    }
    return NULL;
}

struct entry *proposer_take_below(struct proposer *proposer, uint64_t index)
{
    struct entry *front = TAILQ_FIRST(&proposer->inflight);
    if (front != NULL && front->index <= index) return inflight_take(proposer);
    for (struct entry *batch = TAILQ_FIRST(&proposer->orphans); batch != NULL;
         batch = TAILQ_NEXT(batch, place)) {
        if (batch->index <= index) return orphan_take(proposer, batch);
    }
    return NULL;
}

struct entry *proposer_take_waiting(struct proposer *proposer)
{
    struct entry *batch = batch_take(&proposer->waiting);
    if (batch != NULL) proposer->waiting_bytes -= batch->bytes.size - ENTRY_HEADER_BYTES;
    return batch;
}

void proposer_orphan(struct proposer *proposer)
{
    while (!TAILQ_EMPTY(&proposer->inflight)) {
        struct entry *batch = inflight_take(proposer);
        TAILQ_INSERT_TAIL(&proposer->orphans, batch, place);
    }
}

bool proposer_has_orphans(const struct proposer *proposer)
{
    return !TAILQ_EMPTY(&proposer->orphans);
}

void proposer_recycle(struct proposer *proposer, struct entry *batch)
{
    KTH_ASSERT(batch->proposals.first == NULL);
    KTH_ASSERT(batch->reads.first == NULL);
    marks_take(proposer, batch); /* Needed if the entry was never submitted. */
    buffer_clear(&batch->bytes);
    TAILQ_INSERT_TAIL(&proposer->spare, batch, place);
}
