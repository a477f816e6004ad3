#include "node/metrics/task_metrics.h"

const uint32_t metric_time_limits_ms[METRIC_TIME_LIMITS] = {25,    100,   300,    1000,   3000,
                                                            10000, 30000, 120000, 600000, 3600000};

void metric_times_add(struct metric_times *times, uint64_t ms)
{
    uint32_t at = 0;
    while (at < METRIC_TIME_LIMITS && ms > metric_time_limits_ms[at]) {
        at++;
    }
    times->counts[at]++;
    times->total_ms += ms;
}
