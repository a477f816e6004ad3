/* task_queries.h - The query for the run times and failures of each task. Included by command.h.
 *
 * The node that receives QUERY_TASKS responds from its memory (see node/history/task_report.h). */
#ifndef KTH_RAFT_FSM_COMMAND_QUERIES_TASK_QUERIES_H
#define KTH_RAFT_FSM_COMMAND_QUERIES_TASK_QUERIES_H

#include "raft_fsm/base/buffer.h"

#define TASKS_PERIOD_MS_MIN     60000u
#define TASKS_PERIOD_MS_DEFAULT 3600000u
#define TASKS_PERIOD_MS_MAX     86400000u

struct query_tasks {
    uint32_t period_ms;  /* Rounded up to minutes, or to hours if it is longer than an hour. */
    struct slice queue;  /* Empty for all visible queues. */
    struct slice worker; /* Empty for all tasks. */
};
#define FIELDS_query_tasks(F) F(u32, period_ms), F(slice16, queue), F(slice16, worker)

/* The start of the result. Two lists follow, each with a u16 count. The first has a task_row for each
 * task. If the query names a task, the second has the task_runs of each step of both periods. */
struct tasks_head {
    uint64_t from_ms;  /* The start of the current period. */
    uint64_t until_ms; /* The current time, which is in the last step of that period. */
    uint64_t known_ms; /* The node knows of no runs before this time. */
    uint32_t period_ms;
    uint32_t step_ms;
    uint32_t tasks_max; /* The number of tasks that can have their own row. */
    bool is_complete;   /* False if runs were left out because their queue is not recorded. */
};
#define FIELDS_tasks_head(F)                                                                 \
    F(u64, from_ms), F(u64, until_ms), F(u64, known_ms), F(u32, period_ms), F(u32, step_ms), \
        F(u32, tasks_max), F(flag, is_complete)

/* A summary of runs, which are attempts that have completed or failed. */
struct task_runs {
    uint64_t runs;
    uint64_t failed;
    uint32_t p50_ms; /* Both percentiles of the run time are 0 if there are no runs. */
    uint32_t p99_ms;
};
#define FIELDS_task_runs(F) F(u64, runs), F(u64, failed), F(u32, p50_ms), F(u32, p99_ms)

struct task_row {
    struct slice worker; /* Empty for the sum of the tasks beyond tasks_max. */
    struct task_runs current;
    struct task_runs previous;
    uint32_t usual_ms; /* The median run time of the last day, without a current slowdown. */
    uint32_t slow_ms;  /* The median of the latest runs during a slowdown, and otherwise 0. */
};
#define FIELDS_task_row(F)                                                                    \
    F(slice16, worker), F(u64, current.runs), F(u64, current.failed), F(u32, current.p50_ms), \
        F(u32, current.p99_ms), F(u64, previous.runs), F(u64, previous.failed),               \
        F(u32, previous.p50_ms), F(u32, previous.p99_ms), F(u32, usual_ms), F(u32, slow_ms)

void tasks_head_encode(struct buffer *to, const struct tasks_head *it);
bool tasks_head_next(struct reader *from, struct tasks_head *row_out);
void task_runs_encode(struct buffer *to, const struct task_runs *it);
bool task_runs_next(struct reader *from, struct task_runs *row_out);
void task_row_encode(struct buffer *to, const struct task_row *it);
bool task_row_next(struct reader *from, struct task_row *row_out);

#endif
