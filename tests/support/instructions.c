#include "tests/support/instructions.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ptrace.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/support/sanitizers.h"

[[noreturn]] static void die(const char *what)
{
    perror(what);
    abort();
}

/* Waits for the copy's next stop. False: it has ended. */
static bool wait_stop(pid_t pid, int *signal_out)
{
    int status = 0;
    if (waitpid(pid, &status, 0) != pid) die("instructions: waitpid");
    if (WIFSTOPPED(status)) {
        *signal_out = WSTOPSIG(status);
        return true;
    }
    if (!WIFEXITED(status) || WEXITSTATUS(status) != 0) {
        (void)fprintf(stderr, "instructions: the copy did not come to its end\n");
        abort();
    }
    return false;
}

uint64_t instructions_of(void (*run)(void *context), void *context, uint64_t count_max)
{
    int stopped_by = 0;
    pid_t pid = fork();
    if (pid < 0) die("instructions: fork");
    if (pid == 0) {
        valgrind_ignore_leaks_of_child();
        if (ptrace(PTRACE_TRACEME, 0, NULL, NULL) != 0) die("instructions: ptrace");
        (void)raise(SIGSTOP);
        run(context);
        _exit(0);
    }
    if (!wait_stop(pid, &stopped_by)) die("instructions: it was not stopped");
    if (SANITIZED) {
        if (ptrace(PTRACE_DETACH, pid, NULL, 0) != 0) die("instructions: ptrace");
        if (wait_stop(pid, &stopped_by)) die("instructions: it was stopped");
        return 0;
    }
    for (uint64_t count = 0; count < count_max; count++) {
        /* Other signals than that of the step are the program's own. */
        int own = stopped_by == SIGTRAP || stopped_by == SIGSTOP ? 0 : stopped_by;
        if (ptrace(PTRACE_SINGLESTEP, pid, NULL, own) != 0) die("instructions: ptrace");
        if (!wait_stop(pid, &stopped_by)) return count;
    }
    (void)kill(pid, SIGKILL);
    (void)waitpid(pid, NULL, 0);
    return count_max;
}
