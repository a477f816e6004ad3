/* Simulated workers. Each one polls for jobs, and its watchdog renews its session. Every tenth
 * worker first claims one job from the queue "held", and keeps that lease. A busy worker polls
 * the queue "busy", and runs its jobs one at a time. Each completion carries the next claim. */
#ifndef KTH_TESTS_BENCH_FLEET_WORKERS_H
#define KTH_TESTS_BENCH_FLEET_WORKERS_H

#include "tests/bench/fleet/transport.h"

#define WORKERS_MAX 2000 /* Per process, because of the limit on open files. */

/* Creates the workers with the numbers from `first`, which start evenly during `ramp_ms`. The
 * numbers up to `last_busy` are those of busy workers. */
void workers_start(int first, int count, int last_busy, int64_t ramp_ms, enum survey_mode mode);
void workers_run_timers(void);
/* Prints the counters as a line of JSON. A worker is `renewed` if a heartbeat that it began after
 * `since_ms` has succeeded, and `served` if its polls have succeeded for two whole periods. It is
 * `working` if a completion that it began after `since_ms` has succeeded, and `direct` if the
 * response to its latest completion had an invitation. */
void workers_print(int64_t since_ms);

#endif
