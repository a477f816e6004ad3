#include "rpc/client/bulk/retry_window.h"

#include <stdlib.h>
#include <string.h>

#include "raft_fsm/command/job_options.h"
#include "rpc/client/call_sequence.h"

#define FULL_BYTES (16u << 20) /* About 260,000 jobs with one dependency each. */

struct window_job {
    uint64_t inserted_ms;
    uint64_t seq;
    struct kth_id id;
    uint64_t group;
    uint32_t offset; /* Of the job's first id in `dependencies`. */
    uint32_t count;
};

void retry_window_init(struct retry_window *window)
{
    buffer_init(&window->jobs, 2 * FULL_BYTES);
    buffer_init(&window->dependencies, 2 * FULL_BYTES);
}

void retry_window_release(struct retry_window *window)
{
    buffer_release(&window->jobs);
    buffer_release(&window->dependencies);
}

bool retry_window_add(struct retry_window *window, const struct kth_job *job)
{
    struct job_after after;
    if (!job_after_find(slice_of(job->options.data, job->options.size), &after)) return true;
    const struct window_job added = {
        .inserted_ms = job->inserted_at_ms,
        .seq = job->seq,
        .id = job->id,
        .group = call_sequence_group(job),
        .offset = (uint32_t)window->dependencies.size,
        .count = after.count < KTH_AFTER_MAX ? after.count : KTH_AFTER_MAX,
    };
    for (uint32_t i = 0; i < added.count; i++) {
        const struct kth_id id = job_after_at(&after, i);
        buffer_put(&window->dependencies, id.bytes, KTH_ID_BYTES);
    }
    if (window->dependencies.failed) return false;
    buffer_put(&window->jobs, &added, sizeof added);
    return !window->jobs.failed;
}

bool retry_window_is_full(const struct retry_window *window)
{
    return window->jobs.size + window->dependencies.size >= FULL_BYTES;
}

static int newest_first(const void *left, const void *right)
{
    const struct window_job *a = left;
    const struct window_job *b = right;
    if (a->inserted_ms != b->inserted_ms) return a->inserted_ms < b->inserted_ms ? 1 : -1;
    return (a->seq < b->seq) - (a->seq > b->seq);
}

void retry_window_sort(struct retry_window *window)
{
    size_t count = window->jobs.size / sizeof(struct window_job);
    if (count > 0) qsort(window->jobs.data, count, sizeof(struct window_job), newest_first);
}

void retry_window_take(struct retry_window *window, struct action_plan *plan)
{
    struct window_job job;
    for (; plan->count < ACTION_PLAN_JOBS_MAX && !retry_window_is_empty(window); plan->count++) {
        window->jobs.size -= sizeof job;
        memcpy(&job, window->jobs.data + window->jobs.size, sizeof job);
        plan->jobs[plan->count] = (struct planned_job){.id = job.id, .group = job.group};
        const uint8_t *ids = window->dependencies.data + job.offset;
        for (size_t i = 0; i < job.count; i++) {
            struct planned_dependency *edge = &plan->dependencies[plan->dependency_count++];
            edge->dependent = (uint32_t)plan->count;
            memcpy(edge->id.bytes, ids + i * KTH_ID_BYTES, KTH_ID_BYTES);
        }
    }
    if (retry_window_is_empty(window)) buffer_clear(&window->dependencies);
}
