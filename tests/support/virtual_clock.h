/* virtual_clock.h - a fake monotonic clock for tests that use threads, sockets and timeouts.
 *
 * The clock advances only while every thread of the process is blocked, and never beyond the
 * earliest timeout that a thread waits for. Computing, waiting for a CPU and being stopped take no
 * virtual time. So a timeout expires only if nothing else can happen, and a test may assert how
 * long a call took, whatever the load on the machine.
 *
 * The clock runs at most ten times as fast as real time, which leaves the kernel time to deliver
 * loopback traffic. If the clock stands still for hang_ms(), the program aborts.
 *
 * Each timeout costs a few context switches, so poll a condition every 10 ms and not every 1 ms.
 *
 * A program opts in by including use_virtual_clock.h. Any thread. */
#ifndef KTH_TESTS_SUPPORT_VIRTUAL_CLOCK_H
#define KTH_TESTS_SUPPORT_VIRTUAL_CLOCK_H

#include <poll.h>
#include <pthread.h>
#include <stdint.h>
#include <sys/epoll.h>
#include <time.h>

/* Starts the thread that advances the clock. A child of fork() has a clock that stands still. */
void virtual_clock_start(void);

/* Stops or resumes the clock. Hold it while waiting for another process, which it cannot see. */
void virtual_clock_hold(bool held);

/* Advances the clock by @ms at once, as if the calling thread had been busy for that long. */
void virtual_clock_skip(uint64_t ms);

/* Sets CLOCK_REALTIME to the system's time plus @seconds. */
void virtual_clock_shift_wall(int seconds);

/* These work like their namesakes in libc, in virtual time. @until is on CLOCK_MONOTONIC. */
int virtual_clock_gettime(clockid_t clock, struct timespec *now_out);
int virtual_poll(struct pollfd *fds, nfds_t count, int timeout_ms);
int virtual_epoll_wait(int fd, struct epoll_event *events, int count, int timeout_ms);
int virtual_cond_timedwait(pthread_cond_t *cond, pthread_mutex_t *mutex,
                           const struct timespec *until);

#endif
