/* i23_no_crash.c - I23: no assertion failure, signal, sanitizer report or leak occurs. Each seed
 * runs in a separate process. */
#include <stdio.h>
#include <sys/wait.h>

#include "tests/sim/check/check.h"

bool check_i23_no_crash(int wait_status, bool reported, char *fault, size_t fault_size)
{
    bool killed = WIFSIGNALED(wait_status);
    if (reported && wait_status == 0) return true;
    (void)snprintf(fault, fault_size, "I23: the program ended with %s %d",
                   killed ? "signal" : "code",
                   killed ? WTERMSIG(wait_status) : WEXITSTATUS(wait_status));
    return false;
}
