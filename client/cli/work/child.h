/* child.h - Runs a shell command for one job and exchanges data with it, on behalf of the worker.
 *
 * The worker writes the job's arguments to the command's stdin, and captures the start of stdout
 * and the end of stderr. The command's parent is a watchdog process (watchdog.h). Only the thread
 * that started a child may use it. */
#ifndef KTH_CLIENT_CLI_WORK_CHILD_H
#define KTH_CLIENT_CLI_WORK_CHILD_H

#include <kathikon/kathikon.h>
#include <sys/types.h>

/* Bytes kept from the start of stdout. The rest is read and dropped. */
#define CHILD_RESULT_MAX (64u * 1024)
#define CHILD_ERRORS_MAX 2048u /* Bytes kept from the end of stderr. */
#define CHILD_REASON_MAX (CHILD_ERRORS_MAX + 128u)
#define CHILD_PIECE      (64u * 1024) /* The capacity of a pipe. */

struct child {
    const struct kth_claimed *job;
    pid_t pid; /* Also the command's session id and process group id. */
    /* Socket to the watchdog. This descriptor and the three pipes below are -1 once closed. */
    int watchdog;
    int in;
    int out;
    int err;
    int wait_status;         /* The waitpid() status, once the command has exited. */
    uint64_t lease_until_ms; /* The end of the lease, as the watchdog knows it. */
    size_t args_sent;
    uint64_t output_size; /* If this exceeds CHILD_RESULT_MAX, `result` is incomplete. */
    size_t errors_size;
    bool errors_cut;
    bool has_expired; /* The watchdog killed the command at the end of the lease. */
    char result[CHILD_RESULT_MAX];
    char errors[CHILD_ERRORS_MAX];
    char piece[CHILD_PIECE]; /* Read buffer. */
};

/* Runs @command with /bin/sh -c. The caller owns @job and must keep it alive. For @crash_report,
 * see struct watchdog_options. Returns NULL and sets errno on failure. */
struct child *child_start(const char *command, char *const *crash_report,
                          const struct kth_claimed *job, uint64_t lease_until_ms);

/* Transfers pending input and output, waiting at most @ms. Returns true once the command and its
 * descendants have exited and the output has been read.
 *
 * @lease_until_ms is the current end of the lease, on the clock of os_now_ms(). The watchdog kills
 * the command then, even if the worker is frozen. */
bool child_serve(struct child *child, uint64_t lease_until_ms, int ms);

/* Sends a signal to every process in the command's session. */
void child_signal(const struct child *child, int number);

/* Returns false if the command ignores SIGTERM or has exited, so that no stop can reach it. */
bool child_notices_sigterm(const struct child *child);

/* Kills any remaining processes and frees @child, which may be NULL. */
void child_free(struct child *child);

/* Writes the exit status and the end of stderr to @reason, as in "exit code 7: no such file".
 * Invalid UTF-8 becomes question marks, as do all control characters except newline and tab.
 * Returns a pointer into @reason, at the last line of the stderr text. */
const char *child_reason(const struct child *child, char reason[CHILD_REASON_MAX]);

#endif
