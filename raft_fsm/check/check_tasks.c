/* check_tasks.c - Checks the task lists, and the index of the claimable jobs by task. */
#include <stdlib.h>

#include "raft_fsm/base/memory.h"
#include "raft_fsm/check/check_parts.h"
#include "raft_fsm/state/task/backlogs.h"

/* Counts the sessions of each list in @sessions. */
static const char *check_references(const struct fsm *fsm, uint32_t *sessions)
{
    uint32_t slot = fsm->sessions.by_number.first;
    for (; slot != SLOT_NONE; slot = slot_list_next(session_number_links(&fsm->sessions), slot)) {
        uint64_t id = session_at(&fsm->sessions, slot)->tasks;
        uint32_t list = session_side_at(&fsm->sessions, slot)->task_list;
        if (list != task_list_find(&fsm->task_lists, id) || (id != 0 && list == SLOT_NONE)) {
            return "a session refers to the wrong task list";
        }
        if (list != SLOT_NONE) sessions[list]++;
    }
    return NULL;
}

static const char *check_lists(const struct fsm *fsm, uint64_t *state_bytes)
{
    const struct task_list_table *lists = &fsm->task_lists;
    uint32_t *sessions = memory_alloc_zeroed(lists->records.slot_count + 1, sizeof(*sessions));
    const char *why = check_references(fsm, sessions);
    for (uint32_t slot = 0; why == NULL && slot < lists->records.slot_count; slot++) {
        const struct task_list *list = pages_peek(&lists->records, slot);
        if (list == NULL || list->id == 0) continue;
        if (list->id != task_list_id(blob_slice(list->names))) why = "a task list has changed";
        if (sessions[slot] == 0 || sessions[slot] != task_list_side_at(lists, slot)->sessions) {
            why = "the number of a task list's sessions is wrong";
        }
        *state_bytes += task_list_cost(blob_slice(list->names));
    }
    free(sessions);
    return why;
}

static bool is_in_backlog(const struct job *job)
{
    return job != NULL && job_is_claimable(job) && (job->flags & JOB_FLAG_GROUP) == 0;
}

/* Counts the jobs of the backlog @at in *@jobs. */
static const char *check_backlog(const struct fsm *fsm, uint32_t at, uint64_t *jobs)
{
    const struct backlog *backlog = backlog_at(&fsm->backlogs, at);
    uint32_t count = 0;
    for (uint32_t i = 0; i < 2 * backlog->jobs.count; i++) {
        const struct bucket *bucket = &backlog->jobs.bucket[i / 2];
        uint32_t slot = i % 2 == 0 ? bucket->available.first : bucket->due.first;
        uint64_t order = 0;
        for (; slot != SLOT_NONE; slot = slot_list_next(job_session_links(&fsm->jobs), slot)) {
            const struct job *job = job_at(&fsm->jobs, slot);
            if (!is_in_backlog(job) || job->priority != bucket->priority || job->order <= order ||
                backlogs_find(fsm, job->queue, job_worker(job)) != at) {
                return "a job is in the wrong place among the backlogs";
            }
            order = job->order;
            count++;
        }
    }
    *jobs += count;
    return count > 0 && count == backlog->job_count ? NULL : "the size of a backlog is wrong";
}

static const char *check_queue_backlogs(const struct fsm *fsm, uint32_t queue, uint64_t *jobs)
{
    const struct queue_backlogs *backlogs = &queue_side_at(&fsm->queues, queue)->backlogs;
    if (backlogs->by_head.count != (backlogs->count > 1 ? backlogs->count : 0)) {
        return "the number of a queue's backlogs is wrong";
    }
    for (uint32_t i = 0; i < backlogs->count; i++) {
        uint32_t at = backlogs_nth(fsm, queue, i);
        const char *why = check_backlog(fsm, at, jobs);
        if (why != NULL) return why;
        const struct timer timer = backlog_timer(fsm, at);
        if (backlogs->count > 1 && !timer_heap_contains(&backlogs->by_head, &timer)) {
            return "a backlog is not in its heap";
        }
    }
    return NULL;
}

const char *check_tasks(const struct fsm *fsm, uint64_t *state_bytes)
{
    uint64_t jobs = 0;
    uint64_t indexed = 0;
    for (uint32_t queue = 0; queue < fsm->queues.records.slot_count; queue++) {
        const char *why = check_queue_backlogs(fsm, queue, &jobs);
        if (why != NULL) return why;
        indexed += queue_side_at(&fsm->queues, queue)->backlogs.by_head.count;
    }
    if (indexed != fsm->backlogs.by_task.count) return "the backlog index has the wrong size";
    for (uint32_t slot = 0; slot < fsm->jobs.records.slot_count; slot++) {
        jobs -= is_in_backlog(pages_peek(&fsm->jobs.records, slot));
    }
    return jobs == 0 ? check_lists(fsm, state_bytes) : "a claimable job is in no backlog";
}
