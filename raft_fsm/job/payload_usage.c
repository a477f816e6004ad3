#include "raft_fsm/job/payload_usage.h"

#include "raft_fsm/command/job_options.h"

/* The jobs that refer to one payload. */
struct payload_users {
    uint64_t address;
    uint32_t size;
    uint32_t pins;              /* The number of jobs that have not completed. */
    struct slot_list completed; /* Linked through job_side.in_session. */
};

void payload_usage_init(struct payload_usage *usage, const struct job_table *jobs)
{
    *usage = (struct payload_usage){.jobs = jobs};
    slot_list_init(&usage->completed);
    timer_heap_init(&usage->completed_shared, &jobs->side, offsetof(struct job_side, timer_place));
    cow_init(&usage->own);
    pages_init(&usage->shared, &usage->own, sizeof(struct payload_users));
    hash_index_init(&usage->by_address);
}

void payload_usage_release(struct payload_usage *usage)
{
    hash_index_release(&usage->by_address);
    pages_release(&usage->shared);
    cow_release(&usage->own);
    timer_heap_release(&usage->completed_shared);
}

/* Returns the slot of the record of the payload at @address, or SLOT_NONE if it is not shared. */
static uint32_t find_shared(const struct payload_usage *usage, uint64_t address)
{
    struct hash_probe probe;
    if (usage->shared.used == 0) return SLOT_NONE;
    uint32_t at = hash_index_first(&usage->by_address, word_hash_mix(address), &probe);
    for (; at != SLOT_NONE; at = hash_index_next(&usage->by_address, &probe)) {
        const struct payload_users *users = pages_at(&usage->shared, at);
        if (users->address == address) break;
    }
    return at;
}

/* Adds a record without jobs for the payload @ref, which must have none. */
static void add_shared(struct payload_usage *usage, struct payload_ref ref)
{
    uint32_t at = pages_take_slot(&usage->shared);
    struct payload_users *users = pages_edit(&usage->shared, at);
    *users = (struct payload_users){.address = ref.address, .size = ref.size};
    slot_list_init(&users->completed);
    hash_index_insert(&usage->by_address, word_hash_mix(ref.address), at);
}

static bool is_unused(const struct payload_users *users)
{
    return users->pins == 0 && slot_list_empty(&users->completed);
}

/* Takes the shared payload @at out of the totals and the heap, and returns its record. */
static struct payload_users *edit_begin(struct payload_usage *usage, uint32_t at)
{
    struct payload_users *users = pages_edit(&usage->shared, at);
    if (is_unused(users)) return users;
    usage->bytes -= users->size;
    if (users->pins == 0) timer_heap_remove(&usage->completed_shared, users->completed.first);
    return users;
}

/* Counts the shared payload @at again, or removes its record if it has no jobs. */
static void edit_end(struct payload_usage *usage, uint32_t at)
{
    const struct payload_users *users = pages_at(&usage->shared, at);
    if (is_unused(users)) {
        hash_index_remove(&usage->by_address, word_hash_mix(users->address), at);
        pages_free_slot(&usage->shared, at);
        return;
    }
    usage->bytes += users->size;
    if (users->pins > 0) return;
    uint32_t first = users->completed.first;
    timer_heap_set(&usage->completed_shared, first, job_at(usage->jobs, first)->order);
}

void payload_usage_add(struct payload_usage *usage, uint32_t slot)
{
    const struct payload_ref ref = job_stored_ref(job_at(usage->jobs, slot));
    uint32_t at = find_shared(usage, ref.address);
    usage->referenced_bytes += ref.size;
    if (at == SLOT_NONE) {
        usage->bytes += ref.size;
        return;
    }
    edit_begin(usage, at)->pins++;
    edit_end(usage, at);
}

bool payload_usage_complete_shared(struct payload_usage *usage, uint32_t slot)
{
    uint32_t at = find_shared(usage, job_stored_ref(job_at(usage->jobs, slot)).address);
    if (at == SLOT_NONE) return false;
    struct payload_users *users = edit_begin(usage, at);
    users->pins--;
    slot_list_append(&users->completed, job_session_links(usage->jobs), slot);
    edit_end(usage, at);
    return true;
}

void payload_usage_pin(struct payload_usage *usage, uint32_t slot)
{
    uint32_t at = find_shared(usage, job_stored_ref(job_at(usage->jobs, slot)).address);
    if (at == SLOT_NONE) {
        slot_list_remove(&usage->completed, job_session_links(usage->jobs), slot);
        return;
    }
    struct payload_users *users = edit_begin(usage, at);
    slot_list_remove(&users->completed, job_session_links(usage->jobs), slot);
    users->pins++;
    edit_end(usage, at);
}

void payload_usage_remove(struct payload_usage *usage, uint32_t slot)
{
    const struct job *job = job_at(usage->jobs, slot);
    const struct payload_ref ref = job_stored_ref(job);
    if (payload_usage_lists(job)) payload_usage_pin(usage, slot);
    uint32_t at = find_shared(usage, ref.address);
    usage->referenced_bytes -= ref.size;
    if (at == SLOT_NONE) {
        usage->bytes -= ref.size;
        return;
    }
    edit_begin(usage, at)->pins--;
    edit_end(usage, at);
}

void payload_usage_share(struct payload_usage *usage, uint32_t slot)
{
    const struct job *job = job_at(usage->jobs, slot);
    const struct payload_ref ref = job_stored_ref(job);
    if (find_shared(usage, ref.address) != SLOT_NONE) return;
    payload_usage_remove(usage, slot);
    add_shared(usage, ref);
    payload_usage_add(usage, slot);
    if (payload_usage_lists(job)) payload_usage_complete(usage, slot);
}

void payload_usage_restore(struct payload_usage *usage, uint32_t slot)
{
    const struct job *job = job_at(usage->jobs, slot);
    const struct payload_ref ref = job_stored_ref(job);
    struct slice original;
    if (job_option_find(job_payload(job).options, JOB_OPTION_RERUN_OF, &original) &&
        find_shared(usage, ref.address) == SLOT_NONE) {
        add_shared(usage, ref);
    }
}

uint32_t payload_usage_oldest(const struct payload_usage *usage)
{
    const struct timer *shared = timer_heap_first(&usage->completed_shared);
    uint32_t slot = usage->completed.first;
    if (shared == NULL) return slot;
    return slot != SLOT_NONE && job_at(usage->jobs, slot)->order < shared->due ? slot
                                                                               : shared->slot;
}
