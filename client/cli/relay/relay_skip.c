#include "client/cli/relay/relay_skip.h"

/* Continues the 64-bit FNV-1a hash @hash with @text. */
static uint64_t hash_add(uint64_t hash, const char *text)
{
    for (; *text != '\0'; text++) {
        hash = (hash ^ (uint8_t)*text) * 0x100000001b3u;
    }
    return hash;
}

static uint64_t hash_name(const char *name)
{
    return hash_add(0xcbf29ce484222325u, name);
}

/* Returns the index of the row's queue in held->queues, or held->count if the queue is not held or
 * the row is invalid. */
static size_t queue_of(const struct relay_held *held, const struct relay_row *row)
{
    struct job_line line;
    struct pending_job job;
    struct error err;
    if (relay_row_job(row, &line, &job, &err) != KTH_OK) return held->count;
    size_t index = relay_held_find(held, job.spec.queue);
    job_line_close(&line);
    return index;
}

bool relay_skip_rows(struct relay_skip *skip, const struct relay_held *held, const char *name,
                     const struct relay_row *rows, size_t count)
{
    size_t queue = 0;
    bool has_one_queue = true;
    if (held->count == 0 || count == 0) return false;
    for (size_t i = 0; i < count; i++) {
        size_t index = queue_of(held, &rows[i]);
        if (index == held->count) return false;
        if (i > 0 && index != queue) has_one_queue = false;
        queue = index;
    }
    uint64_t hash = hash_name(name);
    if (has_one_queue) skip->slots[hash % RELAY_SKIP_SLOTS] = hash_add(hash, held->queues[queue]);
    return true;
}

bool relay_skip_name(const struct relay_skip *skip, const struct relay_held *held, const char *name)
{
    uint64_t hash = hash_name(name);
    for (size_t i = 0; i < held->count; i++) {
        if (skip->slots[hash % RELAY_SKIP_SLOTS] == hash_add(hash, held->queues[i])) return true;
    }
    return false;
}
