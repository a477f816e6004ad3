/* child.h - The worker's side of a command that runs for one job.
 *
 * The worker writes the job's arguments to the command's stdin, and captures the start of stdout
 * and the end of stderr. The command's parent is a watchdog process (watchdog.h). Only the thread
 * that started a child may use it. */
#ifndef KTH_CLIENT_CLI_WORK_CHILD_H
#define KTH_CLIENT_CLI_WORK_CHILD_H

#include <kathikon/kathikon.h>
#include <sys/types.h>

#define CHILD_RESULT_MAX (64u * 1024) /* Further stdout output is read and dropped. */
#define CHILD_ERRORS_MAX 2048u        /* Bytes kept from the end of stderr. */
#define CHILD_REASON_MAX (CHILD_ERRORS_MAX + 128u)
#define CHILD_PIECE      (64u * 1024) /* The capacity of a pipe. */

struct child {
    const struct kth_claimed *job;
    pid_t pid;    /* Also the command's session id and process group id. */
    int watchdog; /* Socket to the watchdog. This and the next three are -1 once closed. */
    int in;
    int out;
    int err;
    int wait_status;          /* The waitpid() status, once the command has exited. */
    uint64_t heartbeat_at_ms; /* When the last heartbeat was sent to the watchdog. */
    size_t args_sent;
    size_t result_size;
    size_t errors_size;
    bool result_cut; /* The output was truncated. */
    bool errors_cut;
    char result[CHILD_RESULT_MAX];
    char errors[CHILD_ERRORS_MAX];
    char piece[CHILD_PIECE]; /* Read buffer. */
};

/* Runs @command with /bin/sh -c. The caller owns @job and must keep it alive. For @crash_report,
 * see struct watchdog_options. Returns NULL and sets errno on failure. */
struct child *child_start(const char *command, char *const *crash_report,
                          const struct kth_claimed *job);

/* Transfers pending input and output, waiting at most @ms. Returns true once the command and its
 * descendants have exited and the output has been read.
 *
 * Each call also serves as a heartbeat: the watchdog kills the command if there is no call for a
 * whole lease period. Call this only while the lease is valid, or after signaling the command. */
bool child_serve(struct child *child, int ms);

/* Sends a signal to every process in the command's session. */
void child_signal(const struct child *child, int number);

/* Kills any remaining processes and frees @child, which may be NULL. */
void child_free(struct child *child);

/* Writes the exit status and the end of stderr to @reason, as in "exit code 7: no such file".
 * Invalid UTF-8 and control characters other than newline and tab become question marks. Returns a
 * pointer to the last line of the stderr text within @reason. */
const char *child_reason(const struct child *child, char reason[CHILD_REASON_MAX]);

#endif
