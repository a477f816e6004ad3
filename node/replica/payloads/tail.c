#include "node/replica/payloads/tail.h"

#include "node/replica/replica_internal.h"
#include "raft_fsm/base/assert.h"

#define RETRY_MS 1000u /* Retry interval while the disk is full. */
/* A write starts once this much is unwritten, because a larger one would delay the log's syncs. */
#define WRITE_BYTES (1024u * 1024)

static void drop_blocks(struct tail *tail, size_t count)
{
    if (count == 0) return;
    for (size_t i = 0; i < count; i++) {
        free(tail->blocks[i].bytes);
    }
    tail->count -= count;
    memmove(tail->blocks, tail->blocks + count, tail->count * sizeof(*tail->blocks));
}

void tail_reset(struct tail *tail, uint64_t end)
{
    drop_blocks(tail, tail->count);
    free(tail->blocks);
    *tail = (struct tail){.end = end, .durable = end};
}

/* Returns a block with space for @size more bytes. */
static struct tail_block *block_for(struct replica *r, size_t size)
{
    struct tail *tail = &r->payloads.tail;
    if (tail->count > 0) {
        struct tail_block *last = &tail->blocks[tail->count - 1];
        if (size <= last->capacity - last->size) return last;
    }
    if (tail->count == tail->capacity) {
        tail->capacity = 2 * tail->capacity + TAIL_BLOCKS;
        tail->blocks = memory_resize(tail->blocks, tail->capacity * sizeof(*tail->blocks));
    }
    size_t capacity = r->options.payloads.tail_bytes / TAIL_BLOCKS;
    /* A large payload gets a block of its own size, so that little of any block stays unused. */
    if (size > capacity / 4) capacity = size;
    tail->blocks[tail->count] = (struct tail_block){
        .address = tail->end, .capacity = capacity, .bytes = memory_alloc(capacity)};
    return &tail->blocks[tail->count++];
}

void tail_append(struct replica *r, uint64_t address, struct slice bytes)
{
    struct tail *tail = &r->payloads.tail;
    KTH_ASSERT(address == tail->end);
    struct tail_block *block = block_for(r, bytes.size);
    memcpy(block->bytes + block->size, bytes.data, bytes.size);
    block->size += bytes.size;
    tail->end += bytes.size;
}

/* Returns the position of the block that holds @address, or tail->count if no block does. */
static size_t block_find(const struct tail *tail, uint64_t address)
{
    size_t low = 0;
    size_t high = tail->count;
    if (high == 0 || address < tail->blocks[0].address || address >= tail->end) return tail->count;
    while (high - low > 1) {
        size_t middle = low + (high - low) / 2;
        if (tail->blocks[middle].address <= address) {
            low = middle;
        } else {
            high = middle;
        }
    }
    return low;
}

const uint8_t *tail_find(const struct tail *tail, const struct payload_ref *ref)
{
    size_t at = block_find(tail, ref->address);
    if (at == tail->count) return NULL;
    const struct tail_block *block = &tail->blocks[at];
    size_t offset = (size_t)(ref->address - block->address);
    return ref->size <= block->size - offset ? block->bytes + offset : NULL;
}

bool tail_is_behind(const struct replica *r)
{
    const struct tail *tail = &r->payloads.tail;
    uint64_t factor = tail->is_full ? r->options.payloads.tail_full_factor : 1;
    return tail->end - tail->durable > factor * r->options.payloads.tail_bytes;
}

/* ---- Writing ---- */

static void write_run(struct disk_work *work)
{
    struct replica *r = work->context;
    struct tail *tail = &r->payloads.tail;
    struct payload_files files = {.dir = replica_payload_dir(r)};
    uint64_t address = tail->durable;
    tail->status = KTH_OK;
    for (size_t i = 0; i < tail->piece_count && tail->status == KTH_OK; i++) {
        tail->status = payload_files_write(&files, address, tail->pieces[i], &tail->err);
        address += tail->pieces[i].size;
        tail->awaited.has_advanced = true;
    }
    if (tail->status == KTH_OK) tail->status = payload_files_sync(&files, &tail->err);
    tail->erased = files.erased;
    payload_files_close(&files);
}

/* Advances past the written pieces, and drops the durable blocks that exceed the tail's size. */
static void on_written(struct replica *r)
{
    struct tail *tail = &r->payloads.tail;
    size_t old = 0;
    for (size_t i = 0; i < tail->piece_count; i++) {
        tail->durable += tail->pieces[i].size;
    }
    for (; old < tail->count; old++) {
        const struct tail_block *block = &tail->blocks[old];
        if (block->address + block->size > tail->durable) break;
        if (tail->end - block->address <= r->options.payloads.tail_bytes) break;
    }
    drop_blocks(tail, old);
    if (tail->is_full) replica_log_event(r, 2, "event=payload_writes_resumed");
    tail->is_full = false;
}

static void write_done(struct disk_work *work)
{
    struct replica *r = work->context;
    struct tail *tail = &r->payloads.tail;
    tail->busy = false;
    if (!replica_is_up(r)) return;
    recheck_add_erased(r, tail->erased);
    if (tail->status == KTH_OK) {
        on_written(r);
    } else if (tail->status == KTH_ERR_NOSPACE || tail->status == KTH_ERR_NOMEM) {
        if (!tail->is_full) {
            replica_log_event(r, 1, "event=payload_writes_paused error=\"%s\"", tail->err.text);
        }
        tail->is_full = true;
        tail->retry_ms = r->now.mono_ms + RETRY_MS;
    } else {
        replica_fail(r, &tail->err);
        return;
    }
    snapshot_take_continue(r);
    snapshot_receive_continue(r);
    (void)driver_settle(r);
}

void tail_write(struct replica *r)
{
    struct tail *tail = &r->payloads.tail;
    uint64_t unwritten = tail->end - tail->durable;
    bool is_due = r->snapshot_task.is_waiting || tail->is_full || unwritten >= WRITE_BYTES ||
                  unwritten >= r->options.payloads.tail_bytes / 4;
    if (tail->busy || unwritten == 0 || !is_due || r->phase != PHASE_RUNNING) return;
    if (r->now.mono_ms < tail->retry_ms) return;
    /* The loop may append to the last block during the write, but never changes these bytes. */
    size_t at = block_find(tail, tail->durable);
    for (tail->piece_count = 0; at < tail->count && tail->piece_count < TAIL_BLOCKS; at++) {
        const struct tail_block *block = &tail->blocks[at];
        size_t skip = tail->piece_count == 0 ? (size_t)(tail->durable - block->address) : 0;
        tail->pieces[tail->piece_count++] = slice_of(block->bytes + skip, block->size - skip);
    }
    tail->busy = true;
    tail->awaited.has_advanced = true;
    tail->work = (struct disk_work){.run = write_run, .done = write_done, .context = r};
    r->options.disk->ops->run(r->options.disk, DISK_LANE_POOL, &tail->work);
}
