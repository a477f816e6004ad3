/* worker_program.h - A worker in a separate process, for tests that kill, pause or stop it.
 *
 * The test program executes itself with WORKER_PROGRAM, and its main() then calls
 * worker_program(). Handlers write one log line per action. The task name selects the behavior:
 *
 *   quick        completes with "done"
 *   slow         runs for the milliseconds in its args, or until it loses the job
 *   limited      the same, with a time limit of 300 ms
 *   leave        exits its thread
 *   crash        exits the process
 *   until_term   runs until the process receives SIGTERM */
#ifndef KTH_TESTS_INTEGRATION_HARNESS_WORKER_PROGRAM_H
#define KTH_TESTS_INTEGRATION_HARNESS_WORKER_PROGRAM_H

#include "tests/integration/harness/process.h"

#define WORKER_PROGRAM "--worker"

struct worker_setting {
    const char *nodes;
    const char *queues; /* "a,b", or "a=3,b=1" with weights */
    unsigned concurrency;
    unsigned grace_ms;
    const char *name; /* NULL: the program's */
    /* A doomed worker takes the shortest leases and never finishes a "slow" job. It logs "holds",
     * then "lost". If its log shows that another worker began the job first, it logs "overlap". */
    bool is_doomed;
};

/* Starts it; its log is @log. */
void worker_start(struct process *process, const struct worker_setting *setting, const char *log);

/* What main() returns for these arguments. */
int worker_program(int argc, char **argv);

#endif
