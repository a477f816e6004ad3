#include "node/replica/blocking/claimers.h"

#include <stdlib.h>
#include <string.h>

#include "raft_fsm/base/containers/key_hash.h"
#include "raft_fsm/base/containers/slot_list.h"
#include "raft_fsm/command/result.h"

#define SWEEP_STEPS 4u /* Number of rows checked for eviction before each insertion. */
/* Once the table is half full, rows that have been idle for this long are evicted. */
#define EVICT_IDLE_MS (10u * 60 * 1000)

struct claimer {
    struct kth_id session;
    uint64_t hash;
    uint64_t claim_no;
    uint64_t until_ms;   /* When the last claim ended, or when it will time out. */
    uint64_t highest_no; /* The highest claim number that has arrived. */
    uint64_t empty_no;   /* The highest claim number that has ended empty. */
    uint64_t session_no; /* The session of `empty_no`. A reopened session counts from 1 again. */
    uint8_t stale_count; /* The stale claims since `highest_no` arrived. */
    uint8_t queue_size;
    uint8_t queue[KTH_QUEUE_NAME_MAX];
};

void claimers_init(struct claimers *claimers)
{
    *claimers = (struct claimers){.rows = NULL};
    hash_index_init(&claimers->index);
}

void claimers_release(struct claimers *claimers)
{
    free(claimers->rows);
    hash_index_release(&claimers->index);
}

void claimers_reset(struct claimers *claimers, uint64_t now_ms)
{
    claimers_release(claimers);
    claimers_init(claimers);
    claimers->complete_ms = now_ms + CLAIMERS_WARMUP_MS;
}

static struct slice queue_of(const struct claimer *row)
{
    return slice_of(row->queue, row->queue_size);
}

static uint64_t idle_ms(const struct claimer *row, uint64_t now_ms)
{
    return now_ms > row->until_ms ? now_ms - row->until_ms : 0;
}

static struct claimer *find(const struct claimers *claimers, uint64_t hash,
                            const struct kth_id *session, struct slice queue)
{
    struct hash_probe probe;
    for (uint32_t slot = hash_index_first(&claimers->index, hash, &probe); slot != SLOT_NONE;
         slot = hash_index_next(&claimers->index, &probe)) {
        struct claimer *row = &claimers->rows[slot];
        if (kth_id_equal(&row->session, session) && slice_equal(queue_of(row), queue)) return row;
    }
    return NULL;
}

/* Removes the row at @slot and moves the last row into the gap. */
static void evict(struct claimers *claimers, uint32_t slot)
{
    uint32_t last = --claimers->count;
    hash_index_remove(&claimers->index, claimers->rows[slot].hash, slot);
    if (slot == last) return;
    hash_index_remove(&claimers->index, claimers->rows[last].hash, last);
    claimers->rows[slot] = claimers->rows[last];
    hash_index_insert(&claimers->index, claimers->rows[slot].hash, slot);
}

/* Evicts a few obsolete rows, so that no single claim pays for a scan of the whole table. */
static void sweep(struct claimers *claimers, const struct fsm *fsm, uint64_t now_ms)
{
    for (uint32_t step = 0; step < SWEEP_STEPS && claimers->count > 0; step++) {
        if (claimers->sweep_at >= claimers->count) claimers->sweep_at = 0;
        const struct claimer *row = &claimers->rows[claimers->sweep_at];
        bool is_old = claimers->count > CLAIMERS_MAX / 2 && idle_ms(row, now_ms) > EVICT_IDLE_MS;
        if (is_old || !fsm_has_session(fsm, &row->session)) {
            evict(claimers, claimers->sweep_at);
        } else {
            claimers->sweep_at++;
        }
    }
}

/* Appends a row and returns it, or returns NULL if the table cannot grow. */
static struct claimer *add(struct claimers *claimers, uint64_t hash, const struct kth_id *session,
                           struct slice queue)
{
    if (claimers->count == CLAIMERS_MAX) return NULL;
    if (claimers->count == claimers->capacity) {
        uint32_t capacity = claimers->capacity == 0 ? 16 : 2 * claimers->capacity;
        struct claimer *rows = realloc(claimers->rows, capacity * sizeof *rows);
        if (rows == NULL) return NULL;
        claimers->rows = rows;
        claimers->capacity = capacity;
    }
    struct claimer *row = &claimers->rows[claimers->count];
    *row = (struct claimer){.session = *session, .hash = hash, .queue_size = (uint8_t)queue.size};
    memcpy(row->queue, queue.data, queue.size);
    hash_index_insert(&claimers->index, hash, claimers->count++);
    return row;
}

/* Records the arrival of the claim @number, and returns true if that claim is stale. */
static bool note_number(struct claimer *row, const struct fsm *fsm, uint64_t number)
{
    if (number > row->highest_no) {
        row->highest_no = number;
        row->stale_count = 0;
    }
    if (number > row->empty_no || number == row->highest_no ||
        row->stale_count == CLAIMERS_STALE_MAX ||
        row->session_no != fsm_session_number(fsm, &row->session)) {
        return false;
    }
    row->stale_count++;
    return true;
}

bool claimers_record(struct claimers *claimers, const struct fsm *fsm,
                     const struct command_claim *claim, uint64_t now_ms)
{
    bool is_current = true;
    uint64_t session_hash = key_hash_id(&claim->session);
    for (uint16_t i = 0; i < claim->queue_count; i++) {
        uint64_t hash = session_hash ^ key_hash_text(claim->queues[i]);
        struct claimer *row = find(claimers, hash, &claim->session, claim->queues[i]);
        if (row == NULL) {
            if (!fsm_has_session(fsm, &claim->session)) return true;
            sweep(claimers, fsm, now_ms);
            row = add(claimers, hash, &claim->session, claim->queues[i]);
        }
        if (row == NULL) {
            claimers->complete_ms = now_ms + EVICT_IDLE_MS;
        } else if (note_number(row, fsm, claim->claim_no)) {
            is_current = false;
        } else {
            row->claim_no = claim->claim_no;
            row->until_ms = now_ms + claim->wait_ms;
        }
    }
    return is_current;
}

void claimers_end_empty(struct claimers *claimers, const struct fsm *fsm,
                        const struct command_claim *claim)
{
    uint64_t session_hash = key_hash_id(&claim->session);
    uint64_t session_no = fsm_session_number(fsm, &claim->session);
    for (uint16_t i = 0; i < claim->queue_count; i++) {
        uint64_t hash = session_hash ^ key_hash_text(claim->queues[i]);
        struct claimer *row = find(claimers, hash, &claim->session, claim->queues[i]);
        if (row == NULL) continue;
        if (row->session_no != session_no) {
            row->session_no = session_no;
            row->highest_no = row->claim_no;
            row->empty_no = 0;
        }
        if (row->empty_no < claim->claim_no) row->empty_no = claim->claim_no;
    }
}

void claimers_end_wait(struct claimers *claimers, const struct command_claim *claim,
                       uint64_t now_ms)
{
    uint64_t session_hash = key_hash_id(&claim->session);
    for (uint16_t i = 0; i < claim->queue_count; i++) {
        uint64_t hash = session_hash ^ key_hash_text(claim->queues[i]);
        struct claimer *row = find(claimers, hash, &claim->session, claim->queues[i]);
        if (row != NULL) row->until_ms = now_ms;
    }
}

struct fsm_claim claimers_at(const struct claimers *claimers, uint32_t index, uint64_t now_ms)
{
    const struct claimer *row = &claimers->rows[index];
    return (struct fsm_claim){.session = row->session,
                              .queue = queue_of(row),
                              .claim_no = row->claim_no,
                              .idle_ms = idle_ms(row, now_ms)};
}

uint32_t claimers_respond(const struct claimers *claimers, const struct fsm *fsm,
                          const struct query_page *page, uint64_t now_ms, struct buffer *result)
{
    uint8_t cursor[4];
    if (page->cursor.size != 0 && page->cursor.size != sizeof cursor) {
        result_encode_status(
            result, QUERY_CLAIMERS, KTH_ERR_INVALID,
            "invalid cursor: pass the cursor that was returned with the previous page, unchanged");
        return 0;
    }
    const uint32_t first = page->cursor.size == 0 ? 0 : get_u32(page->cursor.data);
    uint32_t slot = first;
    uint16_t count = 0;
    size_t begin = result_begin(result, QUERY_CLAIMERS);
    size_t count_at = result->size;
    buffer_put_u16(result, 0);
    for (; slot < claimers->count && count < page->limit && slot - first < KTH_PAGE_MAX; slot++) {
        const struct claimer *row = &claimers->rows[slot];
        if (!fsm_has_live_session(fsm, &row->session)) continue;
        const struct claimer_row out = {
            .session = row->session, .idle_ms = idle_ms(row, now_ms), .queue = queue_of(row)};
        claimer_row_encode(result, &out);
        count++;
    }
    buffer_put_u8(result, now_ms >= claimers->complete_ms ? 1 : 0);
    put_u32(cursor, slot);
    buffer_put_slice16(result, slice_of(cursor, slot < claimers->count ? sizeof cursor : 0));
    if (!result->failed) put_u16(result->data + count_at, count);
    result_end(result, begin);
    return slot - first;
}
