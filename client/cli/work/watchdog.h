/* watchdog.h - The watchdog process between a worker and one job command.
 *
 * The watchdog kills the command's descendants when the command exits. It also kills the command
 * and its descendants when the worker dies, even by SIGKILL.
 *
 * The command runs in a new session, so it has no terminal and does not receive signals meant for
 * the worker. Every process in that session counts as part of the command, whatever its process
 * group. A process that calls setsid(2) leaves the session and survives. The watchdog adopts and
 * reaps all orphans (PR_SET_CHILD_SUBREAPER). */
#ifndef KTH_CLIENT_CLI_WORK_WATCHDOG_H
#define KTH_CLIENT_CLI_WORK_WATCHDOG_H

#include <stdint.h>

/* The messages that the watchdog sends to the worker, one per packet. */
enum watchdog_event {
    WATCHDOG_FAILED = 1, /* The command did not start. The value is errno. */
    /* The command has started. The value is its pid, which is also its session id and process group
     * id. */
    WATCHDOG_STARTED,
    /* Every process in the command's session has exited. The value is the command's waitpid()
     * status. */
    WATCHDOG_ENDED,
};

struct watchdog_message {
    int event;
    int value;
};

struct watchdog_options {
    const char *command; /* Passed to /bin/sh -c. */
    /* The argv for the crash report. If the worker dies, the watchdog kills the command's session.
     * The watchdog then executes the CLI with these arguments and the command's environment, and
     * the CLI fails the job. */
    char *const *crash_report;
    char **environment;
    /* Descriptors for the command's stdin, stdout and stderr. Each must be greater than 2. */
    int standard[3];
    /* A packet socket to the worker. The descriptor must be greater than 2. Each incoming packet is
     * an int: a signal to forward, or 0 as a heartbeat. The watchdog kills the command if the
     * socket closes. It also kills the command if no packet arrives for a whole lease period,
     * because another worker may have claimed the job by then. */
    int socket;
    uint32_t lease_ms;
};

/* Runs the watchdog. Call this in a child that was forked with all signals blocked. It uses only
 * async-signal-safe functions, so the parent may be multithreaded. */
_Noreturn void watchdog_run(const struct watchdog_options *options);

/* Renames this process to "job-keeper", so that the watchdog survives if a user kills all processes
 * named kathikon. */
void watchdog_set_name(void);

#endif
