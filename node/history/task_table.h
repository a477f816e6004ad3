/* task_table.h - Records the runs of each task: two hours by the minute, and two days by the hour.
 *
 * A task has one series for each of its queues, because a user may see only some queues. Beyond
 * TASK_PAIRS_MAX such series, runs go to the task's series with an empty queue name. Beyond TASKS_MAX
 * tasks, they go to the task with an empty name. A series is freed after two days without activity.
 *
 * All memory is allocated on demand. A series takes 2 KB, and 32 to 450 bytes for each of its 168
 * steps that has runs. Loop thread only. */
#ifndef KTH_NODE_HISTORY_TASK_TABLE_H
#define KTH_NODE_HISTORY_TASK_TABLE_H

#include "node/history/run_times.h"
#include "node/metrics/task_metrics.h"
#include "raft_fsm/fsm.h"

#define TASKS_MAX      METRICS_TASKS_MAX
#define TASK_PAIRS_MAX 600u
#define TASK_CHAINS    512u
#define TASK_MINUTE_MS 60000u
#define TASK_HOUR_MS   3600000u
#define TASK_MINUTES   120u
#define TASK_HOURS     48u

struct task_series {
    struct task_series *chain;   /* The next series in the hash chain. */
    struct task_series *task;    /* The task's first series, which has an empty queue name. */
    struct task_series *sibling; /* The task's next series. */
    struct slice queue;
    uint64_t used_ms;
    struct metric_task totals; /* Has the task's name. Only the first series counts here. */
    struct run_sample *minutes[TASK_MINUTES];
    struct run_sample *hours[TASK_HOURS];
    uint8_t names[];
};

struct task_table {     /* Zeroed memory is an empty table. */
    uint64_t known_ms;  /* The table has all runs since this time, which is 0 until it is known. */
    uint64_t latest_ms; /* The time of the latest transition. */
    uint32_t pair_count;
    uint32_t named_count; /* Excludes the task with an empty name. */
    uint32_t count;
    struct task_series *tasks[TASKS_MAX + 1]; /* Sorted by name. */
    struct task_series *chains[TASK_CHAINS];
    struct task_series *last; /* The result of the last lookup, which is checked first. */
};

/* Frees all series, which leaves an empty table. */
void task_table_clear(struct task_table *table);

/* Records a claim or the end of a run @times times. Only if @is_new, also adds to the totals. */
void task_table_record(struct task_table *table, const struct fsm_transition *move, uint32_t times,
                       bool is_new);

/* Frees the series that have been unused for two days. */
void task_table_expire(struct task_table *table, uint64_t wall_ms);

#endif
