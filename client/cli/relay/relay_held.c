#include "client/cli/relay/relay_held.h"

#include <stdio.h>

#include "raft_fsm/base/text.h"
#include "raft_fsm/command/job_options.h"
#include "raft_fsm/command/job_rules.h"

static struct slice name_of(struct slice queue)
{
    return queue.size == 0 ? slice_text("default") : queue;
}

bool relay_held_is_keyed(struct slice options)
{
    struct job_unique unique;
    return job_unique_find(options, &unique) && unique.until == KTH_UNIQUE_SPAN &&
           !job_options_are_ordered(options);
}

size_t relay_held_find(const struct relay_held *held, struct slice queue, bool is_keyed)
{
    size_t index = 0;
    while (index < held->count && !slice_equal(slice_text(held->queues[index]), name_of(queue))) {
        index++;
    }
    return index < held->count && held->only_keyed[index] && !is_keyed ? held->count : index;
}

bool relay_held_add(struct relay_held *held, struct slice queue, bool only_keyed)
{
    if (relay_held_find(held, queue, only_keyed) < held->count) return true;
    struct slice name = name_of(queue);
    size_t index = relay_held_find(held, queue, true);
    if (index == RELAY_HELD_MAX || !text_is_queue_name(name)) return false;
    if (index == held->count) held->count++;
    (void)snprintf(held->queues[index], sizeof(*held->queues), "%.*s", (int)name.size,
                   (const char *)name.data);
    held->only_keyed[index] = only_keyed;
    held->has_grown = true;
    return true;
}

bool relay_held_end_round(struct relay_held *held, uint64_t now_ms)
{
    bool has_grown = held->has_grown;
    held->has_grown = false;
    if (held->count == 0 || (has_grown && held->release_ms == 0)) return false;
    if (held->release_ms == 0) held->release_ms = now_ms + RELAY_HELD_MS;
    if (now_ms < held->release_ms) return false;
    held->count = 0;
    held->release_ms = 0;
    return true;
}
