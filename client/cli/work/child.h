/* child.h - one command run for one job, as the worker sees it: arguments on its stdin, its output and the end of its
 * errors kept within bounds. The process in between is its keeper (keeper.h).
 *
 * Used by the thread that started it; several threads have one each. */
#ifndef KTH_CLIENT_CLI_WORK_CHILD_H
#define KTH_CLIENT_CLI_WORK_CHILD_H

#include <kathikon/kathikon.h>
#include <sys/types.h>

#define CHILD_RESULT_MAX (64u * 1024) /* of stdout; what is over is read and thrown away */
#define CHILD_ERRORS_MAX 2048u        /* the end of stderr */
#define CHILD_REASON_MAX (CHILD_ERRORS_MAX + 128u)
#define CHILD_PIECE      (64u * 1024) /* as much as a pipe holds */

struct child {
    const struct kth_claimed *job;
    pid_t pid;  /* its session and group too */
    int keeper; /* the socket to it; -1: closed, like the next three */
    int in;
    int out;
    int err;
    int how;             /* once it has ended: as waitpid() gives it */
    uint64_t held_at_ms; /* the keeper was told that the lease holds */
    size_t args_sent;
    size_t result_size;
    size_t errors_size;
    bool result_cut; /* there was more */
    bool errors_cut;
    char result[CHILD_RESULT_MAX];
    char errors[CHILD_ERRORS_MAX];
    char piece[CHILD_PIECE]; /* that is read just now */
};

/* Runs @command with /bin/sh -c. @job stays the caller's, and there. @crash_report: as in struct keeper_order. NULL: errno
 * says why. */
struct child *child_start(const char *command, char *const *crash_report,
                          const struct kth_claimed *job);

/* Feeds and reads, or waits for something to do for @ms at most. Requires: the lease holds, or it was signalled; who
 * does not call this for as long as a lease finds it killed. True: it has ended with all that it started, and its
 * output was read. */
bool child_serve(struct child *child, int ms);

/* Signals all that belongs to it. */
void child_signal(const struct child *child, int number);

/* What still runs is killed. NULL is fine. */
void child_free(struct child *child);

/* How it ended, and what it said last: "exit code 7: no such file". UTF-8; what is none, and control characters but line
 * feed and tab, are question marks. Returns where the last line of its words begins, behind how it ended. */
const char *child_reason(const struct child *child, char reason[CHILD_REASON_MAX]);

#endif
