#include "tests/support/virtual_clock.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "tests/support/hang.h"

#define START_MS    1000000000u /* far from 0, so that a test can subtract from the time */
#define STEP_MS_MAX 50u
#define REAL_NS     100000u /* for each virtual ms, at least */
#define BUSY_NS     500000u /* between two looks at a process that is busy */
#define FDS_MAX     32u

/* A thread that waits with a timeout, either on a condition variable or in poll(). */
struct sleeper {
    struct sleeper *next;
    uint64_t until_ms;
    pthread_cond_t *cond;
    int wake_fd;
};

static _Atomic uint64_t now_ms = START_MS;
static atomic_int wall_shift_s;
static atomic_bool is_held;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct sleeper *sleepers;

[[noreturn]] static void die(const char *what)
{
    (void)fprintf(stderr, "virtual clock: %s\n", what);
    abort();
}

static void lock_take(void)
{
    (void)pthread_mutex_lock(&lock);
}

static void lock_release(void)
{
    (void)pthread_mutex_unlock(&lock);
}

/* ---- Waiting ---- */

static void sleeper_add(struct sleeper *sleeper)
{
    lock_take();
    sleeper->next = sleepers;
    sleepers = sleeper;
    lock_release();
}

static void sleeper_remove(const struct sleeper *sleeper)
{
    struct sleeper **link = &sleepers;
    lock_take();
    while (*link != sleeper) {
        link = &(*link)->next;
    }
    *link = sleeper->next;
    lock_release();
}

int virtual_poll(struct pollfd *fds, nfds_t count, int timeout_ms)
{
    static const struct timespec no_wait = {0};
    if (timeout_ms <= 0) return ppoll(fds, count, timeout_ms == 0 ? &no_wait : NULL, NULL);

    struct pollfd all[FDS_MAX + 1];
    struct sleeper sleeper = {.until_ms = now_ms + (uint64_t)timeout_ms,
                              .wake_fd = eventfd(0, EFD_CLOEXEC)};
    if (sleeper.wake_fd < 0 || count > FDS_MAX) die("too many file descriptors");
    for (nfds_t i = 0; i < count; i++) {
        all[i] = fds[i];
    }
    all[count] = (struct pollfd){.fd = sleeper.wake_fd, .events = POLLIN};

    /* A thread must not be cancelled while its stack is on the list. */
    int cancel_state = 0;
    (void)pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &cancel_state);
    sleeper_add(&sleeper);
    int ready = ppoll(all, count + 1, NULL, NULL);
    int code = errno;
    sleeper_remove(&sleeper);
    (void)close(sleeper.wake_fd);
    (void)pthread_setcancelstate(cancel_state, NULL);
    pthread_testcancel();

    for (nfds_t i = 0; i < count; i++) {
        fds[i].revents = all[i].revents;
    }
    errno = code;
    return all[count].revents != 0 ? ready - 1 : ready;
}

int virtual_epoll_wait(int fd, struct epoll_event *events, int count, int timeout_ms)
{
    uint64_t until_ms = now_ms + (uint64_t)timeout_ms;
    for (;;) {
        struct pollfd readable = {.fd = fd, .events = POLLIN};
        long ready = syscall(SYS_epoll_pwait, fd, events, count, 0, NULL, (size_t)0);
        uint64_t at_ms = now_ms;
        if (ready != 0 || (timeout_ms >= 0 && at_ms >= until_ms)) return (int)ready;
        if (virtual_poll(&readable, 1, timeout_ms < 0 ? -1 : (int)(until_ms - at_ms)) < 0)
            return -1;
    }
}

int virtual_cond_timedwait(pthread_cond_t *cond, pthread_mutex_t *mutex,
                           const struct timespec *until)
{
    struct sleeper sleeper = {
        .until_ms = (uint64_t)until->tv_sec * 1000 + ((uint64_t)until->tv_nsec + 999999) / 1000000,
        .cond = cond,
    };
    sleeper_add(&sleeper);
    int code = pthread_cond_wait(cond, mutex);
    sleeper_remove(&sleeper);
    return now_ms >= sleeper.until_ms ? ETIMEDOUT : code;
}

int virtual_clock_gettime(clockid_t clock, struct timespec *now_out)
{
    if (clock == CLOCK_MONOTONIC || clock == CLOCK_MONOTONIC_COARSE) {
        uint64_t ms = now_ms;
        *now_out = (struct timespec){(time_t)(ms / 1000), (long)(ms % 1000) * 1000000};
        return 0;
    }
    int code = (int)syscall(SYS_clock_gettime, clock, now_out);
    if (code == 0 && clock == CLOCK_REALTIME) now_out->tv_sec += wall_shift_s;
    return code;
}

void virtual_clock_skip(uint64_t ms)
{
    now_ms += ms;
}

void virtual_clock_shift_wall(int seconds)
{
    wall_shift_s = seconds;
}

void virtual_clock_hold(bool held)
{
    is_held = held;
}

/* ---- Advancing ---- */

/* Returns how often the thread @id has blocked, or 0 if it is not blocked now. */
static uint64_t times_blocked(DIR *threads, const char *id)
{
    static const char key[] = "\nvoluntary_ctxt_switches:";
    char text[8192];
    (void)snprintf(text, sizeof text, "%s/status", id);
    /* System calls, because ThreadSanitizer takes a reused descriptor number for a data race. */
    long fd = syscall(SYS_openat, dirfd(threads), text, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return 0;
    long size = syscall(SYS_read, fd, text, sizeof text - 1);
    (void)syscall(SYS_close, fd);
    if (size <= 0) return 0;
    text[size] = '\0';
    const char *count = strstr(text, key);
    if (count == NULL || strstr(text, "\nState:\tS") == NULL) return 0;
    return 1 + strtoull(count + sizeof key - 1, NULL, 10);
}

/* Returns 0 if another thread is runnable. Otherwise returns a fingerprint that changes whenever a
 * thread runs, so two equal results mean that the process was idle between them. */
static uint64_t idle_fingerprint(DIR *threads)
{
    uint64_t fingerprint = 1;
    rewinddir(threads);
    for (const struct dirent *thread; (thread = readdir(threads)) != NULL;) {
        if (thread->d_name[0] == '.' || strtol(thread->d_name, NULL, 10) == gettid()) continue;
        uint64_t count = times_blocked(threads, thread->d_name);
        if (count == 0) return 0;
        fingerprint = fingerprint * 1000003 + count;
    }
    return fingerprint;
}

/* Wakes the threads whose timeout has expired, and returns how far the clock may advance. A thread
 * that misses its wakeup is still on the list at the next call. */
static uint64_t wake_due(void)
{
    lock_take();
    uint64_t step_ms = sleepers == NULL || is_held ? 0 : STEP_MS_MAX;
    for (const struct sleeper *sleeper = sleepers; sleeper != NULL; sleeper = sleeper->next) {
        uint64_t left_ms = sleeper->until_ms > now_ms ? sleeper->until_ms - now_ms : 0;
        if (left_ms < step_ms) step_ms = left_ms;
        if (left_ms > 0) continue;
        if (sleeper->cond != NULL) {
            (void)pthread_cond_broadcast(sleeper->cond);
        } else {
            (void)eventfd_write(sleeper->wake_fd, 1);
        }
    }
    lock_release();
    return step_ms;
}

static void *advance(void *threads)
{
    uint64_t deadline = hang_deadline();
    while (!hangs(deadline)) {
        uint64_t before = idle_fingerprint(threads);
        uint64_t step_ms = wake_due();
        bool is_idle = before != 0 && step_ms > 0;
        const struct timespec pause = {.tv_nsec = (long)(is_idle ? step_ms * REAL_NS : BUSY_NS)};
        /* A test may have replaced nanosleep(). */
        (void)clock_nanosleep(CLOCK_MONOTONIC, 0, &pause, NULL);
        if (!is_idle || idle_fingerprint(threads) != before) continue;
        now_ms += step_ms;
        (void)wake_due();
        deadline = hang_deadline();
    }
    die("hang: a thread never blocks, or all threads wait without a timeout");
}

static void after_fork_in_child(void)
{
    sleepers = NULL;
    lock_release();
}

void virtual_clock_start(void)
{
    pthread_t thread;
    sigset_t all;
    sigset_t old;
    DIR *threads = opendir("/proc/self/task");
    if (threads == NULL) die("cannot open /proc/self/task");
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &old);
    if (pthread_atfork(lock_take, lock_release, after_fork_in_child) != 0 ||
        pthread_create(&thread, NULL, advance, threads) != 0) {
        die("cannot start its thread");
    }
    (void)pthread_detach(thread);
    (void)pthread_sigmask(SIG_SETMASK, &old, NULL);
}
