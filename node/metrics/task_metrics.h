/* task_metrics.h - The Prometheus histograms of one task's run time and waiting time. */
#ifndef KTH_NODE_METRICS_TASK_METRICS_H
#define KTH_NODE_METRICS_TASK_METRICS_H

#include "raft_fsm/base/bytes.h"

#define METRICS_TASKS_MAX  400u
#define METRIC_TIME_LIMITS 10u

/* The upper bounds of the buckets, in ascending order. */
extern const uint32_t metric_time_limits_ms[METRIC_TIME_LIMITS];

struct metric_times {
    uint64_t counts[METRIC_TIME_LIMITS + 1]; /* The last bucket has no upper bound. */
    uint64_t total_ms;
};

struct metric_task {
    struct slice name; /* Empty for the sum of the tasks beyond METRICS_TASKS_MAX. */
    struct metric_times runs;
    struct metric_times waits;
    uint64_t failed;
};

void metric_times_add(struct metric_times *times, uint64_t ms);

#endif
