#include "node/history/task_table.h"

#include <stdlib.h>

#include "raft_fsm/base/containers/key_hash.h"
#include "raft_fsm/command/command.h"

static const struct slice unnamed = {(const uint8_t *)"", 0};

static bool is_series_of(const struct task_series *series, struct slice worker, struct slice queue)
{
    return slice_equal(series->totals.name, worker) && slice_equal(series->queue, queue);
}

/* Returns the link that points to a series, or the NULL link at the end of its hash chain. */
static struct task_series **link_of(struct task_table *table, struct slice worker,
                                    struct slice queue)
{
    uint64_t hash = key_hash_text(worker) * 31 + key_hash_text(queue);
    struct task_series **link = &table->chains[hash % TASK_CHAINS];
    while (*link != NULL && !is_series_of(*link, worker, queue)) {
        link = &(*link)->chain;
    }
    return link;
}

static struct task_series *series_new(struct task_table *table, struct slice worker,
                                      struct slice queue)
{
    struct task_series *series = calloc(1, sizeof(*series) + worker.size + queue.size);
    if (series == NULL) return NULL;
    memcpy(series->names, worker.data, worker.size);
    memcpy(series->names + worker.size, queue.data, queue.size);
    series->totals.name = slice_of(series->names, worker.size);
    series->queue = slice_of(series->names + worker.size, queue.size);
    series->task = series;
    *link_of(table, worker, queue) = series;
    return series;
}

static void series_free(struct task_table *table, struct task_series *series)
{
    *link_of(table, series->totals.name, series->queue) = series->chain;
    for (uint32_t i = 0; i < TASK_MINUTES; i++) {
        free(series->minutes[i]);
    }
    for (uint32_t i = 0; i < TASK_HOURS; i++) {
        free(series->hours[i]);
    }
    free(series);
}

/* Finds or adds the task that counts the runs of @worker. Returns NULL if an allocation fails. */
static struct task_series *task_of(struct task_table *table, struct slice worker)
{
    struct task_series *task = *link_of(table, worker, unnamed);
    if (task == NULL && table->named_count == TASKS_MAX) {
        worker = unnamed;
        task = *link_of(table, worker, unnamed);
    }
    if (task != NULL) return task;
    task = series_new(table, worker, unnamed);
    if (task == NULL) return NULL;
    if (worker.size > 0) table->named_count++;
    uint32_t at = table->count++;
    for (; at > 0 && slice_compare(table->tasks[at - 1]->totals.name, worker) > 0; at--) {
        table->tasks[at] = table->tasks[at - 1];
    }
    table->tasks[at] = task;
    return task;
}

static struct task_series *series_of(struct task_table *table, struct slice worker,
                                     struct slice queue)
{
    if (table->last != NULL && is_series_of(table->last, worker, queue)) return table->last;
    struct task_series *series = *link_of(table, worker, queue);
    if (series != NULL) return series;
    struct task_series *task = task_of(table, worker);
    if (task == NULL) return NULL;
    if (task->totals.name.size == 0) series = *link_of(table, unnamed, queue);
    if (series != NULL) return series;
    if (table->pair_count < TASK_PAIRS_MAX) series = series_new(table, task->totals.name, queue);
    if (series == NULL) return task;
    table->pair_count++;
    series->task = task;
    series->sibling = task->sibling;
    task->sibling = series;
    return series;
}

void task_table_record(struct task_table *table, const struct fsm_transition *move, uint32_t times,
                       bool is_new)
{
    const struct slice name = move->label.size > 0 ? move->label : move->worker;
    struct task_series *series = table->last = series_of(table, name, move->queue);
    if (series == NULL) return;
    if (table->known_ms == 0 || move->at_ms < table->known_ms) table->known_ms = move->at_ms;
    series->used_ms = series->task->used_ms = table->latest_ms = move->at_ms;
    struct metric_task *totals = &series->task->totals;
    uint64_t ms = move->at_ms > move->since_ms ? move->at_ms - move->since_ms : 0;
    bool is_claim = move->event == KTH_EVENT_CLAIMED;
    for (uint32_t i = 0; is_new && i < times; i++) {
        metric_times_add(is_claim ? &totals->waits : &totals->runs, ms);
    }
    if (is_claim) return;
    const struct run run = {.ms = ms < RUN_MS_MAX ? (uint32_t)ms : RUN_MS_MAX,
                            .count = times,
                            .has_failed = move->event != KTH_EVENT_COMPLETED};
    uint32_t minute = (uint32_t)(move->at_ms / TASK_MINUTE_MS);
    uint32_t hour = (uint32_t)(move->at_ms / TASK_HOUR_MS);
    run_sample_add(&series->minutes[minute % TASK_MINUTES], minute, run);
    run_sample_add(&series->hours[hour % TASK_HOURS], hour, run);
    if (is_new && run.has_failed) totals->failed += times;
}

static bool has_expired(const struct task_series *series, uint64_t wall_ms)
{
    return series->used_ms + (uint64_t)TASK_HOURS * TASK_HOUR_MS < wall_ms;
}

static void expire_queues(struct task_table *table, struct task_series *task, uint64_t wall_ms)
{
    for (struct task_series **link = &task->sibling; *link != NULL;) {
        struct task_series *series = *link;
        if (has_expired(series, wall_ms)) {
            *link = series->sibling;
            table->pair_count--;
            series_free(table, series);
        } else {
            link = &series->sibling;
        }
    }
}

void task_table_expire(struct task_table *table, uint64_t wall_ms)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < table->count; i++) {
        struct task_series *task = table->tasks[i];
        expire_queues(table, task, wall_ms);
        if (task->sibling != NULL || !has_expired(task, wall_ms)) {
            table->tasks[kept++] = task;
            continue;
        }
        if (task->totals.name.size > 0) table->named_count--;
        series_free(table, task);
    }
    table->count = kept;
    table->last = NULL;
}

void task_table_clear(struct task_table *table)
{
    task_table_expire(table, UINT64_MAX);
    table->known_ms = 0;
}
