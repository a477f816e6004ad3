/* keeper.h - the process between a worker and one command. It owns the command: what that has started ends with it, and
 * all of it ends with the worker, however the worker ends.
 *
 * The command leads a session of its own, so it has no terminal, and no signal meant for the worker reaches it. What
 * belongs to that session, in whichever process group, is the command's; who calls setsid(2) leaves it, and lives on.
 * The keeper adopts the orphans of all of them (PR_SET_CHILD_SUBREAPER), and reaps them. */
#ifndef KTH_CLIENT_CLI_WORK_KEEPER_H
#define KTH_CLIENT_CLI_WORK_KEEPER_H

#include <stdint.h>

/* What a keeper says on its socket, a packet each. */
enum keeper_says {
    KEEPER_FAILED = 1, /* value: errno; there is no command */
    KEEPER_STARTED,    /* value: the command's process, session and group */
    KEEPER_ENDED,      /* value: how, as waitpid() gives it; all that it started is dead */
};

struct keeper_word {
    int says;
    int value;
};

struct keeper_order {
    const char *command; /* for /bin/sh -c */
    /* This program's arguments with which it fails the job, in the command's environment: run when the worker is gone, and all
     * that the command started is dead. */
    char *const *crash_report;
    char **environment;
    int standard[3]; /* the command's stdin, stdout and stderr; all descriptors here are above 2 */
    /* Of packets: takes an int, the number of a signal, or 0: the job's lease holds. Closed, or silent for as long as a
     * lease, it ends the command: the worker is gone, or was stopped while somebody else got the job. */
    int socket;
    uint32_t lease_ms;
};

/* In a child that was forked with all signals blocked, also by a process of several threads: calls only what is
 * async-signal-safe. */
_Noreturn void keeper_run(const struct keeper_order *order);

/* This process is one: who kills all that is called kathikon, or has it in its command line, does not mean it. */
void keeper_take_name(void);

#endif
