#include "tests/integration/harness/process.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define STARTED_MAX 64

static pid_t started[STARTED_MAX];
static pthread_mutex_t started_lock = PTHREAD_MUTEX_INITIALIZER;

static void remember(pid_t pid)
{
    (void)pthread_mutex_lock(&started_lock);
    for (unsigned i = 0; i < STARTED_MAX; i++) {
        if (started[i] != 0) continue;
        started[i] = pid;
        break;
    }
    (void)pthread_mutex_unlock(&started_lock);
}

static void forget(pid_t pid)
{
    (void)pthread_mutex_lock(&started_lock);
    for (unsigned i = 0; i < STARTED_MAX; i++) {
        if (started[i] == pid) started[i] = 0;
    }
    (void)pthread_mutex_unlock(&started_lock);
}

static int fail_code = 1;

void process_fail_with(int code)
{
    fail_code = code;
}

[[noreturn]] static void fail(const char *format, va_list args)
    __attribute__((format(printf, 1, 0)));
[[noreturn]] static void fail(const char *format, va_list args)
{
    (void)vfprintf(stderr, format, args);
    (void)fputc('\n', stderr);
    (void)fflush(NULL);
    for (unsigned i = 0; i < STARTED_MAX; i++) {
        if (started[i] != 0) (void)kill(started[i], SIGKILL);
    }
    _exit(fail_code);
}

[[noreturn]] void process_fail(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    fail(format, args);
}

void process_wait_on(uint64_t end_ms, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    if (now_ms() >= end_ms) fail(format, args);
    va_end(args);
    pause_ms(5);
}

uint64_t scaled_ms(uint64_t ms)
{
    const char *text = getenv("KTH_TIME_FACTOR");
    uint64_t factor = text == NULL ? 1 : strtoull(text, NULL, 10);
    return ms * (factor == 0 ? 1 : factor);
}

uint64_t now_ns(void)
{
    struct timespec t;
    (void)clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000000000 + (uint64_t)t.tv_nsec;
}

uint64_t now_ms(void)
{
    return now_ns() / 1000000;
}

double cpu_seconds(void)
{
    struct rusage use;
    (void)getrusage(RUSAGE_SELF, &use);
    return (double)(use.ru_utime.tv_sec + use.ru_stime.tv_sec) +
           (double)(use.ru_utime.tv_usec + use.ru_stime.tv_usec) / 1e6;
}

void pause_ms(uint32_t ms)
{
    struct timespec t = {.tv_sec = ms / 1000, .tv_nsec = (long)(ms % 1000) * 1000000};
    while (nanosleep(&t, &t) != 0 && errno == EINTR) {
    }
}

void program_path(const char *name, char path[PROCESS_PATH_MAX])
{
    const char *build = getenv("KTH_BUILD");
    (void)snprintf(path, PROCESS_PATH_MAX, "%s/%s", build == NULL ? "build/release" : build, name);
    if (access(path, X_OK) != 0) process_fail("%s is missing: run make first", path);
}

void programs_into_path(void)
{
    char program[PROCESS_PATH_MAX];
    char real[PATH_MAX];
    char path[PATH_MAX + 4096];
    program_path("kathikon", program);
    PROCESS_CHECK(realpath(program, real) != NULL);
    (void)snprintf(path, sizeof path, "%s:%s", dirname(real), getenv("PATH"));
    PROCESS_CHECK(setenv("PATH", path, 1) == 0);
}

/* In the child: the ends of this program and of its parent end it too, and no signal is blocked. */
static void child_prepare(void)
{
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    sigset_t none;
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    (void)signal(SIGPIPE, SIG_DFL);
}

[[noreturn]] static void child_exec(const char *const *argv)
{
    /* execvp() takes a char *const *, but changes nothing. */
    union {
        const char *const *in;
        char *const *out;
    } cast = {.in = argv};
    (void)execvp(argv[0], cast.out);
    (void)dprintf(2, "cannot run %s: %s\n", argv[0], strerror(errno));
    _exit(127);
}

void process_start(struct process *process, const char *const *argv, const char *log)
{
    PROCESS_CHECK(process->pid == 0);
    (void)snprintf(process->log, sizeof(process->log), "%s", log);
    pid_t pid = fork();
    if (pid < 0) process_fail("cannot fork: %s", strerror(errno));
    if (pid == 0) {
        child_prepare();
        int fd = open(log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
        if (fd < 0 || dup2(fd, 1) < 0 || dup2(fd, 2) < 0) _exit(126);
        if (process->prepare != NULL) process->prepare(process->context);
        child_exec(argv);
    }
    process->pid = pid;
    remember(pid);
}

void process_signal(struct process *process, int signal_number)
{
    PROCESS_CHECK(process->pid != 0);
    (void)kill(process->pid, signal_number);
}

static void note_end(struct process *process, int how)
{
    process->exit_code = WIFEXITED(how) ? WEXITSTATUS(how) : 128 + WTERMSIG(how);
    forget(process->pid);
    process->pid = 0;
}

bool process_alive(struct process *process)
{
    if (process->pid == 0) return false;
    int how = 0;
    pid_t got = waitpid(process->pid, &how, WNOHANG);
    if (got == 0) return true;
    note_end(process, how);
    return false;
}

bool process_wait(struct process *process, uint64_t ms)
{
    uint64_t end = now_ms() + scaled_ms(ms);
    while (process_alive(process)) {
        if (now_ms() >= end) return false;
        pause_ms(5);
    }
    return true;
}

void process_kill(struct process *process)
{
    if (process->pid == 0) return;
    (void)kill(process->pid, SIGKILL);
    PROCESS_CHECK(process_wait(process, 10000));
}

struct capture {
    int fd;
    char *to;
    size_t size;
    size_t used;
};

static bool capture_some(struct capture *capture)
{
    char bytes[4096];
    ssize_t got = read(capture->fd, bytes, sizeof(bytes));
    if (got < 0 && (errno == EINTR || errno == EAGAIN)) return true;
    if (got <= 0) return false;
    size_t room = capture->size == 0 ? 0 : capture->size - 1 - capture->used;
    size_t keep = (size_t)got < room ? (size_t)got : room;
    if (keep > 0) memcpy(capture->to + capture->used, bytes, keep);
    capture->used += keep;
    return true;
}

/* Reads both pipes to their ends. */
static void capture_all(struct capture *captures, unsigned count, pid_t pid, uint64_t end)
{
    unsigned open_count = count;
    while (open_count > 0) {
        struct pollfd fds[2];
        for (unsigned i = 0; i < count; i++) {
            fds[i] = (struct pollfd){.fd = captures[i].fd, .events = POLLIN};
        }
        if (now_ms() >= end) {
            (void)kill(pid, SIGKILL);
            process_fail("a command took too long");
        }
        if (poll(fds, count, 100) <= 0) continue;
        for (unsigned i = 0; i < count; i++) {
            if (fds[i].revents == 0 || capture_some(&captures[i])) continue;
            (void)close(captures[i].fd);
            captures[i].fd = -1;
            open_count--;
        }
    }
    for (unsigned i = 0; i < count; i++) {
        if (captures[i].size > 0) captures[i].to[captures[i].used] = '\0';
    }
}

static int input_file(const char *input)
{
    if (input == NULL) return open("/dev/null", O_RDONLY | O_CLOEXEC);
    FILE *file = tmpfile();
    if (file == NULL) return -1;
    (void)fputs(input, file);
    (void)fflush(file);
    int fd = dup(fileno(file));
    (void)fclose(file);
    if (fd >= 0) (void)lseek(fd, 0, SEEK_SET);
    return fd;
}

int command_run(const char *const *argv, const char *input, char *output, size_t output_size,
                char *errors, size_t errors_size, uint64_t ms)
{
    int out[2];
    int err[2];
    int in = input_file(input);
    PROCESS_CHECK(in >= 0 && pipe2(out, O_CLOEXEC) == 0 && pipe2(err, O_CLOEXEC) == 0);
    pid_t pid = fork();
    PROCESS_CHECK(pid >= 0);
    if (pid == 0) {
        child_prepare();
        if (dup2(in, 0) < 0 || dup2(out[1], 1) < 0) _exit(126);
        if (errors != NULL && dup2(err[1], 2) < 0) _exit(126);
        child_exec(argv);
    }
    remember(pid);
    (void)close(in);
    (void)close(out[1]);
    (void)close(err[1]);
    struct capture captures[2] = {{.fd = out[0], .to = output, .size = output_size},
                                  {.fd = err[0], .to = errors, .size = errors_size}};
    capture_all(captures, 2, pid, now_ms() + scaled_ms(ms));
    int how = 0;
    while (waitpid(pid, &how, 0) < 0 && errno == EINTR) {
    }
    forget(pid);
    return WIFEXITED(how) ? WEXITSTATUS(how) : 128 + WTERMSIG(how);
}

unsigned file_count(const char *path, const char *text)
{
    FILE *file = fopen(path, "re");
    if (file == NULL) return 0;
    char line[4096];
    unsigned count = 0;
    while (fgets(line, sizeof(line), file) != NULL) {
        if (strstr(line, text) != NULL) count++;
    }
    (void)fclose(file);
    return count;
}

bool file_contains(const char *path, const char *text)
{
    return file_count(path, text) > 0;
}
