#include "client/cli/sandbox/suite.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/cli/cli.h"
#include "client/cli/output.h"
#include "client/lib/core/spawn.h"

#define ABORT_SIGNAL SIGALRM /* Makes the supervisor kill the command. */

/* NOLINTBEGIN(concurrency-mt-unsafe): a forked child has one thread */

static int exit_code_of(int how)
{
    return WIFSIGNALED(how) ? 128 + WTERMSIG(how) : WEXITSTATUS(how);
}

/* Replaces the settings of any other cluster, and keeps the others, such as KATHIKON_TIMEOUT. */
static bool environment_set(const struct report_addresses *addresses)
{
    static const char *const foreign[] = {
        "KATHIKON_TOKEN",    "KATHIKON_TOKEN_FILE", "KATHIKON_USER_TOKEN", "KATHIKON_TLS_CA",
        "KATHIKON_TLS_CERT", "KATHIKON_TLS_KEY",    "KATHIKON_SPOOL",
    };
    for (size_t i = 0; i < sizeof(foreign) / sizeof(foreign[0]); i++) {
        (void)unsetenv(foreign[i]);
    }
    return setenv("KATHIKON_CONFIG", "/dev/null", 1) == 0 && /* It can name a token file. */
           setenv("KATHIKON_NODES", addresses->nodes, 1) == 0 &&
           setenv("KATHIKON_URL", addresses->url, 1) == 0 &&
           setenv("KATHIKON_SANDBOX", addresses->control, 1) == 0;
}

[[noreturn]] static void start_fail(const struct suite *suite)
{
    int code = errno;
    cli_message("cannot run %s: %s", suite->argv[0], strerror(code));
    _exit(code == ENOENT ? 127 : 126);
}

[[noreturn]] static void command_exec(const struct suite *suite,
                                      const struct report_addresses *addresses,
                                      const sigset_t *mask)
{
    for (int number = 1; number < SIGRTMIN; number++) {
        /* The sandbox's handlers must not consume a pending signal. */
        if (signal(number, SIG_DFL) == SIG_IGN && number != SIGPIPE) (void)signal(number, SIG_IGN);
    }
    (void)sigprocmask(SIG_SETMASK, mask, NULL);
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)setrlimit(RLIMIT_NOFILE, &suite->files);
    environ = suite->environment;
    if (environment_set(addresses)) (void)execvp(suite->argv[0], suite->argv);
    start_fail(suite);
}

/* Kills and reaps children, whose own children are then adopted. Returns false if none was left. */
static bool children_kill(void)
{
    char list[4096] = "";
    bool has_reaped = false;
    int fd = open("/proc/thread-self/children", O_RDONLY | O_CLOEXEC);
    if (fd < 0) return false;
    bool is_read = read(fd, list, sizeof(list) - 1) > 0;
    (void)close(fd);
    for (char *at = list; is_read;) {
        pid_t pid = (pid_t)strtol(at, &at, 10);
        if (pid <= 0) break;
        /* This fails for a pid that is truncated or belongs to another PID namespace. */
        pid_t reaped = waitpid(pid, NULL, WNOHANG);
        if (reaped == 0 && kill(pid, SIGKILL) == 0) reaped = waitpid(pid, NULL, 0);
        if (reaped > 0) has_reaped = true;
    }
    return has_reaped;
}

/* Passes on the signals of @parent until @command exits, and returns its exit code. */
static int command_await(pid_t command, pid_t parent, const sigset_t *blocked)
{
    for (;;) {
        siginfo_t info;
        int how = 0;
        pid_t pid = waitpid(-1, &how, WNOHANG);
        if (pid == command) return exit_code_of(how);
        if (pid > 0) continue;
        int number = sigwaitinfo(blocked, &info);
        if (number == ABORT_SIGNAL) {
            (void)kill(command, SIGKILL);
        } else if (number > 0 && info.si_pid == parent) {
            (void)kill(command, number);
        }
    }
}

bool suite_start(struct suite *suite, const struct report_addresses *addresses)
{
    sigset_t all;
    sigset_t mask;
    pid_t parent = getpid();
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_BLOCK, &all, &mask);
    pid_t supervisor = fork();
    if (supervisor != 0) {
        if (supervisor > 0) suite->supervisor = supervisor;
        (void)pthread_sigmask(SIG_SETMASK, &mask, NULL);
        return supervisor > 0;
    }
    if (prctl(PR_SET_PDEATHSIG, ABORT_SIGNAL) != 0 || getppid() != parent) _exit(126);
    (void)prctl(PR_SET_CHILD_SUBREAPER, 1);
    pid_t command = fork();
    if (command < 0) start_fail(suite);
    if (command == 0) command_exec(suite, addresses, &mask);
    (void)setpgid(0, 0);
    closefrom(0);
    int code = command_await(command, parent, &all);
    while (children_kill()) {
    }
    _exit(code);
}

/* NOLINTEND(concurrency-mt-unsafe) */

static bool supervisor_reap(struct suite *suite, int options)
{
    int how = 0;
    if (waitpid(suite->supervisor, &how, options) <= 0) return false;
    suite->supervisor = 0;
    suite->exit_code = exit_code_of(how);
    return true;
}

bool suite_has_exited(struct suite *suite)
{
    return suite->supervisor == 0 || supervisor_reap(suite, WNOHANG);
}

void suite_init(struct suite *suite, int argc, char *const *argv)
{
    *suite = (struct suite){
        .argv = output_check_alloc(calloc((size_t)argc + 1, sizeof(char *))),
        .environment = output_check_alloc(spawn_environment(NULL, 0)),
    };
    memcpy(suite->argv, argv, (size_t)argc * sizeof(char *));
    (void)getrlimit(RLIMIT_NOFILE, &suite->files);
}

void suite_release(struct suite *suite)
{
    if (suite->supervisor != 0 && kill(suite->supervisor, ABORT_SIGNAL) == 0) {
        (void)supervisor_reap(suite, 0);
    }
    free(suite->argv);
    free(suite->environment);
}
