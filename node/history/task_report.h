/* task_report.h - Answers QUERY_TASKS, and decides which tasks have become slow. */
#ifndef KTH_NODE_HISTORY_TASK_REPORT_H
#define KTH_NODE_HISTORY_TASK_REPORT_H

#include "node/history/task_table.h"

/* Appends the result body for @query. The result covers only the queues that @visible allows, and
 * NULL allows all queues. */
void task_report_put(const struct task_table *table, const struct query_tasks *query,
                     const struct fsm_visibility *visible, uint64_t wall_ms, struct buffer *to);

#endif
