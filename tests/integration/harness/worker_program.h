/* worker_program.h - a worker in a process of its own, for tests that kill, pause and stop it.
 *
 * The test program starts itself again for it: its main() hands over to worker_program() when it is called
 * with WORKER_PROGRAM. What handlers do stands in their process's log, a line each. Jobs name what shall
 * happen: "quick" completes with "done"; "slow" works as many ms as its args say, and stops when its job is
 * lost; "limited" likewise, but may take 300 ms; "leave" ends its thread; "crash" ends the process;
 * "until_term" works until the process gets SIGTERM. */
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
