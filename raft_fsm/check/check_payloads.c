/* check_payloads.c - Recounts the payloads, and checks which jobs can be evicted to free them. */
#include <stdlib.h>

#include "raft_fsm/base/containers/order_sort.h"
#include "raft_fsm/base/memory.h"
#include "raft_fsm/check/check_parts.h"

static bool is_older(const struct fsm *fsm, uint32_t slot, uint32_t other)
{
    return job_at(&fsm->jobs, slot)->order < job_at(&fsm->jobs, other)->order;
}

/* Returns the slot of the job to evict first among the @count @jobs of one payload, or SLOT_NONE if
 * one of them has not completed. */
static uint32_t first_to_evict(const struct fsm *fsm, const struct ordered *jobs, uint32_t count)
{
    uint32_t first = jobs[0].slot;
    for (uint32_t i = 0; i < count; i++) {
        const struct job *job = job_at(&fsm->jobs, jobs[i].slot);
        if (!payload_usage_lists(job)) return SLOT_NONE;
        if (is_older(fsm, jobs[i].slot, first)) first = jobs[i].slot;
    }
    return first;
}

/* Checks the totals against the @count @jobs, which are sorted by the address of their payload. */
static const char *check_sorted(const struct fsm *fsm, const struct ordered *jobs, uint32_t count)
{
    const struct payload_usage *usage = &fsm->payloads;
    struct payload_usage sum = {.bytes = 0};
    uint32_t oldest = SLOT_NONE;
    for (uint32_t begin = 0, end = 0; begin < count; begin = end) {
        uint32_t size = job_stored_bytes(job_at(&fsm->jobs, jobs[begin].slot));
        for (; end < count && jobs[end].key == jobs[begin].key; end++) {
            sum.referenced_bytes += size;
        }
        sum.bytes += size;
        uint32_t slot = first_to_evict(fsm, jobs + begin, end - begin);
        if (slot == SLOT_NONE) continue;
        if (oldest == SLOT_NONE || is_older(fsm, slot, oldest)) oldest = slot;
    }
    if (oldest != payload_usage_oldest(usage)) return "the wrong payload would be evicted next";
    bool is_right = sum.bytes == usage->bytes && sum.referenced_bytes == usage->referenced_bytes;
    return is_right ? NULL : "the size of the payloads is wrong";
}

const char *check_payloads(const struct fsm *fsm)
{
    struct ordered *items = memory_alloc((2 * (size_t)fsm->jobs.records.used + 1) * sizeof(*items));
    uint32_t count = 0;
    for (uint32_t slot = 0; slot < fsm->jobs.records.slot_count; slot++) {
        const struct job *job = pages_peek(&fsm->jobs.records, slot);
        if (job == NULL || job->state == 0 || !job_is_stored(job)) continue;
        items[count++] = (struct ordered){.key = job_stored_ref(job).address, .slot = slot};
    }
    const char *why = check_sorted(fsm, order_sort(items, items + count, count), count);
    free(items);
    return why;
}
