/* use_virtual_clock.h - puts a whole test program, libuv included, on the virtual clock.
 *
 * Include this header in exactly one file of the program. It replaces the functions of libc that
 * read the clock or wait with a timeout. They are defined here because a definition in the support
 * archive would be linked into every test. */
#ifndef KTH_TESTS_SUPPORT_USE_VIRTUAL_CLOCK_H
#define KTH_TESTS_SUPPORT_USE_VIRTUAL_CLOCK_H

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "tests/support/virtual_clock.h"

/* The assembler name avoids a conflict with the inline wrappers of _FORTIFY_SOURCE. */
#define REPLACE(name, parameters)                  \
    int replaced_##name parameters __asm__(#name); \
    int replaced_##name parameters

REPLACE(clock_gettime, (clockid_t clock, struct timespec *now_out))
{
    return virtual_clock_gettime(clock, now_out);
}

REPLACE(poll, (struct pollfd * fds, nfds_t count, int timeout_ms))
{
    return virtual_poll(fds, count, timeout_ms);
}

/* _FORTIFY_SOURCE calls this instead of poll() if it knows the size of the array, but not the count. */
REPLACE(__poll_chk, (struct pollfd * fds, nfds_t count, int timeout_ms, size_t bytes))
{
    (void)bytes;
    return virtual_poll(fds, count, timeout_ms);
}

REPLACE(usleep, (useconds_t us))
{
    return virtual_poll(NULL, 0, (int)((us + 999) / 1000));
}

REPLACE(epoll_wait, (int fd, struct epoll_event *events, int count, int timeout_ms))
{
    return virtual_epoll_wait(fd, events, count, timeout_ms);
}

/* libuv passes a signal mask only to a loop that is configured for a profiler. */
REPLACE(epoll_pwait,
        (int fd, struct epoll_event *events, int count, int timeout_ms, const sigset_t *mask))
{
    (void)mask;
    return virtual_epoll_wait(fd, events, count, timeout_ms);
}

REPLACE(pthread_cond_timedwait,
        (pthread_cond_t * cond, pthread_mutex_t *mutex, const struct timespec *until))
{
    return virtual_cond_timedwait(cond, mutex, until);
}

REPLACE(pthread_cond_clockwait, (pthread_cond_t * cond, pthread_mutex_t *mutex, clockid_t clock,
                                 const struct timespec *until))
{
    (void)clock;
    return virtual_cond_timedwait(cond, mutex, until);
}

/* The kernel would count TCP_USER_TIMEOUT in real time, and race with the program's own timers. */
REPLACE(setsockopt, (int fd, int level, int name, const void *value, socklen_t size))
{
    if (level == IPPROTO_TCP && name == TCP_USER_TIMEOUT) return 0;
    return (int)syscall(SYS_setsockopt, fd, level, name, value, size);
}

static __attribute__((constructor)) void use_virtual_clock(void)
{
    virtual_clock_start();
}

#endif
