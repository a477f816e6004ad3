/* suite.h - Runs the user's test command, and ends every process that it leaves behind.
 *
 * The command stays in the sandbox's process group, so it can use the terminal. Its parent is a
 * supervisor process in another group, which adopts orphans. When the command exits or the sandbox
 * dies, the supervisor kills all of its descendants. */
#ifndef KTH_CLIENT_CLI_SANDBOX_SUITE_H
#define KTH_CLIENT_CLI_SANDBOX_SUITE_H

#include <signal.h>
#include <sys/resource.h>

#include "client/cli/sandbox/report.h"

struct suite {
    char **argv;
    char **environment;
    struct rlimit files;
    /* The supervisor's pid, or 0. The supervisor passes this process's signals to the command. */
    volatile sig_atomic_t supervisor;
    int exit_code; /* As in a shell: 128 plus a signal, or 126 or 127 if the command cannot run. */
};

/* Saves the command, and the environment and limits before the sandbox changes them. */
void suite_init(struct suite *suite, int argc, char *const *argv);

/* Kills the command if it is still running, and waits for the supervisor. */
void suite_release(struct suite *suite);

/* Starts the command. Returns false, with errno set, if no process can be created. */
bool suite_start(struct suite *suite, const struct report_addresses *addresses);

/* Returns true and sets `exit_code` once the started command and its descendants are gone. */
bool suite_has_exited(struct suite *suite);

#endif
