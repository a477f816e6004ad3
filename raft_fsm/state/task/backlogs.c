#include "raft_fsm/state/task/backlogs.h"

#include "raft_fsm/base/containers/key_hash.h"
#include "raft_fsm/command/types/session_commands.h"
#include "raft_fsm/state/group/group_turns.h"

static struct queue_backlogs *backlogs_of(const struct fsm *fsm, uint32_t queue)
{
    return &queue_side_at(&fsm->queues, queue)->backlogs;
}

uint32_t backlog_first_job(const struct fsm *fsm, uint32_t backlog)
{
    return group_turns_first_of(fsm, &backlog_at(&fsm->backlogs, backlog)->jobs);
}

/* Returns a job from which to read the backlog's task. The newest one is most likely in the CPU cache. */
static inline const struct job *any_job(const struct fsm *fsm, const struct backlog *backlog)
{
    const struct bucket *bucket = backlog->jobs.bucket;
    uint32_t slot = bucket->available.last;
    return job_at(&fsm->jobs, slot != SLOT_NONE ? slot : bucket->due.last);
}

struct timer backlog_timer(const struct fsm *fsm, uint32_t backlog)
{
    const struct job *job = job_at(&fsm->jobs, backlog_first_job(fsm, backlog));
    return (struct timer){KTH_PRIORITY_MAX - job->priority, job->order, backlog};
}

static uint64_t index_hash(uint32_t queue, uint64_t task_hash)
{
    return task_hash + queue * WORD_HASH_A;
}

static inline uint32_t find(const struct fsm *fsm, const struct queue_backlogs *backlogs,
                            uint32_t queue, struct slice task)
{
    if (backlogs->count == 0) return SLOT_NONE;
    if (backlogs->count == 1) {
        const struct job *job = any_job(fsm, backlog_at(&fsm->backlogs, backlogs->only));
        return slice_equal(job_worker(job), task) ? backlogs->only : SLOT_NONE;
    }
    const struct hash_index *index = &fsm->backlogs.by_task;
    struct hash_probe probe;
    uint32_t at = hash_index_first(index, index_hash(queue, key_hash_text(task)), &probe);
    for (; at != SLOT_NONE; at = hash_index_next(index, &probe)) {
        const struct job *job = any_job(fsm, backlog_at(&fsm->backlogs, at));
        if (job->queue == queue && slice_equal(job_worker(job), task)) break;
    }
    return at;
}

uint32_t backlogs_find(const struct fsm *fsm, uint32_t queue, struct slice task)
{
    return find(fsm, backlogs_of(fsm, queue), queue, task);
}

uint32_t backlogs_nth(const struct fsm *fsm, uint32_t queue, uint32_t index)
{
    const struct queue_backlogs *backlogs = backlogs_of(fsm, queue);
    if (backlogs->count == 1) return backlogs->only;
    const struct timer *timer = chunks_at(&backlogs->by_head.timers, index);
    return timer->slot;
}

/* --- Changes --- */

static void index_backlog(struct fsm *fsm, uint32_t queue, uint32_t at)
{
    const struct timer timer = backlog_timer(fsm, at);
    uint64_t hash = index_hash(queue, backlog_at(&fsm->backlogs, at)->task_hash);
    timer_heap_add(&backlogs_of(fsm, queue)->by_head, &timer);
    hash_index_insert(&fsm->backlogs.by_task, hash, at);
}

static void unindex_backlog(struct fsm *fsm, uint32_t queue, uint32_t at)
{
    uint64_t hash = index_hash(queue, backlog_at(&fsm->backlogs, at)->task_hash);
    timer_heap_remove(&backlogs_of(fsm, queue)->by_head, at);
    hash_index_remove(&fsm->backlogs.by_task, hash, at);
}

static void link_backlog(struct fsm *fsm, uint32_t queue, uint32_t at)
{
    struct queue_backlogs *backlogs = backlogs_of(fsm, queue);
    if (++backlogs->count == 1) {
        backlogs->only = at;
        return;
    }
    if (backlogs->count == 2) {
        timer_heap_init(&backlogs->by_head, &fsm->backlogs.items,
                        offsetof(struct backlog, head_place));
        index_backlog(fsm, queue, backlogs->only);
    }
    index_backlog(fsm, queue, at);
}

static void unlink_backlog(struct fsm *fsm, uint32_t queue, uint32_t at)
{
    struct queue_backlogs *backlogs = backlogs_of(fsm, queue);
    if (--backlogs->count > 0) unindex_backlog(fsm, queue, at);
    if (backlogs->count != 1) return;
    backlogs->only = timer_heap_first(&backlogs->by_head)->slot;
    unindex_backlog(fsm, queue, backlogs->only);
    timer_heap_release(&backlogs->by_head);
}

static void reorder(struct fsm *fsm, struct queue_backlogs *backlogs, uint32_t at)
{
    const struct timer timer = backlog_timer(fsm, at);
    timer_heap_remove(&backlogs->by_head, at);
    timer_heap_add(&backlogs->by_head, &timer);
}

__attribute__((flatten)) void backlogs_add(struct fsm *fsm, uint32_t slot, const struct job *job)
{
    struct queue_backlogs *backlogs = backlogs_of(fsm, job->queue);
    const struct slice task = job_worker(job);
    uint32_t at = find(fsm, backlogs, job->queue, task);
    if (at == SLOT_NONE) at = backlog_table_add(&fsm->backlogs, key_hash_text(task));
    struct backlog *backlog = backlog_at(&fsm->backlogs, at);
    claimable_add(&backlog->jobs, job_session_links(&fsm->jobs), job->priority,
                  job->state == KTH_JOB_RETRYABLE, slot);
    if (backlog->job_count++ == 0) {
        link_backlog(fsm, job->queue, at);
    } else if (backlogs->count > 1 && backlog_first_job(fsm, at) == slot) {
        reorder(fsm, backlogs, at);
    }
}

__attribute__((flatten)) void backlogs_remove(struct fsm *fsm, uint32_t slot, const struct job *job)
{
    struct queue_backlogs *backlogs = backlogs_of(fsm, job->queue);
    bool is_only = backlogs->count == 1;
    uint32_t at = is_only ? backlogs->only : backlogs_find(fsm, job->queue, job_worker(job));
    bool reorders = !is_only && backlog_first_job(fsm, at) == slot;
    struct backlog *backlog = backlog_at(&fsm->backlogs, at);
    claimable_remove(&backlog->jobs, job_session_links(&fsm->jobs), job->priority,
                     job->state == KTH_JOB_RETRYABLE, slot);
    if (--backlog->job_count == 0) {
        unlink_backlog(fsm, job->queue, at);
        backlog_table_remove(&fsm->backlogs, at);
    } else if (reorders) {
        reorder(fsm, backlogs, at);
    }
}

/* --- Searches --- */

struct search {
    const struct fsm *fsm;
    uint32_t list;
};

static bool has_task_of(const struct fsm *fsm, uint32_t list, const struct backlog *backlog)
{
    fsm_step(fsm, 1);
    return task_list_has(&fsm->task_lists, list, job_worker(any_job(fsm, backlog)),
                         backlog->task_hash);
}

/* Reads the task's name only if the hash matches, because most jobs are not in the CPU cache. */
static bool is_listed(const void *context, uint32_t at)
{
    const struct search *search = context;
    const struct fsm *fsm = search->fsm;
    const struct hash_index *by_name = &task_list_side_at(&fsm->task_lists, search->list)->by_name;
    const struct backlog *backlog = backlog_at(&fsm->backlogs, at);
    struct hash_probe probe;
    if (hash_index_first(by_name, backlog->task_hash, &probe) != SLOT_NONE) {
        return has_task_of(fsm, search->list, backlog);
    }
    fsm_step(fsm, 1);
    return false;
}

static uint32_t first_by_lookups(const struct fsm *fsm, uint32_t queue, uint32_t list)
{
    struct timer first = {.due = UINT64_MAX, .slot = SLOT_NONE};
    struct reader names;
    struct slice task;
    reader_init(&names, task_list_names(&fsm->task_lists, list));
    while (task_names_next(&names, &task)) {
        uint32_t at = backlogs_find(fsm, queue, task);
        fsm_step(fsm, 1);
        if (at == SLOT_NONE) continue;
        const struct timer timer = backlog_timer(fsm, at);
        first = *timer_earlier(&first, &timer);
    }
    return first.slot;
}

uint32_t backlogs_first(const struct fsm *fsm, uint32_t queue, uint32_t list)
{
    const struct queue_backlogs *backlogs = backlogs_of(fsm, queue);
    const struct search search = {fsm, list};
    uint32_t at = SLOT_NONE;
    if (backlogs->count == 0) return SLOT_NONE;
    if (backlogs->count == 1) {
        return has_task_of(fsm, list, backlog_at(&fsm->backlogs, backlogs->only)) ? backlogs->only
                                                                                  : at;
    }
    /* A lookup costs about as much as four tests. */
    uint32_t tests_max = 4 * task_list_side_at(&fsm->task_lists, list)->by_name.count;
    if (timer_heap_search(&backlogs->by_head, is_listed, &search, tests_max, &at)) return at;
    return first_by_lookups(fsm, queue, list);
}

__attribute__((flatten)) uint32_t backlogs_next_job(const struct fsm *fsm, uint32_t queue,
                                                    uint32_t list)
{
    if (list == SLOT_NONE) return group_turns_next_job(fsm, queue);
    uint32_t at = backlogs_first(fsm, queue, list);
    return group_turns_choose(fsm, queue, at == SLOT_NONE ? SLOT_NONE : backlog_first_job(fsm, at));
}
