/* forecast.c - Predicts which jobs can start, so that the leader proposes claims early enough.
 *
 * A forecast sees only the applied state, and not the commands that are still in flight. It may
 * therefore be wrong, and nothing that is replicated depends on it. */
#include "raft_fsm/base/containers/key_hash.h"
#include "raft_fsm/command/command.h"
#include "raft_fsm/state/group/group_turns.h"
#include "raft_fsm/state/queue_limits.h"
#include "raft_fsm/state/task/backlogs.h"
#include "raft_fsm/state/transition_batch.h"
#include "raft_fsm/state/transition_dependency.h"

#define ESTIMATE_STEPS_MAX 128u /* An estimate visits at most this many jobs and groups. */

struct forecast {
    const struct fsm *fsm;
    bool (*on_job)(void *context, struct slice queue, struct slice task);
    void *context;
    bool is_stopped;
    uint32_t dependents_left; /* One command unblocks only so many dependents. */
};

/* What becomes of a job when its lease ends. */
enum outcome { OUTCOME_COMPLETED, OUTCOME_FAILED, OUTCOME_DELAYED, OUTCOME_CLAIMABLE };

static void report(struct forecast *forecast, struct slice queue, struct slice task)
{
    if (forecast->is_stopped) return;
    forecast->is_stopped = !forecast->on_job(forecast->context, queue, task);
}

/* Returns the number of claimable jobs in the group @key of @queue. */
static uint32_t waiting_in_group(const struct fsm *fsm, uint32_t queue, struct slice key)
{
    uint32_t group = group_table_find(&fsm->groups, queue, key);
    return group == SLOT_NONE ? 0 : group_side_at(&fsm->groups, group)->waiting;
}

static bool starts_at_once(const struct fsm *fsm, const struct job_spec *spec)
{
    struct job_group rules;
    if (spec->schedule_at_ms != 0 || spec->schedule_in_ms != 0) return false;
    uint32_t queue = queue_table_find(&fsm->queues, spec->queue);
    if (queue == SLOT_NONE) return true;
    if (!queue_limits_is_open(fsm, queue)) return false;
    if (!job_group_find(spec->options, &rules)) return true;
    uint32_t limit = rules.ordered ? 1 : rules.limit;
    return limit == 0 || waiting_in_group(fsm, queue, rules.key) < limit;
}

static void report_new_jobs(struct forecast *forecast, struct command_enqueue jobs)
{
    struct job_spec spec;
    enum kth_status status;
    while (!forecast->is_stopped && enqueue_next(&jobs, &spec, NULL, &status, NULL)) {
        if (status == KTH_OK && starts_at_once(forecast->fsm, &spec)) {
            report(forecast, spec.queue, spec.worker);
        }
    }
}

/* Returns true if @queue is open once one of its jobs has stopped executing. */
static bool opens_after_job(const struct fsm *fsm, uint32_t queue)
{
    enum cause cause = queue_limits_cause(fsm, queue);
    return cause == CAUSE_NONE || cause == CAUSE_QUEUE_LIMIT;
}

/* Reports the jobs that wait only for the job in @slot. */
static void report_dependents(struct forecast *forecast, uint32_t slot)
{
    const struct fsm *fsm = forecast->fsm;
    const struct dependency_table *graph = &fsm->dependencies;
    if (!transition_dependency_has(fsm, slot)) return;
    const struct dependency_group *group =
        dependency_group_at(graph, dependency_table_group(graph, slot));
    for (size_t list = 0; list < DEPENDENTS_FOLLOWERS; list++) {
        uint32_t edge = group->list[list].first;
        for (; edge != SLOT_NONE && forecast->dependents_left > 0; forecast->dependents_left--) {
            const struct job *job = job_at(&fsm->jobs, dependency_edge_at(graph, edge)->dependent);
            bool is_last = (job->waits_for & (job->waits_for - 1)) == 0;
            if (is_last && opens_after_job(fsm, job->queue)) {
                report(forecast, queue_name(&fsm->queues, job->queue), job_worker(job));
            }
            edge = slot_list_next(dependency_edge_links(graph), edge);
        }
    }
}

/* Reports the callback job if @job is the last unfinished member of a closed batch. */
static void report_callback(struct forecast *forecast, const struct job *job)
{
    const struct fsm *fsm = forecast->fsm;
    struct job_spec spec;
    uint32_t slot = (job->flags & JOB_FLAG_MEMBER) != 0 ? transition_batch_of(fsm, job) : SLOT_NONE;
    if (slot == SLOT_NONE) return;
    const struct batch *batch = batch_at(&fsm->batches, slot);
    if (batch->state != BATCH_CLOSED || batch_pending(batch) != 1 || !batch_reserves(batch)) return;
    schedule_job_decode(batch_job(batch), &spec);
    if (starts_at_once(fsm, &spec)) report(forecast, spec.queue, spec.worker);
}

/* Returns true if another job waits for the slot that @job has in its queue. */
static bool frees_queue_slot(const struct fsm *fsm, const struct job *job)
{
    return queue_at(&fsm->queues, job->queue)->settings.executing_max != 0 &&
           queue_side_has_next(queue_side_at(&fsm->queues, job->queue));
}

/* Returns true if another job waits for the slot that @job has in its group. */
static bool frees_group_slot(const struct fsm *fsm, const struct job *job, bool finishes)
{
    if ((job->flags & JOB_FLAG_GROUP) == 0) return false;
    const struct job_group rules = group_rules_of(job);
    return (rules.ordered ? finishes : rules.limit != 0) &&
           waiting_in_group(fsm, job->queue, rules.key) > 0;
}

static void report_lease_end(struct forecast *forecast, const struct kth_id *id, uint64_t token,
                             enum outcome outcome)
{
    const struct fsm *fsm = forecast->fsm;
    uint32_t slot = job_table_find(&fsm->jobs, id);
    if (slot == SLOT_NONE) return;
    const struct job *job = job_at(&fsm->jobs, slot);
    if (job->state != KTH_JOB_EXECUTING || job->token != token) return;
    /* Every failure counts as final here. If the job is retried, that costs one empty claim. */
    bool finishes = outcome == OUTCOME_COMPLETED || outcome == OUTCOME_FAILED;
    bool is_next = frees_queue_slot(fsm, job);
    if ((is_next || outcome == OUTCOME_CLAIMABLE || frees_group_slot(fsm, job, finishes)) &&
        opens_after_job(fsm, job->queue)) {
        /* The jobs of a group tend to have the same task. */
        report(forecast, queue_name(&fsm->queues, job->queue),
               is_next ? slice_of(NULL, 0) : job_worker(job));
    }
    if (outcome == OUTCOME_COMPLETED) report_dependents(forecast, slot);
    if (finishes) report_callback(forecast, job);
}

static void report_completions(struct forecast *forecast, struct command_complete items)
{
    struct finish_item item;
    enum kth_status status;
    while (!forecast->is_stopped && complete_next(&items, &item, &status, NULL)) {
        if (status == KTH_OK) report_lease_end(forecast, &item.id, item.token, OUTCOME_COMPLETED);
    }
}

void fsm_forecast(const struct fsm *fsm, const struct command *command,
                  bool (*on_job)(void *context, struct slice queue, struct slice task),
                  void *context)
{
    struct forecast forecast = {.fsm = fsm,
                                .on_job = on_job,
                                .context = context,
                                .dependents_left = KTH_DEPENDENCY_WORK_MAX};
    switch (command->type) {
    case COMMAND_COMPLETE: report_completions(&forecast, command->complete); break;
    case COMMAND_FAIL:
        report_lease_end(&forecast, &command->fail.id, command->fail.token, OUTCOME_FAILED);
        break;
    case COMMAND_SNOOZE:
        report_lease_end(&forecast, &command->snooze.id, command->snooze.token, OUTCOME_DELAYED);
        break;
    case COMMAND_RELEASE:
        report_lease_end(&forecast, &command->release.id, command->release.token,
                         OUTCOME_CLAIMABLE);
        break;
    default: report_new_jobs(&forecast, command_new_jobs(command)); break;
    }
}

/* Returns how many claimable jobs of @side have no group, up to ESTIMATE_STEPS_MAX. */
static uint32_t count_ungrouped(const struct fsm *fsm, const struct queue_side *side)
{
    uint32_t jobs = 0;
    for (uint32_t i = 0; i < 2 * side->claimable.count && jobs < ESTIMATE_STEPS_MAX; i++) {
        const struct bucket *bucket = &side->claimable.bucket[i / 2];
        uint32_t slot = i % 2 == 0 ? bucket->available.first : bucket->due.first;
        for (; slot != SLOT_NONE && jobs < ESTIMATE_STEPS_MAX; jobs++) {
            slot = slot_list_next(job_state_links(&fsm->jobs), slot);
        }
    }
    return jobs;
}

/* Returns how many jobs the ready groups of @side can start. If that is at least
 * ESTIMATE_STEPS_MAX, the result may be too low. */
static uint32_t count_grouped(const struct fsm *fsm, const struct queue_side *side)
{
    uint32_t jobs = side->groups.ready;
    for (uint32_t i = 0; i < side->groups.turns.count && jobs < ESTIMATE_STEPS_MAX; i++) {
        uint32_t slot = side->groups.turns.bucket[i].available.first;
        for (; slot != SLOT_NONE; slot = slot_list_next(group_turn_links(&fsm->groups), slot)) {
            jobs += group_starts_left(fsm, slot) - 1;
        }
    }
    return jobs;
}

uint64_t fsm_session_tasks(const struct fsm *fsm, const struct kth_id *session)
{
    if (fsm->task_lists.records.used == 0) return 0;
    uint32_t slot = session_table_find(&fsm->sessions, session);
    return slot == SLOT_NONE ? 0 : session_at(&fsm->sessions, slot)->tasks;
}

enum fsm_fit fsm_task_fit(const struct fsm *fsm, struct slice task, uint64_t tasks)
{
    uint32_t list = task_list_find(&fsm->task_lists, tasks);
    if (list == SLOT_NONE) return FSM_FIT_POSSIBLE;
    return task_list_has(&fsm->task_lists, list, task, key_hash_text(task)) ? FSM_FIT_DECLARED
                                                                            : FSM_FIT_UNKNOWN;
}

enum fsm_fit fsm_next_fit(const struct fsm *fsm, struct slice queue, uint64_t tasks)
{
    uint32_t slot = queue_table_find(&fsm->queues, queue);
    if (slot == SLOT_NONE) return FSM_FIT_NO_JOB;
    uint32_t next = backlogs_next_job(fsm, slot, task_list_find(&fsm->task_lists, tasks));
    if (next == SLOT_NONE) return FSM_FIT_NO_JOB;
    if (next != group_turns_next_job(fsm, slot)) {
        bool is_grouped = (job_at(&fsm->jobs, next)->flags & JOB_FLAG_GROUP) != 0;
        if (!is_grouped) return FSM_FIT_POSSIBLE;
    }
    return fsm_task_fit(fsm, job_worker(job_at(&fsm->jobs, next)), tasks);
}

uint32_t fsm_claimable_estimate(const struct fsm *fsm, struct slice queue, uint64_t tasks)
{
    uint32_t slot = queue_table_find(&fsm->queues, queue);
    if (slot == SLOT_NONE || !queue_limits_is_open(fsm, slot)) return 0;
    const struct queue *record = queue_at(&fsm->queues, slot);
    const struct queue_side *side = queue_side_at(&fsm->queues, slot);
    uint32_t jobs = side->counts[KTH_JOB_AVAILABLE];
    uint32_t list = task_list_find(&fsm->task_lists, tasks);
    if (list != SLOT_NONE) {
        uint32_t first = backlogs_first(fsm, slot, list);
        jobs = first == SLOT_NONE ? 0 : backlog_at(&fsm->backlogs, first)->job_count;
        jobs += count_grouped(fsm, side);
    } else if (side->groups.waiting > 0 || jobs < ESTIMATE_STEPS_MAX) {
        jobs = count_ungrouped(fsm, side) + count_grouped(fsm, side);
    }
    uint32_t starts = rate_left(&record->rate, &record->settings, fsm->core.lease_ms);
    if (starts < jobs) jobs = starts;
    if (record->settings.executing_max == 0) return jobs;
    uint32_t slots = record->settings.executing_max - side->counts[KTH_JOB_EXECUTING];
    return slots < jobs ? slots : jobs;
}
