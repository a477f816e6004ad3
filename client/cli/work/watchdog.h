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
    WATCHDOG_EXPIRED, /* Like WATCHDOG_ENDED, but the command was killed because its lease ended. */
};

struct watchdog_message {
    int event;
    int value;
};

/* A packet from the worker to the watchdog. */
struct watchdog_request {
    uint64_t lease_until_ms; /* When the lease ends, on the clock of os_now_ms(). */
    int64_t signal;          /* The signal to forward, or 0. */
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
    /* A packet socket to the worker. The descriptor must be greater than 2. The watchdog kills the
     * command if the socket closes. It also kills the command when the lease ends, because another
     * worker can then claim the job. */
    int socket;
    uint64_t lease_until_ms;
};

/* Runs the watchdog. Call this in a child that was forked with all signals blocked. It uses only
 * async-signal-safe functions, so the parent may be multithreaded. */
[[noreturn]] void watchdog_run(const struct watchdog_options *options);

/* Renames this process to "job-keeper", so that the watchdog survives if a user kills all processes
 * named kathikon. */
void watchdog_set_name(void);

#endif
