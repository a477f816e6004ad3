/* visible_close.c - Lets ThreadSanitizer see when libuv closes a file descriptor. Only the tsan
 * variant links this file.
 *
 * libuv closes descriptors with syscall(), and the node opens files with openat(). The sanitizer
 * intercepts neither, so it would report a race between a closed socket and a file that reuses the
 * socket's number. A suppression would also hide real races on descriptors. */
#include <dlfcn.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <sys/syscall.h>
#include <unistd.h>

#define ARGUMENTS_MAX 6

long syscall(long number, ...)
{
    /* Relaxed accesses do not synchronize the calling threads, so they hide no races. */
    static void *_Atomic cached;
    union {
        void *address;
        long (*call)(long, ...);
    } real = {.address = atomic_load_explicit(&cached, memory_order_relaxed)};
    long args[ARGUMENTS_MAX];
    va_list list;
    va_start(list, number);
    for (unsigned i = 0; i < ARGUMENTS_MAX; i++) {
        args[i] = va_arg(list, long);
    }
    va_end(list);
    if (number == SYS_close) return close((int)args[0]);
    if (real.address == NULL) {
        real.address = dlsym(RTLD_NEXT, "syscall");
        atomic_store_explicit(&cached, real.address, memory_order_relaxed);
    }
    return real.call(number, args[0], args[1], args[2], args[3], args[4], args[5]);
}
