#include "client/cli/relay/relay_skip.h"

/* Continues the 64-bit FNV-1a hash @hash with @text. */
static uint64_t hash_add(uint64_t hash, const char *text)
{
    for (; *text != '\0'; text++) {
        hash = (hash ^ (uint8_t)*text) * 0x100000001b3u;
    }
    return hash;
}

/* Returns the slot's value for a file with the @hash, whose rows are all in @queue. */
static uint64_t slot_value(uint64_t hash, const char *queue, bool is_keyed)
{
    return hash_add(hash_add(hash, queue), is_keyed ? " keyed" : "");
}

static uint64_t hash_name(const char *name)
{
    return hash_add(0xcbf29ce484222325u, name);
}

/* Returns the index of the row's queue in held->queues, or held->count if the row is not held or
 * is invalid. Clears *@all_keyed unless the row is keyed. */
static size_t queue_of(const struct relay_held *held, const struct relay_row *row, bool *all_keyed)
{
    struct job_line line;
    struct pending_job job;
    struct error err;
    if (relay_row_job(row, &line, &job, &err) != KTH_OK) return held->count;
    bool is_keyed = relay_held_is_keyed(job.spec.options);
    if (!is_keyed) *all_keyed = false;
    size_t index = relay_held_find(held, job.spec.queue, is_keyed);
    job_line_close(&line);
    return index;
}

bool relay_skip_rows(struct relay_skip *skip, const struct relay_held *held, const char *name,
                     const struct relay_row *rows, size_t count)
{
    size_t queue = 0;
    bool has_one_queue = true;
    bool all_keyed = true;
    if (held->count == 0 || count == 0) return false;
    for (size_t i = 0; i < count; i++) {
        size_t index = queue_of(held, &rows[i], &all_keyed);
        if (index == held->count) return false;
        if (i > 0 && index != queue) has_one_queue = false;
        queue = index;
    }
    uint64_t hash = hash_name(name);
    if (has_one_queue) {
        skip->slots[hash % RELAY_SKIP_SLOTS] = slot_value(hash, held->queues[queue], all_keyed);
    }
    return true;
}

bool relay_skip_name(const struct relay_skip *skip, const struct relay_held *held, const char *name)
{
    uint64_t hash = hash_name(name);
    uint64_t value = skip->slots[hash % RELAY_SKIP_SLOTS];
    for (size_t i = 0; i < held->count; i++) {
        if (!held->only_keyed[i] && value == slot_value(hash, held->queues[i], false)) return true;
        if (value == slot_value(hash, held->queues[i], true)) return true;
    }
    return false;
}
